//! Carries the best guesses from end to end, and goes back with more of them where none is left.

use std::collections::VecDeque;
use std::mem::take;

use rustc_hash::FxHashSet;

use super::guess::{CacheGuess, Trail};
use super::moment::CacheMoment;
use super::risks::Risks;
use super::{CacheCall, HIT, MISS, NEVER, PUT};

const STEP: u64 = 1 << 8;
const PATIENCE: u64 = 16;
const MARKS: usize = 256;
const DOUBLINGS_MAX: u32 = 10;
/// After so much work it asks whether to stop.
const POLL: u64 = 1 << 16;

/// The operations that were done, each with its time; or else one that was due where it is stuck.
pub struct Swept {
    pub deeds: Vec<[u32; 2]>,
    pub steps: u64,
    pub stuck: Option<u32>,
}

struct Mark {
    passed: usize,
    open: Vec<u32>,
    begun: usize,
    guesses: Vec<CacheGuess>,
    trail: usize,
}

type Poll<'a, E> = &'a mut dyn FnMut() -> Result<(), E>;

struct Beam<'a> {
    at: CacheMoment<'a>,
    risks: Risks,
    work: u64,
    polled: u64,
    doublings: u32,
    guesses: Vec<CacheGuess>,
    passed: usize,
    trail: Trail,
    marks: VecDeque<Mark>,
}

/// Looks for deeds by which all operations have their places. `poll` is called now and then; where it fails, everything stops.
pub fn sweep<E>(rows: &[CacheCall], room: usize, steps_max: u64, poll: Poll<E>) -> Result<Swept, E> {
    let at = CacheMoment::new(rows, room);
    let (risks, guesses, (trail, marks)) = (Risks::new(&at), vec![CacheGuess::first(&at)], Default::default());
    Beam { at, risks, work: 0, polled: 0, doublings: 0, guesses, passed: 0, trail, marks }.run(steps_max, poll)
}

impl Beam<'_> {
    fn run<E>(mut self, steps_max: u64, poll: Poll<E>) -> Result<Swept, E> {
        let (ends, room, span) = (ends(self.at.rows), self.at.room, self.risks.span);
        let patience = (steps_max / PATIENCE).min((room as u64 * span).saturating_pow(2).saturating_mul(PATIENCE));
        let (mut furthest, mut limit, gap) = (0, patience, 4 + room + span as usize / 8);
        while self.passed < ends.len() {
            if self.work / STEP >= limit {
                return Ok(Swept { deeds: vec![], steps: self.work / STEP, stuck: Some(ends[furthest].1) });
            }
            if self.passed % gap == 0 {
                self.mark();
            }
            self.guesses = self.passing(ends[self.passed].0, poll)?;
            self.guesses.iter_mut().for_each(|guess| guess.settle(&self.at, &mut self.trail));
            self.passed += 1;
            if self.guesses.is_empty() {
                self.go_back();
            } else if self.passed > furthest {
                (furthest, self.risks.failures, self.doublings) = (self.passed, 0, 0);
                limit = steps_max.min(self.work / STEP + patience);
            }
        }
        let (mut deeds, mut link) = (vec![], self.guesses[0].trail);
        while link != NEVER {
            let [before, each, time] = self.trail[link as usize];
            deeds.push([each, time]);
            link = before;
        }
        deeds.reverse();
        Ok(Swept { deeds, steps: self.work / STEP, stuck: None })
    }

    fn mark(&mut self) {
        if self.marks.len() == MARKS {
            self.marks.pop_front();
        }
        let (open, guesses) = (self.at.open.clone(), self.guesses.clone());
        self.marks.push_back(Mark {
            passed: self.passed,
            open,
            begun: self.at.begun,
            guesses,
            trail: self.trail.len(),
        });
    }

    fn go_back(&mut self) {
        self.risks.failures += 1;
        let (failures, rarity) = (self.risks.failures, self.risks.failures.trailing_zeros());
        self.doublings = (failures.min(3) as u32 + 3 * rarity / 4).min(DOUBLINGS_MAX);
        let back = failures.min(4) / 2 + ((1 << rarity) - 1) / 2;
        self.marks.truncate(self.marks.len().saturating_sub(back as usize).max(1));
        let mark = self.marks.pop_back().expect("the first end is marked");
        (self.passed, self.at.open, self.at.begun, self.guesses) = (mark.passed, mark.open, mark.begun, mark.guesses);
        self.trail.truncate(mark.trail);
    }

    fn passing<E>(&mut self, now: u32, poll: Poll<E>) -> Result<Vec<CacheGuess>, E> {
        let (mut guesses, width, puts) = (take(&mut self.guesses), 1 << self.doublings, self.at.advance(now));
        let at = &self.at;
        guesses.iter_mut().for_each(|guess| guess.owed.extend(puts.clone()));
        self.work += 4 * guesses.len() as u64;
        if guesses.iter().all(|guess| guess.is_in_time(at) && !guess.lets_pass(at)) {
            return Ok(guesses);
        }
        self.risks.look_ahead(now);
        let (mut passing, mut seen, mut spare_rounds) = (vec![], FxHashSet::default(), 1 + self.doublings as i32 / 2);
        for _ in 0..8 + 2 * at.room {
            let mut busy = vec![];
            for mut guess in guesses.drain(..) {
                self.work += (8 + at.room + at.open.len() / 4 + (at.room * at.room + at.losing.len()) / 32) as u64;
                if self.work > self.polled + POLL {
                    self.polled = self.work;
                    poll()?;
                }
                guess.risk = self.risks.of(&guess, at);
                if !guess.is_in_time(at) {
                    busy.push(guess);
                } else {
                    busy.extend(guess.lets_pass(at).then(|| guess.clone()));
                    passing.push(guess);
                }
            }
            keep_best(&mut passing, width);
            if let Some(worst) = passing.get(width - 1).filter(|_| !seen.is_empty()) {
                busy.retain(|guess| guess.risk < worst.risk);
            }
            busy.retain(|guess| !seen.contains(&guess.identity()));
            keep_best(&mut busy, width);
            spare_rounds -= i32::from(!passing.is_empty());
            if busy.is_empty() || spare_rounds < 0 {
                break;
            }
            seen.extend(busy.iter().map(CacheGuess::identity));
            busy.iter().for_each(|guess| guess.moves(at, width, &mut guesses));
        }
        Ok(passing)
    }
}

/// The times at which something is due, each with the last operation that is.
fn ends(rows: &[CacheCall]) -> Vec<(u32, u32)> {
    let due = (0..).zip(rows).filter(|(_, row)| matches!(row.role, PUT | HIT | MISS));
    let mut ends: Vec<(u32, u32)> = due.map(|(each, row)| (row.due, each)).collect();
    ends.sort_unstable_by_key(|&(due, each)| (due, !each));
    ends.dedup_by_key(|end| end.0);
    ends
}

fn keep_best(guesses: &mut Vec<CacheGuess>, width: usize) {
    guesses.sort_by_key(|guess| guess.risk);
    if width == 1 {
        return guesses.truncate(1);
    }
    let (mut outlooks, mut identities, mut alike) = (FxHashSet::default(), FxHashSet::default(), vec![]);
    for guess in take(guesses) {
        if guesses.len() < width && identities.insert(guess.identity()) {
            (if outlooks.insert(guess.outlook()) { &mut *guesses } else { &mut alike }).push(guess);
        }
    }
    guesses.append(&mut alike);
    guesses.truncate(width);
    guesses.sort_by_key(|guess| guess.risk);
}
