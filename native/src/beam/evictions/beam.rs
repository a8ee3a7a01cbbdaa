//! Carries the best guesses from end to end.

use std::mem::take;

use rustc_hash::FxHashSet;

use super::guess::{CacheGuess, Trail};
use super::moment::CacheMoment;
use super::risks::Risks;
use super::{CacheCall, HIT, MISS, NEVER, PUT};
use crate::beam::retreats::{Retreats, Swept};
use crate::repair::Poll;

struct Mark {
    passed: usize,
    open: Vec<u32>,
    begun: usize,
    guesses: Vec<CacheGuess>,
    trail: usize,
}

struct Beam<'a> {
    at: CacheMoment<'a>,
    risks: Risks,
    guesses: Vec<CacheGuess>,
    passed: usize,
    trail: Trail,
    retreats: Retreats<Mark>,
}

/// Looks for deeds by which all operations have their places.
pub fn sweep<E>(rows: &[CacheCall], room: usize, steps_max: u64, poll: Poll<E>) -> Result<Swept, E> {
    let at = CacheMoment::new(rows, room);
    let (risks, guesses) = (Risks::new(&at), vec![CacheGuess::first(&at)]);
    let retreats = Retreats::new(steps_max, (room as u64 * risks.span).saturating_pow(2));
    Beam { at, risks, guesses, passed: 0, trail: Trail::default(), retreats }.run(poll)
}

impl Beam<'_> {
    fn run<E>(mut self, poll: Poll<E>) -> Result<Swept, E> {
        let (ends, gap) = (ends(self.at.rows), 4 + self.at.room + self.risks.span as usize / 8);
        while self.passed < ends.len() {
            if self.retreats.is_over() {
                let stuck = Some(ends[self.retreats.furthest].1);
                return Ok(Swept { deeds: vec![], steps: self.retreats.steps(), stuck });
            }
            if self.passed % gap == 0 {
                self.mark();
            }
            self.guesses = self.passing(ends[self.passed].0, poll)?;
            self.guesses.iter_mut().for_each(|guess| guess.settle(&self.at, &mut self.trail));
            self.passed += 1;
            if self.guesses.is_empty() {
                self.go_back();
            } else {
                self.retreats.reach(self.passed);
            }
        }
        let (mut deeds, mut link) = (vec![], self.guesses[0].trail);
        while link != NEVER {
            let [before, each, time] = self.trail[link as usize];
            deeds.push([each, time]);
            link = before;
        }
        deeds.reverse();
        Ok(Swept { deeds: deeds.into_flattened(), steps: self.retreats.steps(), stuck: None })
    }

    fn mark(&mut self) {
        let (open, guesses) = (self.at.open.clone(), self.guesses.clone());
        self.retreats.mark(Mark { passed: self.passed, open, begun: self.at.begun, guesses, trail: self.trail.len() });
    }

    fn go_back(&mut self) {
        let mark = self.retreats.back();
        (self.passed, self.at.open, self.at.begun, self.guesses) = (mark.passed, mark.open, mark.begun, mark.guesses);
        self.trail.truncate(mark.trail);
    }

    fn passing<E>(&mut self, now: u32, poll: Poll<E>) -> Result<Vec<CacheGuess>, E> {
        let (mut guesses, puts) = (take(&mut self.guesses), self.at.advance(now));
        let (at, retreats) = (&self.at, &mut self.retreats);
        guesses.iter_mut().for_each(|guess| guess.owed.extend(puts.clone()));
        retreats.spend(4 * guesses.len(), poll)?;
        if guesses.iter().all(|guess| guess.is_in_time(at) && !guess.lets_pass(at)) {
            return Ok(guesses);
        }
        self.risks.look_ahead(now, retreats.failures);
        let (width, mut spare_rounds) = (1 << retreats.doublings(), 1 + retreats.doublings() as i32 / 2);
        let (mut passing, mut seen) = (vec![], FxHashSet::default());
        for _ in 0..8 + 2 * at.room {
            let mut busy = vec![];
            for mut guess in guesses.drain(..) {
                retreats.spend(8 + at.room + at.open.len() / 4 + (at.room * at.room + at.losing.len()) / 32, poll)?;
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
