//! The main loop of the beam search for caches, which carries the best candidates from one deadline to the next.

use std::mem::take;

use rustc_hash::FxHashSet;

use super::candidate::{CacheCandidate, Trail};
use super::cursor::Cursor;
use super::scoring::Scorer;
use super::{CacheCall, HIT, MISS, NEVER, PUT};
use crate::beam::backtracking::{Backtracking, BeamResult};
use crate::repair::Poll;

struct Checkpoint {
    passed: usize,
    open: Vec<u32>,
    begun: usize,
    candidates: Vec<CacheCandidate>,
    trail: usize,
}

struct Beam<'a> {
    at: Cursor<'a>,
    scorer: Scorer,
    candidates: Vec<CacheCandidate>,
    passed: usize,
    trail: Trail,
    backtracking: Backtracking<Checkpoint>,
}

/// Searches for moves that give every operation a position. Returns them as flattened (operation, time) pairs.
pub fn search<E>(rows: &[CacheCall], capacity: usize, steps_max: u64, poll: Poll<E>) -> Result<BeamResult, E> {
    let at = Cursor::new(rows, capacity);
    let (scorer, candidates) = (Scorer::new(&at), vec![CacheCandidate::first(&at)]);
    let backtracking = Backtracking::new(steps_max, (capacity as u64 * scorer.span).saturating_pow(2));
    Beam { at, scorer, candidates, passed: 0, trail: Trail::default(), backtracking }.run(poll)
}

impl Beam<'_> {
    fn run<E>(mut self, poll: Poll<E>) -> Result<BeamResult, E> {
        let (ends, gap) = (ends(self.at.rows), 4 + self.at.capacity + self.scorer.span as usize / 8);
        while self.passed < ends.len() {
            if self.backtracking.is_over() {
                let stuck = Some(ends[self.backtracking.furthest].1);
                return Ok(BeamResult { moves: vec![], steps: self.backtracking.steps(), stuck });
            }
            if self.passed % gap == 0 {
                self.checkpoint();
            }
            self.candidates = self.passing(ends[self.passed].0, poll)?;
            self.candidates.iter_mut().for_each(|candidate| candidate.settle(&self.at, &mut self.trail));
            self.passed += 1;
            if self.candidates.is_empty() {
                self.go_back();
            } else {
                self.backtracking.reach(self.passed);
            }
        }
        let (mut moves, mut link) = (vec![], self.candidates[0].trail);
        while link != NEVER {
            let [before, each, time] = self.trail[link as usize];
            moves.push([each, time]);
            link = before;
        }
        moves.reverse();
        Ok(BeamResult { moves: moves.into_flattened(), steps: self.backtracking.steps(), stuck: None })
    }

    fn checkpoint(&mut self) {
        let (open, candidates) = (self.at.open.clone(), self.candidates.clone());
        self.backtracking.checkpoint(Checkpoint {
            passed: self.passed,
            open,
            begun: self.at.begun,
            candidates,
            trail: self.trail.len(),
        });
    }

    fn go_back(&mut self) {
        let checkpoint = self.backtracking.back();
        (self.passed, self.at.open, self.at.begun, self.candidates) =
            (checkpoint.passed, checkpoint.open, checkpoint.begun, checkpoint.candidates);
        self.trail.truncate(checkpoint.trail);
    }

    /// Returns the best candidates that meet all deadlines at `now`. Each round adds one move to the unfinished ones.
    fn passing<E>(&mut self, now: u32, poll: Poll<E>) -> Result<Vec<CacheCandidate>, E> {
        let (mut candidates, puts) = (take(&mut self.candidates), self.at.advance(now));
        let (at, backtracking) = (&self.at, &mut self.backtracking);
        candidates.iter_mut().for_each(|candidate| candidate.unplaced.extend(puts.clone()));
        backtracking.spend(4 * candidates.len(), poll)?;
        if candidates.iter().all(|candidate| candidate.meets_deadlines(at) && !candidate.has_expiring_move(at)) {
            return Ok(candidates);
        }
        self.scorer.look_ahead(now, backtracking.failures);
        let (width, mut spare_rounds) = (1 << backtracking.doublings(), 1 + backtracking.doublings() as i32 / 2);
        let (mut passing, mut seen) = (vec![], FxHashSet::default());
        for _ in 0..8 + 2 * at.capacity {
            let mut busy = vec![];
            for mut candidate in candidates.drain(..) {
                backtracking.spend(
                    8 + at.capacity + at.open.len() / 4 + (at.capacity * at.capacity + at.pending_put_keys.len()) / 32,
                    poll,
                )?;
                candidate.score = self.scorer.of(&candidate, at);
                if !candidate.meets_deadlines(at) {
                    busy.push(candidate);
                } else {
                    busy.extend(candidate.has_expiring_move(at).then(|| candidate.clone()));
                    passing.push(candidate);
                }
            }
            keep_best(&mut passing, width);
            if let Some(worst) = passing.get(width - 1).filter(|_| !seen.is_empty()) {
                busy.retain(|candidate| candidate.score < worst.score);
            }
            busy.retain(|candidate| !seen.contains(&candidate.identity()));
            keep_best(&mut busy, width);
            spare_rounds -= i32::from(!passing.is_empty());
            if busy.is_empty() || spare_rounds < 0 {
                break;
            }
            seen.extend(busy.iter().map(CacheCandidate::identity));
            busy.iter().for_each(|candidate| candidate.moves(at, width, &mut candidates));
        }
        Ok(passing)
    }
}

/// Returns the distinct deadlines, each with the last operation that is due then.
fn ends(rows: &[CacheCall]) -> Vec<(u32, u32)> {
    let due = (0..).zip(rows).filter(|(_, row)| matches!(row.role, PUT | HIT | MISS));
    let mut ends: Vec<(u32, u32)> = due.map(|(each, row)| (row.due, each)).collect();
    ends.sort_unstable_by_key(|&(due, each)| (due, !each));
    ends.dedup_by_key(|end| end.0);
    ends
}

/// Keeps the `width` best distinct candidates. Those that repeat an `obligations` are included only if space remains.
fn keep_best(candidates: &mut Vec<CacheCandidate>, width: usize) {
    candidates.sort_by_key(|candidate| candidate.score);
    if width == 1 {
        return candidates.truncate(1);
    }
    let (mut seen_obligations, mut identities, mut alike) = (FxHashSet::default(), FxHashSet::default(), vec![]);
    for candidate in take(candidates) {
        if candidates.len() < width && identities.insert(candidate.identity()) {
            (if seen_obligations.insert(candidate.obligations()) { &mut *candidates } else { &mut alike })
                .push(candidate);
        }
    }
    candidates.append(&mut alike);
    candidates.truncate(width);
    candidates.sort_by_key(|candidate| candidate.score);
}
