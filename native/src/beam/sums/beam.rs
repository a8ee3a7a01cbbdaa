//! Carries the best guesses from update to update.

use std::mem::{swap, take};

use rustc_hash::FxHashSet;

use super::guess::{SumsGuess, START};
use super::ledger::{Postings, SumsLedger};
use crate::beam::retreats::{luck, Retreats, Swept};
use crate::linearizability::{Shard, NEVER};
use crate::repair::Poll;

const PENDING: i64 = 1_200;
const OLD: i64 = 3_000;
const EARLY: i64 = 200;
const DISTANT: i64 = 128;
const LUCK: u64 = 128;
const BLAME: i64 = 500;
const BLAME_MAX: i64 = 2_000;
const THRIFT: u32 = 2;
const RECENT: usize = 4;
const BLIND: u32 = 5;
const WAYS_MIN: u64 = 10_000;

struct Mark {
    depth: u64,
    guesses: Vec<SumsGuess>,
    trail: usize,
}

/// An update after one of the guesses.
struct Move {
    risk: i64,
    paid: i64,
    guess: usize,
    update: u32,
}

struct Beam<'a> {
    ledger: SumsLedger<'a>,
    depth: u64,
    guesses: Vec<SumsGuess>,
    trail: Vec<(u32, u32)>,
    retreats: Retreats<Mark>,
    blame: Vec<i64>,
}

/// Looks for an order of a shard; the deeds are that order.
pub fn sweep<E>(shard: &Shard, forms: &Postings, poll: Poll<E>) -> Result<Swept, E> {
    let ledger = SumsLedger::new(shard, forms);
    let ways = (shard.form.len() as u64).pow(2).min(WAYS_MIN).saturating_add((ledger.span as u64).saturating_pow(3));
    let retreats = Retreats::new(shard.steps_max, ways);
    let guesses = vec![SumsGuess::first(&ledger, &mut vec![])];
    Beam { ledger, depth: 0, guesses, trail: vec![], retreats, blame: vec![0; shard.form.len()] }.run(poll)
}

impl Beam<'_> {
    fn run<E>(mut self, poll: Poll<E>) -> Result<Swept, E> {
        let (gap, mut stuck) = (10 + self.ledger.span as u64 / 8, None);
        loop {
            if let Some(last) = self.guesses.iter().find(|guess| guess.open.is_empty()) {
                return Ok(Swept { deeds: self.order(last.trail), steps: self.retreats.steps(), stuck: None });
            }
            let due = self.guesses[0].open[0];
            let now = self.ledger.ended(due);
            if now as usize > self.retreats.furthest {
                stuck = Some(due);
            }
            self.retreats.reach(now as usize);
            if self.retreats.is_over() {
                return Ok(Swept { deeds: vec![], steps: self.retreats.steps(), stuck });
            }
            if self.depth % gap == 0 {
                self.retreats.mark(Mark { depth: self.depth, guesses: self.guesses.clone(), trail: self.trail.len() });
            }
            self.guesses = self.best(now, poll)?;
            self.depth += 1;
            if self.guesses.is_empty() {
                self.blame[due as usize] = (self.blame[due as usize] + BLAME).min(BLAME_MAX);
                let mark = self.retreats.back();
                (self.depth, self.guesses) = (mark.depth, mark.guesses);
                self.trail.truncate(mark.trail);
            }
        }
    }

    fn best<E>(&mut self, now: i64, poll: Poll<E>) -> Result<Vec<SumsGuess>, E> {
        let mut moves = self.moves(now, poll)?;
        moves.sort_by_key(|each| each.risk);
        let (mut found, mut outlooks, width) = (vec![], FxHashSet::default(), 1 << self.retreats.doublings());
        let mut after = SumsGuess::default();
        for Move { paid, guess, update, .. } in moves {
            after.follow(&self.guesses[guess], &self.ledger, update, &mut vec![]);
            if width == 1 || outlooks.insert((after.begun, after.open.clone(), after.sums.clone())) {
                found.push(SumsGuess { paid, trail: self.trail.len() as u32, ..take(&mut after) });
                self.trail.push((self.guesses[guess].trail, update));
            }
            if found.len() == width {
                break;
            }
        }
        Ok(found)
    }

    fn moves<E>(&mut self, now: i64, poll: Poll<E>) -> Result<Vec<Move>, E> {
        let (ledger, doublings) = (&self.ledger, self.retreats.doublings());
        let (mut moves, mut updates, mut after, mut answered) = (vec![], vec![], SumsGuess::default(), vec![]);
        for (number, guess) in self.guesses.iter().enumerate() {
            let work = (8 + guess.open.len()) * (4 + ledger.count) / 2;
            self.retreats.spend(work, poll)?;
            let are_rare = guess.spare.get(RECENT - 1).is_none_or(|&each| ledger.began(each) <= now - 8 * ledger.span);
            let pending_max = if are_rare && doublings < THRIFT { 0 } else { RECENT + 2 * doublings as usize };
            let open = guess.updates(ledger, pending_max, &mut updates);
            for (at, &(_, each)) in updates.iter().enumerate() {
                if ledger.off(each, &guess.sums) > 0 {
                    continue;
                }
                self.retreats.spend(work, poll)?;
                answered.clear();
                after.follow(guess, ledger, each, &mut answered);
                let helps = |&other: &u32| ledger.off(other, &after.sums) < ledger.off(other, &guess.sums);
                let is_timely = at < open + RECENT || !answered.is_empty();
                let is_useful = at < open || (is_timely && (doublings >= BLIND || guess.open.iter().any(helps)));
                if is_useful && after.idle <= 1 + doublings / 2 {
                    let blame: i64 = answered.iter().chain([&each]).map(|&done| self.blame[done as usize]).sum();
                    let paid = after.paid + self.price(each, now) - blame;
                    let is_distant = ledger.count > 1 && after.near != NEVER;
                    let distant = if is_distant { DISTANT * after.near / ledger.unit } else { 0 };
                    moves.push(Move { risk: paid + distant, paid, guess: number, update: each });
                }
            }
        }
        Ok(moves)
    }

    fn price(&self, update: u32, now: i64) -> i64 {
        let (span, age) = (self.ledger.span, (now - self.ledger.began(update)).max(0));
        let price = match self.ledger.ended(update) {
            NEVER => PENDING + OLD * age / (age + 2 * span),
            ended => (EARLY * (ended - now).min(4 * span)).div_euclid(span),
        };
        price + (luck(self.retreats.failures, u64::from(update) + ((self.depth / 4) << 32)) % LUCK) as i64
    }

    fn order(&self, mut link: u32) -> Vec<u32> {
        let (mut updates, mut order) = (vec![], vec![]);
        while link != START {
            updates.push(self.trail[link as usize].1);
            link = self.trail[link as usize].0;
        }
        let (mut guess, mut after) = (SumsGuess::first(&self.ledger, &mut order), SumsGuess::default());
        for each in updates.into_iter().rev() {
            order.push(each);
            after.follow(&guess, &self.ledger, each, &mut order);
            swap(&mut guess, &mut after);
        }
        order
    }
}
