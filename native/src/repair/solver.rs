//! Plays the order, mends what goes wrong, and learns from remedies that exclude each other.

use rustc_hash::FxHashMap;

use super::lineup::Lineup;
use super::precedences::{Name, Precedences};
use super::remedies::{Pair, Remedies, DEAR};
use super::{Object, Poll, Repaired, NONE};

/// After so many operations all that was settled and learnt is forgotten; the order stays.
const MEMORY: usize = 1 << 12;
/// So many operations are played or walked by in one step.
pub const STEP: u64 = 1 << 8;
/// One of so many parts of the steps may go into one place, and each end that is passed earns so many again.
pub const PATIENCE: u64 = 16;
/// Until so many conflicts at one end, dear remedies are used only where no others will do.
const THRIFT: u64 = 100;
/// Until so many, the same holds for those that cost `FAR` more than the cheapest.
const CAUTION: u64 = 1_000;
const FAR: u64 = 8 * DEAR;
/// After so many conflicts all choices are made anew.
const RESTART: u64 = 40;
/// What a remedy costs more for each time that it was chosen.
const WEARINESS: u64 = 8;

pub struct Solver<O> {
    object: O,
    lineup: Lineup,
    precedences: Precedences,
    played: usize,
    lessons: Vec<Remedies>,
    /// For an operation: the lessons that may be broken when it is moved forward.
    watched: FxHashMap<u32, Vec<usize>>,
    doubted: Vec<usize>,
    /// Since the last end was passed.
    conflicts: u64,
    chosen: FxHashMap<(u32, u32), u64>,
}

impl<O: Object> Solver<O> {
    pub fn new(object: O, lineup: Lineup) -> Self {
        let precedences = Precedences::new(lineup.places.len());
        let (lessons, watched, doubted, chosen) = Default::default();
        Solver { object, lineup, precedences, played: 0, lessons, watched, doubted, conflicts: 0, chosen }
    }

    pub fn run<E>(mut self, steps_max: u64, poll: Poll<E>) -> Result<Repaired, E> {
        let (mut forgotten, mut polled, mut stuck) = (0, 0, None);
        let mut limit = steps_max / PATIENCE;
        loop {
            if self.steps() >= polled + 256 {
                polled = self.steps();
                poll()?;
            }
            if let Some(remedies) = self.broken_lesson().or_else(|| self.play()) {
                let mended = if self.steps() < limit { self.mend(remedies) } else { Err(vec![]) };
                if let Err(proof) = mended {
                    return Ok(self.outcome(stuck, proof));
                }
            } else if let Some(&next) = self.lineup.due.get(self.lineup.passed) {
                if self.played >= forgotten + MEMORY {
                    forgotten = self.played;
                    self.precedences.retract(0);
                    (self.lessons, self.watched, self.chosen) = Default::default();
                }
                limit = steps_max.min(limit + PATIENCE).min(self.steps() + steps_max / PATIENCE);
                (stuck, self.conflicts) = (Some(next), 0);
                self.lineup.advance();
            } else {
                return Ok(self.outcome(None, vec![]));
            }
        }
    }

    fn steps(&self) -> u64 {
        self.precedences.work / STEP
    }

    fn outcome(self, stuck: Option<u32>, proof: Vec<u32>) -> Repaired {
        let played = self.lineup.order[..self.played].iter().copied().filter(|&each| self.lineup.counts(each));
        let proof = proof.into_iter().filter(|&each| each != NONE);
        let proof = proof.map(|each| self.object.about(each % self.lineup.count)).collect();
        Repaired { order: self.object.witness(played.collect()), steps: self.steps(), stuck, proof }
    }

    /// Plays the rest of the order, up to what is not possible.
    fn play(&mut self) -> Option<Remedies> {
        let mut remedies = Remedies::default();
        while let Some(&each) = self.lineup.order.get(self.played) {
            self.precedences.work += 1;
            if self.lineup.counts(each) && !self.object.play(each, &self.lineup, &mut remedies) {
                remedies.proof.push(each);
                remedies.cancel(&self.lineup, each);
                for pair in &mut remedies.pairs {
                    pair.0 += WEARINESS * self.chosen.get(&(pair.1, pair.2)).unwrap_or(&0);
                }
                remedies.pairs.sort_unstable();
                remedies.pairs.dedup();
                return Some(remedies);
            }
            self.played += 1;
        }
        None
    }

    fn broken_lesson(&mut self) -> Option<Remedies> {
        while let Some(&number) = self.doubted.last() {
            let lesson = &self.lessons[number];
            self.precedences.work += 1 + lesson.pairs.len() as u64 / 8;
            let kept = lesson.pairs.iter().find(|pair| self.lineup.place(pair.1) < self.lineup.place(pair.2));
            let Some(&(_, _, second)) = kept else { return Some(lesson.clone()) };
            self.watched.entry(second).or_default().push(number);
            self.doubted.pop();
        }
        None
    }

    /// Applies the first remedy that is left, or learns why none is; fails with a proof where no choice is to blame.
    fn mend(&mut self, mut remedies: Remedies) -> Result<(), Vec<u32>> {
        self.precedences.work += STEP / 8 + remedies.pairs.len() as u64;
        let tried = self.affordable(&remedies.pairs);
        let mut reasons = vec![];
        let mut is_free = |pair: &Pair| !self.precedences.leads(pair.2, pair.1, &self.lineup, &mut reasons);
        let mut left = remedies.pairs.drain(..tried);
        let found = left.find(|pair| is_free(pair));
        let is_choice = left.any(|pair| pair.0 >= DEAR || is_free(&pair));
        drop(left);
        let Some((_, first, second)) = found else { return self.learn(reasons, remedies) };
        if is_choice {
            self.precedences.choose(first, second);
            *self.chosen.entry((first, second)).or_default() += 1;
        } else {
            self.precedences.conclude(first, second, reasons, remedies);
        }
        let place = self.lineup.place(second) as usize;
        while self.played > place {
            self.played -= 1;
            let each = self.lineup.order[self.played];
            if self.lineup.counts(each) {
                self.object.undo(each);
            }
        }
        self.lineup.admit(first);
        let moved = self.precedences.bring_forward(first, second, &mut self.lineup);
        for each in &self.lineup.order[place..place + moved] {
            self.doubted.extend(self.watched.remove(each).unwrap_or_default());
        }
        Ok(())
    }

    /// How many of these remedies are tried; the others are kept for when none of them will do.
    fn affordable(&self, pairs: &[Pair]) -> usize {
        let Some(&(least, ..)) = pairs.first().filter(|_| self.conflicts < CAUTION) else { return pairs.len() };
        let bound = if least < DEAR && self.conflicts < THRIFT { DEAR } else { least + FAR };
        pairs.partition_point(|pair| pair.0 < bound)
    }

    fn learn(&mut self, reasons: Vec<Name>, spared: Remedies) -> Result<(), Vec<u32>> {
        let lesson = self.precedences.learn(reasons, spared);
        if lesson.pairs.is_empty() {
            return Err(lesson.proof);
        }
        self.conflicts += 1;
        let is_kept = lesson.pairs.iter().any(|pair| self.lineup.place(pair.1) < self.lineup.place(pair.2));
        if is_kept || [THRIFT, CAUTION].contains(&self.conflicts) {
            self.precedences.retract(0);
        } else if self.conflicts % RESTART == 0 {
            self.precedences.retract(1);
        }
        self.doubted.push(self.lessons.len());
        self.lessons.push(lesson);
        Ok(())
    }
}
