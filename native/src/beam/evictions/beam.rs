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
    invoked: usize,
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
        let (deadlines, gap) = (deadlines(self.at.rows), 4 + self.at.capacity + self.scorer.span as usize / 8);
        while self.passed < deadlines.len() {
            if self.backtracking.is_out_of_steps() {
                let stuck = Some(deadlines[self.backtracking.furthest].1);
                return Ok(BeamResult { moves: vec![], steps: self.backtracking.steps(), stuck });
            }
            if self.passed.is_multiple_of(gap) {
                self.checkpoint();
            }
            self.candidates = self.advance_to(deadlines[self.passed].0, poll)?;
            self.candidates.iter_mut().for_each(|candidate| candidate.commit_moves(&self.at, &mut self.trail));
            self.passed += 1;
            if self.candidates.is_empty() {
                self.backtrack();
            } else {
                self.backtracking.record_progress(self.passed);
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
            invoked: self.at.invoked,
            candidates,
            trail: self.trail.len(),
        });
    }

    fn backtrack(&mut self) {
        let checkpoint = self.backtracking.backtrack();
        (self.passed, self.at.open, self.at.invoked, self.candidates) =
            (checkpoint.passed, checkpoint.open, checkpoint.invoked, checkpoint.candidates);
        self.trail.truncate(checkpoint.trail);
    }

    /// Returns the best candidates that meet all deadlines at `now`. Each round adds one move to the unfinished ones.
    fn advance_to<E>(&mut self, now: u32, poll: Poll<E>) -> Result<Vec<CacheCandidate>, E> {
        let (mut candidates, puts) = (take(&mut self.candidates), self.at.advance(now));
        let (at, backtracking) = (&self.at, &mut self.backtracking);
        candidates.iter_mut().for_each(|candidate| candidate.unplaced.extend(puts.clone()));
        backtracking.spend(4 * candidates.len(), poll)?;
        if candidates.iter().all(|candidate| candidate.meets_deadlines(at) && !candidate.has_expiring_move(at)) {
            return Ok(candidates);
        }
        self.scorer.look_ahead(now, backtracking.failures);
        let (width, mut spare_rounds) = (1 << backtracking.doublings(), 1 + backtracking.doublings() as i32 / 2);
        let (mut finished, mut seen) = (vec![], FxHashSet::default());
        for _ in 0..8 + 2 * at.capacity {
            let mut unfinished = vec![];
            for mut candidate in candidates.drain(..) {
                backtracking.spend(
                    8 + at.capacity + at.open.len() / 4 + (at.capacity * at.capacity + at.pending_put_keys.len()) / 32,
                    poll,
                )?;
                candidate.score = self.scorer.score(&candidate, at);
                if !candidate.meets_deadlines(at) {
                    unfinished.push(candidate);
                } else {
                    unfinished.extend(candidate.has_expiring_move(at).then(|| candidate.clone()));
                    finished.push(candidate);
                }
            }
            keep_best(&mut finished, width);
            if let Some(worst) = finished.get(width - 1).filter(|_| !seen.is_empty()) {
                unfinished.retain(|candidate| candidate.score < worst.score);
            }
            unfinished.retain(|candidate| !seen.contains(&candidate.identity()));
            keep_best(&mut unfinished, width);
            spare_rounds -= i32::from(!finished.is_empty());
            if unfinished.is_empty() || spare_rounds < 0 {
                break;
            }
            seen.extend(unfinished.iter().map(CacheCandidate::identity));
            unfinished.iter().for_each(|candidate| candidate.moves(at, width, &mut candidates));
        }
        Ok(finished)
    }
}

/// Returns the distinct deadlines, each with the last operation that is due then.
fn deadlines(rows: &[CacheCall]) -> Vec<(u32, u32)> {
    let deadline = (0..).zip(rows).filter(|(_, row)| matches!(row.role, PUT | HIT | MISS));
    let mut deadlines: Vec<(u32, u32)> = deadline.map(|(each, row)| (row.deadline, each)).collect();
    deadlines.sort_unstable_by_key(|&(deadline, each)| (deadline, !each));
    deadlines.dedup_by_key(|end| end.0);
    deadlines
}

/// Keeps the `width` best distinct candidates. One with the same obligations as a better one is kept only if there is
/// space.
fn keep_best(candidates: &mut Vec<CacheCandidate>, width: usize) {
    candidates.sort_by_key(|candidate| candidate.score);
    if width == 1 {
        return candidates.truncate(1);
    }
    let (mut seen_obligations, mut identities, mut similar) = (FxHashSet::default(), FxHashSet::default(), vec![]);
    for candidate in take(candidates) {
        if candidates.len() < width && identities.insert(candidate.identity()) {
            (if seen_obligations.insert(candidate.obligations()) { &mut *candidates } else { &mut similar })
                .push(candidate);
        }
    }
    candidates.append(&mut similar);
    candidates.truncate(width);
    candidates.sort_by_key(|candidate| candidate.score);
}
