//! How likely a guess is to fail later.

use super::guess::CacheGuess;
use super::moment::CacheMoment;
use super::upcoming::Upcoming;
use super::{HIT, NEVER, PUT};
use crate::beam::retreats::luck;

const SURE: i64 = 1 << 10;
const OWED: i64 = 32;
const STAYING: i64 = 16;
const USED_PUT: i64 = 8;
const USED_HIT: i64 = 32;
const WANTED: i64 = 8;
const FAILING: i64 = 64;
const USUAL: i64 = 16;

/// A bit for each key that is told apart.
type Keys = u128;

fn told(keys: impl IntoIterator<Item = u32>) -> Keys {
    keys.into_iter().fold(0, |all, key| all | 1 << (key % Keys::BITS))
}

/// Ascending times, each with the keys of all up to it.
#[derive(Default)]
struct Horizon(Vec<(u32, Keys)>);

impl Horizon {
    fn renew(&mut self, times: impl Iterator<Item = u32>) {
        self.0.clear();
        self.0.extend((0..).zip(times).map(|(key, time)| (time, told([key]))));
        self.0.sort_unstable_by_key(|each| each.0);
        (1..self.0.len()).for_each(|at| self.0[at].1 |= self.0[at - 1].1);
    }

    fn before(&self, time: u32) -> Keys {
        self.0.partition_point(|each| each.0 < time).checked_sub(1).map_or(0, |at| self.0[at].1)
    }
}

pub struct Risks {
    pub span: u64,
    failures: u64,
    uses: Upcoming,
    next: Vec<(u32, u32)>,
    now: u32,
    may: Horizon,
    must: Horizon,
}

impl Risks {
    pub fn new(at: &CacheMoment) -> Self {
        let using = at.rows.iter().filter(|row| matches!(row.role, PUT | HIT));
        let sum: u64 = using.clone().map(|row| u64::from(row.due - row.began)).sum();
        let (span, keys) = (1 + sum / (1 + using.clone().count() as u64), at.keys.min(Keys::BITS as usize));
        let uses = Upcoming::new(using.map(|row| ((row.key % Keys::BITS) as usize, (row.began, row.due))), keys);
        let (may, must) = Default::default();
        Self { span, failures: 0, uses, next: vec![(0, 0); keys], now: 0, may, must }
    }

    pub fn look_ahead(&mut self, now: u32, failures: u64) {
        for (key, next) in (0..).zip(&mut self.next).filter(|(_, next)| next.0 < now || now < self.now) {
            *next = self.uses.after(key, now);
        }
        (self.now, self.failures) = (now, failures);
        self.may.renew(self.next.iter().map(|next| next.0));
        self.must.renew(self.next.iter().map(|next| next.1));
    }

    pub fn of(&self, guess: &CacheGuess, at: &CacheMoment) -> i64 {
        let mut risk = self.of_entries(guess, at);
        for row in guess.used.iter().map(|&each| at.row(each)).filter(|row| row.due != NEVER) {
            let weight = if row.role == PUT { USED_PUT } else { USED_HIT };
            risk += weight * (SURE - self.near(row.due)) * self.stress(row.began);
        }
        for row in guess.owed.iter().map(|&put| at.row(put)) {
            risk += OWED * self.near(row.due) * self.stress(row.due);
        }
        guess.paid + risk / USUAL
    }

    fn of_entries(&self, guess: &CacheGuess, at: &CacheMoment) -> i64 {
        let (mut risk, mut newer, room) = (0, 0, at.room as i64);
        let usable = told(at.open.iter().filter(|&&each| guess.can_do(at, each)).map(|&each| at.row(each).key));
        let owed = guess.owed.iter().map(|&put| (at.row(put).key, at.row(put).due));
        let wanted = guess.kept.iter().filter(|entry| entry.wanted_from < at.now).map(|entry| entry.key);
        let waiting = told(owed.clone().map(|(key, _)| key).chain(wanted));
        let owed = owed.chain(guess.kept.iter().map(|entry| (entry.key, entry.wanted_by)));
        for (depth, entry) in (0..).zip(guess.kept.iter().rev()) {
            newer |= told([entry.key]);
            let mut early = if entry.wanted_by == NEVER { 0 } else { SURE * WANTED * (1 + 4 * depth / room) };
            if (at.now + 1..NEVER).contains(&entry.wanted_from) {
                let sure = newer | told(owed.clone().filter(|&(_, due)| due < entry.wanted_from).map(|(key, _)| key));
                let (least, most) = self.used_by(entry.wanted_from, sure, usable);
                early += chance(room - least, most - room);
            }
            let mut late = STAYING * self.near(entry.gone_by);
            if entry.gone_by != NEVER && at.row(entry.put).whole < at.now {
                let sure = if entry.wanted_by == NEVER { newer | waiting } else { told([entry.key]) };
                let (least, most) = self.used_by(entry.gone_by, sure, usable);
                late += chance(most - room - 1, room + 1 - least);
            }
            risk += early * self.stress(entry.wanted_by) + late * self.stress(entry.gone_by);
        }
        risk
    }

    fn used_by(&self, time: u32, sure: Keys, usable: Keys) -> (i64, i64) {
        let count = |keys: Keys| i64::from(keys.count_ones());
        (count(sure | self.must.before(time)), count(sure | usable | self.may.before(time)))
    }

    fn near(&self, time: u32) -> i64 {
        let half = 1 + self.span as i64 / 2;
        match time {
            NEVER => 0,
            _ => SURE * half / (half + i64::from(time - self.now)),
        }
    }

    fn stress(&self, time: u32) -> i64 {
        if self.failures == 0 {
            return USUAL;
        }
        1 << (luck(self.failures, time.into()) % 10) >> 1
    }
}

fn chance(slack: i64, need: i64) -> i64 {
    match (slack < 0, need > 0) {
        (true, _) => FAILING * SURE * (1 - 2 * slack),
        (_, true) => FAILING * SURE * need / (need + slack + 1),
        _ => 0,
    }
}
