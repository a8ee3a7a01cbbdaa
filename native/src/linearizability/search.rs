//! Best-first search over configurations.
//!
//! - A *signature* is an operation's call and result. Operations with the same signature are interchangeable.
//! - A *level* is the number of completions that the search has passed.
//! - The *rank* of a non-pending operation is its index in completion order, so rank `level` completes next.
//! - An operation is *open* at a level if it is invoked before that level's completion and has not completed earlier.
//! - A *slot* is an open operation's bit in `Configuration::done`. It is reused once the operation has completed.
//! - The *trail* stores the paths to all configurations as linked lists that share their prefixes.

use super::agenda::Agenda;
use super::bits::Bits;
use super::multisets::{Multisets, NONE_USED};
use super::replay::is_valid_order;
use super::visited::Visited;
use super::window::Window;
use super::{Model, SearchResult, Subhistory};

/// The interval at which levels without a choice are recorded as visited.
const MEMO_INTERVAL: usize = 16;
/// The number of levels to backtrack before using another pending operation. No value is best for all histories, so the
/// search cycles through them.
const BACKTRACK_DEPTHS: [i64; 3] = [16, 8, 4];
/// The number of configurations before the first change of depth. Each later turn is twice as long.
const FIRST_TURN_STEPS: u64 = 1 << 15;
/// The number of configurations between calls of `poll`.
const POLL_INTERVAL_STEPS: u64 = 1 << 12;
/// Marks a missing state or trail index.
const NOTHING: u32 = u32::MAX;

/// Searches for a linearization from any state in `starts`.
///
/// `pure` marks the signatures that never change the state. `poll` is called periodically, and stops the search if it
/// fails.
pub fn search<M: Model>(
    subhistory: &Subhistory,
    pure: &[bool],
    model: &mut M,
    starts: &[u32],
    poll: &mut dyn FnMut() -> Result<(), M::Error>,
) -> Result<SearchResult, M::Error> {
    let window = Window::new(subhistory);
    match window.width {
        0..=64 => Search::<[u64; 1], M>::new(window, pure, model, poll).run(subhistory, starts),
        65..=256 => Search::<[u64; 4], M>::new(window, pure, model, poll).run(subhistory, starts),
        _ => Search::<Box<[u64]>, M>::new(window, pure, model, poll).run(subhistory, starts),
    }
}

/// A node of the search.
#[derive(Clone)]
struct Configuration<B> {
    level: usize,
    /// The slots of the open operations that are already linearized.
    done: B,
    /// The multiset of linearized pending operations, as a code of `Multisets`.
    pending_used: u32,
    /// The size of `pending_used`.
    pending_count: u32,
    state: u32,
    /// The state before the last operation, if that is pending and has not yet proved useful. Otherwise `NOTHING`.
    state_before_pending: u32,
    /// The trail index of the last operation.
    last: u32,
}

/// A choice point, with the next alternative to try.
struct Frame<B> {
    at: Configuration<B>,
    /// The number of pending operations that this alternative uses in total.
    pending_count: u32,
    /// The operation to try, as an index into the open operations followed by the pending signatures.
    candidate: usize,
    /// The index of the candidate's next successor state.
    outcome: usize,
}

impl<B> Frame<B> {
    fn priority(&self, backtrack_depth: i64) -> i64 {
        self.at.level as i64 - backtrack_depth * i64::from(self.pending_count)
    }
}

/// An operation that took effect, the resulting state, and the index of the previous entry.
struct TrailEntry {
    operation: u32,
    state: u32,
    previous: u32,
}

/// The level, `done`, the state and `state_before_pending` of a configuration.
type Key<B> = (u32, B, u32, u32);

struct Search<'a, B, M: Model> {
    window: Window,
    pure: &'a [bool],
    model: &'a mut M,
    poll: &'a mut dyn FnMut() -> Result<(), M::Error>,
    multisets: Multisets,
    visited: Visited<Key<B>>,
    trail: Vec<TrailEntry>,
    /// Scratch space for an operation's next states.
    successors: Vec<u32>,
    /// Scratch space for the next states that it would have without the preceding pending operation.
    successors_without_pending: Vec<u32>,
    steps: u64,
    deepest: usize,
    /// The states of the choice points at the deepest level.
    stuck_states: Vec<u32>,
}

/// The result of advancing a configuration.
enum Advance<B> {
    Choose(Configuration<B>),
    SeenBefore,
    Finished(u32),
    OutOfSteps,
}

impl<'a, B: Bits, M: Model> Search<'a, B, M> {
    fn new(
        window: Window,
        pure: &'a [bool],
        model: &'a mut M,
        poll: &'a mut dyn FnMut() -> Result<(), M::Error>,
    ) -> Self {
        Search {
            window,
            pure,
            model,
            poll,
            multisets: Multisets::new(),
            visited: Visited::new(),
            trail: Vec::new(),
            successors: Vec::new(),
            successors_without_pending: Vec::new(),
            steps: 0,
            deepest: 0,
            stuck_states: Vec::new(),
        }
    }

    fn run(mut self, subhistory: &Subhistory, starts: &[u32]) -> Result<SearchResult, M::Error> {
        for &state in starts {
            let done = B::empty(self.window.width);
            let root = Configuration {
                level: 0,
                done,
                pending_used: NONE_USED,
                pending_count: 0,
                state,
                state_before_pending: NOTHING,
                last: NOTHING,
            };
            if let Some(result) = self.search_from(subhistory, root)? {
                return Ok(result);
            }
        }
        Ok(self.build_failure(true))
    }

    /// Searches from `root`. Returns None if the search is exhausted without a linearization.
    fn search_from(
        &mut self,
        subhistory: &Subhistory,
        root: Configuration<B>,
    ) -> Result<Option<SearchResult>, M::Error> {
        let start = root.state;
        let mut agenda = Agenda::new();
        let (mut backtrack_depth, mut turn, mut turn_end) = (BACKTRACK_DEPTHS[0], 0, self.steps + FIRST_TURN_STEPS);
        let mut next = Some(root);
        self.trail.clear();
        loop {
            if let Some(configuration) = next {
                match self.advance(configuration, subhistory.steps_max)? {
                    Advance::Choose(at) => {
                        let frame = Frame { pending_count: at.pending_count, at, candidate: 0, outcome: 0 };
                        agenda.add(frame.priority(backtrack_depth), frame);
                    }
                    Advance::SeenBefore => {}
                    Advance::Finished(last) => return self.build_success(subhistory, start, last).map(Some),
                    Advance::OutOfSteps => return Ok(Some(self.build_failure(false))),
                }
            }
            if self.steps >= turn_end {
                turn += 1;
                turn_end += FIRST_TURN_STEPS << turn;
                backtrack_depth = BACKTRACK_DEPTHS[turn % BACKTRACK_DEPTHS.len()];
                agenda = agenda.reprioritize(|frame| frame.priority(backtrack_depth));
            }
            let Some(frame) = agenda.best() else { return Ok(None) };
            self.window.seek(frame.at.level);
            let open_count = self.window.open_count();
            next =
                if frame.candidate < open_count { self.choose_completed(frame)? } else { self.choose_pending(frame)? };
            if next.is_none() {
                let mut frame = agenda.take();
                if frame.candidate == open_count && !self.window.pending.is_empty() {
                    frame.pending_count += 1;
                    agenda.add(frame.priority(backtrack_depth), frame);
                }
            }
        }
    }

    fn build_success(&mut self, subhistory: &Subhistory, start: u32, mut last: u32) -> Result<SearchResult, M::Error> {
        let mut steps = Vec::with_capacity(self.window.levels());
        while let Some(entry) = self.trail.get(last as usize) {
            steps.push((entry.operation, entry.state));
            last = entry.previous;
        }
        steps.reverse();
        let decided = is_valid_order(subhistory, self.model, start, &steps)?;
        let order = Some(steps.into_iter().map(|(operation, _)| operation).collect());
        Ok(SearchResult { order, steps: self.steps, stuck: None, decided, stuck_states: Vec::new() })
    }

    fn build_failure(&mut self, decided: bool) -> SearchResult {
        let mut stuck_states = std::mem::take(&mut self.stuck_states);
        stuck_states.sort_unstable();
        stuck_states.dedup();
        SearchResult {
            order: None,
            steps: self.steps,
            stuck: Some(self.window.operation[self.deepest]),
            decided,
            stuck_states,
        }
    }

    /// Advances until the next choice point.
    fn advance(&mut self, mut at: Configuration<B>, steps_max: u64) -> Result<Advance<B>, M::Error> {
        while at.level < self.window.levels() {
            if at.level > self.deepest {
                self.deepest = at.level;
                self.stuck_states.clear();
            }
            if self.steps == steps_max {
                return Ok(Advance::OutOfSteps);
            }
            self.steps += 1;
            if self.steps.is_multiple_of(POLL_INTERVAL_STEPS) {
                (self.poll)()?;
            }
            self.window.seek(at.level);
            self.apply_pure_operations(&mut at)?;
            let due_slot = self.window.slot[at.level] as usize;
            let must_choose = !at.done.has(due_slot);
            if (must_choose || at.level.is_multiple_of(MEMO_INTERVAL)) && self.check_visited(&at) {
                return Ok(Advance::SeenBefore);
            }
            if must_choose {
                if at.level == self.deepest {
                    self.stuck_states.push(at.state);
                }
                return Ok(Advance::Choose(at));
            }
            at.done.remove(due_slot);
            at.level += 1;
            at.state_before_pending = NOTHING;
        }
        Ok(Advance::Finished(at.last))
    }

    /// Applies every open pure operation that the state allows.
    fn apply_pure_operations(&mut self, at: &mut Configuration<B>) -> Result<(), M::Error> {
        let mut index = 0;
        while let Some(rank) = self.window.open(index) {
            index += 1;
            let (signature, slot) = (self.window.signature[rank as usize], self.window.slot[rank as usize] as usize);
            if !self.pure[signature as usize] || at.done.has(slot) {
                continue;
            }
            self.successors.clear();
            self.model.step(at.state, signature, &mut self.successors)?;
            if !self.successors.is_empty() {
                at.done.insert(slot);
                at.state_before_pending = NOTHING;
                at.last = self.push_trail(at.last, self.window.operation[rank as usize], at.state);
            }
        }
        Ok(())
    }

    /// Appends an entry to the trail and returns its index.
    fn push_trail(&mut self, previous: u32, operation: u32, state: u32) -> u32 {
        self.trail.push(TrailEntry { operation, state, previous });
        self.trail.len() as u32 - 1
    }

    /// Returns whether a visited configuration dominates this one. Records this one otherwise.
    fn check_visited(&mut self, at: &Configuration<B>) -> bool {
        let key = |state_before_pending| (at.level as u32, at.done.clone(), at.state, state_before_pending);
        if self.visited.covers(&key(NOTHING), at.pending_used, &self.multisets) {
            return true;
        }
        if at.state_before_pending != NOTHING
            && self.visited.covers(&key(at.state_before_pending), at.pending_used, &self.multisets)
        {
            return true;
        }
        self.visited.insert(key(at.state_before_pending), at.pending_used, &self.multisets);
        false
    }

    /// Returns the next successor by a completed operation, trying them in completion order.
    fn choose_completed(&mut self, frame: &mut Frame<B>) -> Result<Option<Configuration<B>>, M::Error> {
        while let Some(rank) = self.window.open(frame.candidate) {
            let signature = self.window.signature[rank as usize];
            if self.is_eligible(&frame.at, rank, frame.candidate)
                && let Some(state) = self.next_state(frame, signature)?
            {
                let last = self.push_trail(frame.at.last, self.window.operation[rank as usize], state);
                let mut successor = Configuration { state, state_before_pending: NOTHING, last, ..frame.at.clone() };
                successor.done.insert(self.window.slot[rank as usize] as usize);
                return Ok(Some(successor));
            }
            frame.candidate += 1;
            frame.outcome = 0;
        }
        Ok(None)
    }

    /// Returns the next successor by a pending operation, trying the most recently introduced signature first.
    fn choose_pending(&mut self, frame: &mut Frame<B>) -> Result<Option<Configuration<B>>, M::Error> {
        let open_count = self.window.open_count();
        while let Some(pending) = self.window.pending.get(frame.candidate - open_count) {
            let signature = pending.signature;
            let count = self.multisets.count(frame.at.pending_used, signature);
            if count < self.window.available(pending) {
                let operation = pending.operations[count];
                while let Some(state) = self.next_state(frame, signature)? {
                    if state == frame.at.state {
                        continue;
                    }
                    let successor = Configuration { state, state_before_pending: frame.at.state, ..frame.at.clone() };
                    if self.enables_progress(&successor)? {
                        let (pending_used, pending_count) =
                            (self.multisets.with(frame.at.pending_used, signature), frame.at.pending_count + 1);
                        let last = self.push_trail(frame.at.last, operation, state);
                        return Ok(Some(Configuration { pending_used, pending_count, last, ..successor }));
                    }
                    if successor.level == self.deepest {
                        self.stuck_states.push(state);
                    }
                }
            }
            frame.candidate += 1;
            frame.outcome = 0;
        }
        Ok(None)
    }

    /// Returns whether the last operation, a pending one, enabled anything new.
    fn enables_progress(&mut self, at: &Configuration<B>) -> Result<bool, M::Error> {
        for index in 0..self.window.open_count() {
            let Some(rank) = self.window.open(index) else { break };
            let (signature, slot) = (self.window.signature[rank as usize], self.window.slot[rank as usize] as usize);
            if !at.done.has(slot) && self.reaches_new_state(at, signature, false)? {
                return Ok(true);
            }
        }
        for index in 0..self.window.pending.len() {
            let pending = &self.window.pending[index];
            let signature = pending.signature;
            if self.window.available(pending) > 0 && self.reaches_new_state(at, signature, true)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether an operation reaches a state that it could not reach before. A pure one need only be possible.
    fn reaches_new_state(&mut self, at: &Configuration<B>, signature: u32, is_pending: bool) -> Result<bool, M::Error> {
        self.successors_without_pending.clear();
        if !self.pure[signature as usize] {
            self.model.step(at.state_before_pending, signature, &mut self.successors_without_pending)?;
        }
        self.successors.clear();
        self.model.step(at.state, signature, &mut self.successors)?;
        let reaches_new_state =
            |state: &u32| !self.successors_without_pending.contains(state) && !(is_pending && *state == at.state);
        Ok(self.successors.iter().any(reaches_new_state))
    }

    /// Returns whether an open operation is eligible: not done, not pure, and the first of its signature to complete.
    fn is_eligible(&self, at: &Configuration<B>, rank: u32, index: usize) -> bool {
        let signature = self.window.signature[rank as usize];
        let is_waiting = |rank: u32| !at.done.has(self.window.slot[rank as usize] as usize);
        let has_signature = |rank: u32| self.window.signature[rank as usize] == signature;
        is_waiting(rank)
            && !self.pure[signature as usize]
            && !(0..index)
                .any(|each| self.window.open(each).is_some_and(|each| has_signature(each) && is_waiting(each)))
    }

    /// Returns the operation's next successor state that is unreachable without the preceding pending operation.
    fn next_state(&mut self, frame: &mut Frame<B>, signature: u32) -> Result<Option<u32>, M::Error> {
        self.successors_without_pending.clear();
        if frame.at.state_before_pending != NOTHING {
            self.model.step(frame.at.state_before_pending, signature, &mut self.successors_without_pending)?;
        }
        self.successors.clear();
        self.model.step(frame.at.state, signature, &mut self.successors)?;
        while let Some(&state) = self.successors.get(frame.outcome) {
            frame.outcome += 1;
            if !self.successors_without_pending.contains(&state) {
                return Ok(Some(state));
            }
        }
        Ok(None)
    }
}
