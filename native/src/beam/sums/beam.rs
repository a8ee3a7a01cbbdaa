//! The main loop of the beam search for sums, which extends the best candidates by one update at a time.

use std::mem::{swap, take};

use rustc_hash::FxHashSet;

use super::candidate::{SumsCandidate, START};
use super::ledger::{Postings, SumsLedger};
use crate::beam::backtracking::{jitter, Backtracking, BeamResult};
use crate::linearizability::{Subhistory, NEVER};
use crate::repair::Poll;

/// Cost of using a pending update.
const PENDING_COST: i64 = 1_200;
/// Maximum extra cost for the age of a pending update.
const AGE_COST_MAX: i64 = 3_000;
/// Cost of a completed update, per average operation duration that it is applied before it is due.
const EARLY_COST: i64 = 200;
/// With several sums, the cost per average update size that they differ from the nearest open read.
const DISTANCE_COST: i64 = 128;
/// Maximum random cost that is added after a failure.
const JITTER_MAX: u64 = 128;
/// Bonus for linearizing an operation, for each time that it was due when the beam became empty.
const BLAME_BONUS: i64 = 500;
const BLAME_BONUS_MAX: i64 = 2_000;
/// If pending updates are rare, they are tried only from this many doublings on, because wasting one shows much later.
const RARE_PENDING_DOUBLINGS: u32 = 2;
/// Pending updates beyond this many recent kinds are tried only after failures, and only if they satisfy a read at once.
const RECENT_KINDS: usize = 4;
/// From this many doublings on, pending updates are tried even if they bring no open operation closer.
const BLIND_DOUBLINGS: u32 = 5;
/// Assumed number of choices at one position of a long history, however few clients it has.
const CHOICES_MIN: u64 = 10_000;

struct Checkpoint {
    depth: u64,
    candidates: Vec<SumsCandidate>,
    trail: usize,
}

/// One update applied to one candidate.
struct Move {
    score: i64,
    cost: i64,
    candidate: usize,
    update: u32,
}

struct Beam<'a> {
    ledger: SumsLedger<'a>,
    depth: u64,
    candidates: Vec<SumsCandidate>,
    trail: Vec<(u32, u32)>,
    backtracking: Backtracking<Checkpoint>,
    blame: Vec<i64>,
}

/// Searches for a linearization of a subhistory. The moves of the result are that linearization.
pub fn search<E>(subhistory: &Subhistory, signatures: &Postings, poll: Poll<E>) -> Result<BeamResult, E> {
    let ledger = SumsLedger::new(subhistory, signatures);
    let choices = (subhistory.signature.len() as u64)
        .pow(2)
        .min(CHOICES_MIN)
        .saturating_add((ledger.span as u64).saturating_pow(3));
    let backtracking = Backtracking::new(subhistory.steps_max, choices);
    let candidates = vec![SumsCandidate::first(&ledger, &mut vec![])];
    Beam { ledger, depth: 0, candidates, trail: vec![], backtracking, blame: vec![0; subhistory.signature.len()] }
        .run(poll)
}

impl Beam<'_> {
    fn run<E>(mut self, poll: Poll<E>) -> Result<BeamResult, E> {
        let (gap, mut stuck) = (10 + self.ledger.span as u64 / 8, None);
        loop {
            if let Some(last) = self.candidates.iter().find(|candidate| candidate.open.is_empty()) {
                return Ok(BeamResult { moves: self.order(last.trail), steps: self.backtracking.steps(), stuck: None });
            }
            let due = self.candidates[0].open[0];
            let now = self.ledger.ended(due);
            if now as usize > self.backtracking.furthest {
                stuck = Some(due);
            }
            self.backtracking.record_progress(now as usize);
            if self.backtracking.is_out_of_steps() {
                return Ok(BeamResult { moves: vec![], steps: self.backtracking.steps(), stuck });
            }
            if self.depth.is_multiple_of(gap) {
                self.backtracking.checkpoint(Checkpoint {
                    depth: self.depth,
                    candidates: self.candidates.clone(),
                    trail: self.trail.len(),
                });
            }
            self.candidates = self.select_best(now, poll)?;
            self.depth += 1;
            if self.candidates.is_empty() {
                self.blame[due as usize] = (self.blame[due as usize] + BLAME_BONUS).min(BLAME_BONUS_MAX);
                let checkpoint = self.backtracking.backtrack();
                (self.depth, self.candidates) = (checkpoint.depth, checkpoint.candidates);
                self.trail.truncate(checkpoint.trail);
            }
        }
    }

    /// Returns the best candidates after one more update, with only one of those that have the same remaining work.
    fn select_best<E>(&mut self, now: i64, poll: Poll<E>) -> Result<Vec<SumsCandidate>, E> {
        let mut moves = self.moves(now, poll)?;
        moves.sort_by_key(|each| each.score);
        let (mut survivors, mut seen_obligations, width) =
            (vec![], FxHashSet::default(), 1 << self.backtracking.doublings());
        let mut successor = SumsCandidate::default();
        for Move { cost, candidate, update, .. } in moves {
            successor.set_to_successor(&self.candidates[candidate], &self.ledger, update, &mut vec![]);
            if width == 1
                || seen_obligations.insert((successor.invoked, successor.open.clone(), successor.sums.clone()))
            {
                survivors.push(SumsCandidate { cost, trail: self.trail.len() as u32, ..take(&mut successor) });
                self.trail.push((self.candidates[candidate].trail, update));
            }
            if survivors.len() == width {
                break;
            }
        }
        Ok(survivors)
    }

    /// Returns the scored updates that are worth trying, for all candidates.
    fn moves<E>(&mut self, now: i64, poll: Poll<E>) -> Result<Vec<Move>, E> {
        let (ledger, doublings) = (&self.ledger, self.backtracking.doublings());
        let (mut moves, mut updates, mut successor, mut satisfied) = (vec![], vec![], SumsCandidate::default(), vec![]);
        for (number, candidate) in self.candidates.iter().enumerate() {
            let work = (8 + candidate.open.len()) * (4 + ledger.count) / 2;
            self.backtracking.spend(work, poll)?;
            let are_rare = candidate
                .unused_pending
                .get(RECENT_KINDS - 1)
                .is_none_or(|&each| ledger.began(each) <= now - 8 * ledger.span);
            let pending_max =
                if are_rare && doublings < RARE_PENDING_DOUBLINGS { 0 } else { RECENT_KINDS + 2 * doublings as usize };
            let open = candidate.updates(ledger, pending_max, &mut updates);
            for (at, &(_, each)) in updates.iter().enumerate() {
                if ledger.distance(each, &candidate.sums) > 0 {
                    continue;
                }
                self.backtracking.spend(work, poll)?;
                satisfied.clear();
                successor.set_to_successor(candidate, ledger, each, &mut satisfied);
                let helps =
                    |&other: &u32| ledger.distance(other, &successor.sums) < ledger.distance(other, &candidate.sums);
                let is_timely = at < open + RECENT_KINDS || !satisfied.is_empty();
                let is_useful =
                    at < open || (is_timely && (doublings >= BLIND_DOUBLINGS || candidate.open.iter().any(helps)));
                if is_useful && successor.idle_updates <= 1 + doublings / 2 {
                    let blame: i64 = satisfied.iter().chain([&each]).map(|&done| self.blame[done as usize]).sum();
                    let cost = successor.cost + self.move_cost(each, now) - blame;
                    let is_distant = ledger.count > 1 && successor.read_distance != NEVER;
                    let distant = if is_distant { DISTANCE_COST * successor.read_distance / ledger.unit } else { 0 };
                    moves.push(Move { score: cost + distant, cost, candidate: number, update: each });
                }
            }
        }
        Ok(moves)
    }

    /// Returns the cost of applying `update` at time `now`.
    fn move_cost(&self, update: u32, now: i64) -> i64 {
        let (span, age) = (self.ledger.span, (now - self.ledger.began(update)).max(0));
        let move_cost = match self.ledger.ended(update) {
            NEVER => PENDING_COST + AGE_COST_MAX * age / (age + 2 * span),
            ended => (EARLY_COST * (ended - now).min(4 * span)).div_euclid(span),
        };
        move_cost
            + (jitter(self.backtracking.failures, u64::from(update) + ((self.depth / 4) << 32)) % JITTER_MAX) as i64
    }

    /// Returns the updates on the trail up to `link`, each followed by the operations that it satisfies.
    fn order(&self, mut link: u32) -> Vec<u32> {
        let (mut updates, mut order) = (vec![], vec![]);
        while link != START {
            updates.push(self.trail[link as usize].1);
            link = self.trail[link as usize].0;
        }
        let (mut candidate, mut successor) = (SumsCandidate::first(&self.ledger, &mut order), SumsCandidate::default());
        for each in updates.into_iter().rev() {
            order.push(each);
            successor.set_to_successor(&candidate, &self.ledger, each, &mut order);
            swap(&mut candidate, &mut successor);
        }
        order
    }
}
