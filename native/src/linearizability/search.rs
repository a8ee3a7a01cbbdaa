//! Best-first search over configurations.

use super::agenda::Agenda;
use super::bits::Bits;
use super::replay::is_valid_order;
use super::used::{Used, NONE_USED};
use super::visited::Visited;
use super::window::Window;
use super::{Model, SearchResult, Subhistory};

/// The interval at which levels without a choice are recorded as visited.
const REMEMBER_EVERY: usize = 16;
/// The number of levels to backtrack before using another pending operation. No value is best for all histories, so the
/// search cycles through them.
const BACKTRACK_DEPTHS: [i64; 3] = [16, 8, 4];
/// The number of configurations before the first change of depth. Each later turn is twice as long.
const FIRST_TURN_STEPS: u64 = 1 << 15;
/// The number of configurations between calls of `poll`.
const POLL_EVERY: u64 = 1 << 12;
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

/// A node of the search. `spent` is the size of `used`, and `last` is the trail index of the last operation. If that
/// operation is pending and has not yet proved useful, `before` is the state before it; otherwise it is NOTHING.
#[derive(Clone)]
struct Configuration<B> {
    level: usize,
    done: B,
    used: u32,
    spent: u32,
    state: u32,
    before: u32,
    last: u32,
}

/// A choice point, with the next alternative to try. `spent` is the number of pending operations that this alternative
/// uses in total.
struct Frame<B> {
    at: Configuration<B>,
    spent: u32,
    candidate: usize,
    outcome: usize,
}

impl<B> Frame<B> {
    fn priority(&self, backtrack_depth: i64) -> i64 {
        self.at.level as i64 - backtrack_depth * i64::from(self.spent)
    }
}

/// A trail entry: an operation that took effect, the resulting state, and the index of the previous entry.
struct Taken {
    operation: u32,
    state: u32,
    before: u32,
}

type Key<B> = (u32, B, u32, u32);

struct Search<'a, B, M: Model> {
    window: Window,
    pure: &'a [bool],
    model: &'a mut M,
    poll: &'a mut dyn FnMut() -> Result<(), M::Error>,
    used: Used,
    visited: Visited<Key<B>>,
    trail: Vec<Taken>,
    after: Vec<u32>,
    without: Vec<u32>,
    steps: u64,
    deepest: usize,
    /// The states of the choice points at the deepest level.
    ends: Vec<u32>,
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
            used: Used::new(),
            visited: Visited::new(),
            trail: Vec::new(),
            after: Vec::new(),
            without: Vec::new(),
            steps: 0,
            deepest: 0,
            ends: Vec::new(),
        }
    }

    fn run(mut self, subhistory: &Subhistory, starts: &[u32]) -> Result<SearchResult, M::Error> {
        for &state in starts {
            let done = B::empty(self.window.width);
            let root =
                Configuration { level: 0, done, used: NONE_USED, spent: 0, state, before: NOTHING, last: NOTHING };
            if let Some(found) = self.walk(subhistory, root)? {
                return Ok(found);
            }
        }
        Ok(self.not_found(true))
    }

    /// Searches from `root`. Returns None if the search is exhausted without a linearization.
    fn walk(&mut self, subhistory: &Subhistory, root: Configuration<B>) -> Result<Option<SearchResult>, M::Error> {
        let start = root.state;
        let mut waiting = Agenda::new();
        let (mut backtrack_depth, mut turn, mut until) = (BACKTRACK_DEPTHS[0], 0, self.steps + FIRST_TURN_STEPS);
        let mut next = Some(root);
        self.trail.clear();
        loop {
            if let Some(configuration) = next {
                match self.advance(configuration, subhistory.steps_max)? {
                    Advance::Choose(at) => {
                        let frame = Frame { spent: at.spent, at, candidate: 0, outcome: 0 };
                        waiting.add(frame.priority(backtrack_depth), frame);
                    }
                    Advance::SeenBefore => {}
                    Advance::Finished(last) => return self.found(subhistory, start, last).map(Some),
                    Advance::OutOfSteps => return Ok(Some(self.not_found(false))),
                }
            }
            if self.steps >= until {
                turn += 1;
                until += FIRST_TURN_STEPS << turn;
                backtrack_depth = BACKTRACK_DEPTHS[turn % BACKTRACK_DEPTHS.len()];
                waiting = waiting.reprioritize(|frame| frame.priority(backtrack_depth));
            }
            let Some(frame) = waiting.best() else { return Ok(None) };
            self.window.seek(frame.at.level);
            let complete = self.window.open_count();
            next = if frame.candidate < complete { self.choose(frame)? } else { self.choose_pending(frame)? };
            if next.is_none() {
                let mut frame = waiting.take();
                if frame.candidate == complete && !self.window.pending.is_empty() {
                    frame.spent += 1;
                    waiting.add(frame.priority(backtrack_depth), frame);
                }
            }
        }
    }

    fn found(&mut self, subhistory: &Subhistory, start: u32, mut last: u32) -> Result<SearchResult, M::Error> {
        let mut steps = Vec::with_capacity(self.window.levels());
        while let Some(taken) = self.trail.get(last as usize) {
            steps.push((taken.operation, taken.state));
            last = taken.before;
        }
        steps.reverse();
        let decided = is_valid_order(subhistory, self.model, start, &steps)?;
        let order = Some(steps.into_iter().map(|(operation, _)| operation).collect());
        Ok(SearchResult { order, steps: self.steps, stuck: None, decided, ends: Vec::new() })
    }

    fn not_found(&mut self, decided: bool) -> SearchResult {
        let mut ends = std::mem::take(&mut self.ends);
        ends.sort_unstable();
        ends.dedup();
        SearchResult { order: None, steps: self.steps, stuck: Some(self.window.operation[self.deepest]), decided, ends }
    }

    /// Advances until the next choice point.
    fn advance(&mut self, mut at: Configuration<B>, steps_max: u64) -> Result<Advance<B>, M::Error> {
        while at.level < self.window.levels() {
            if at.level > self.deepest {
                self.deepest = at.level;
                self.ends.clear();
            }
            if self.steps == steps_max {
                return Ok(Advance::OutOfSteps);
            }
            self.steps += 1;
            if self.steps % POLL_EVERY == 0 {
                (self.poll)()?;
            }
            self.window.seek(at.level);
            self.close(&mut at)?;
            let due = self.window.slot[at.level] as usize;
            let must_choose = !at.done.has(due);
            if (must_choose || at.level % REMEMBER_EVERY == 0) && self.seen(&at) {
                return Ok(Advance::SeenBefore);
            }
            if must_choose {
                if at.level == self.deepest {
                    self.ends.push(at.state);
                }
                return Ok(Advance::Choose(at));
            }
            at.done.remove(due);
            at.level += 1;
            at.before = NOTHING;
        }
        Ok(Advance::Finished(at.last))
    }

    /// Applies every open pure operation that the state allows.
    fn close(&mut self, at: &mut Configuration<B>) -> Result<(), M::Error> {
        let mut number = 0;
        while let Some(rank) = self.window.open(number) {
            number += 1;
            let (signature, slot) = (self.window.signature[rank as usize], self.window.slot[rank as usize] as usize);
            if !self.pure[signature as usize] || at.done.has(slot) {
                continue;
            }
            self.after.clear();
            self.model.step(at.state, signature, &mut self.after)?;
            if !self.after.is_empty() {
                at.done.insert(slot);
                at.before = NOTHING;
                at.last = self.take(at.last, self.window.operation[rank as usize], at.state);
            }
        }
        Ok(())
    }

    /// Appends an entry to the trail and returns its index.
    fn take(&mut self, before: u32, operation: u32, state: u32) -> u32 {
        self.trail.push(Taken { operation, state, before });
        self.trail.len() as u32 - 1
    }

    /// Returns whether a visited configuration dominates this one. Records this one otherwise.
    fn seen(&mut self, at: &Configuration<B>) -> bool {
        let key = |before| (at.level as u32, at.done.clone(), at.state, before);
        if self.visited.covers(&key(NOTHING), at.used, &self.used) {
            return true;
        }
        if at.before != NOTHING && self.visited.covers(&key(at.before), at.used, &self.used) {
            return true;
        }
        self.visited.remember(key(at.before), at.used, &self.used);
        false
    }

    /// Returns the next successor by a completed operation, trying them in completion order.
    fn choose(&mut self, frame: &mut Frame<B>) -> Result<Option<Configuration<B>>, M::Error> {
        while let Some(rank) = self.window.open(frame.candidate) {
            let signature = self.window.signature[rank as usize];
            if self.is_eligible(&frame.at, rank, frame.candidate) {
                if let Some(state) = self.next_state(frame, signature)? {
                    let last = self.take(frame.at.last, self.window.operation[rank as usize], state);
                    let mut to = Configuration { state, before: NOTHING, last, ..frame.at.clone() };
                    to.done.insert(self.window.slot[rank as usize] as usize);
                    return Ok(Some(to));
                }
            }
            frame.candidate += 1;
            frame.outcome = 0;
        }
        Ok(None)
    }

    /// Returns the next successor by a pending operation, trying the most recently introduced signature first.
    fn choose_pending(&mut self, frame: &mut Frame<B>) -> Result<Option<Configuration<B>>, M::Error> {
        let complete = self.window.open_count();
        while let Some(pending) = self.window.pending.get(frame.candidate - complete) {
            let signature = pending.signature;
            let count = self.used.count(frame.at.used, signature);
            if count < self.window.available(pending) {
                let operation = pending.operations[count];
                while let Some(state) = self.next_state(frame, signature)? {
                    if state == frame.at.state {
                        continue;
                    }
                    let to = Configuration { state, before: frame.at.state, ..frame.at.clone() };
                    if self.enables_progress(&to)? {
                        let (used, spent) = (self.used.with(frame.at.used, signature), frame.at.spent + 1);
                        let last = self.take(frame.at.last, operation, state);
                        return Ok(Some(Configuration { used, spent, last, ..to }));
                    }
                    if to.level == self.deepest {
                        self.ends.push(state);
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
        for number in 0..self.window.open_count() {
            let Some(rank) = self.window.open(number) else { break };
            let (signature, slot) = (self.window.signature[rank as usize], self.window.slot[rank as usize] as usize);
            if !at.done.has(slot) && self.is_new(at, signature, false)? {
                return Ok(true);
            }
        }
        for number in 0..self.window.pending.len() {
            let pending = &self.window.pending[number];
            let signature = pending.signature;
            if self.window.available(pending) > 0 && self.is_new(at, signature, true)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether an operation reaches a state that it could not reach before. A pure one need only be possible.
    fn is_new(&mut self, at: &Configuration<B>, signature: u32, is_pending: bool) -> Result<bool, M::Error> {
        self.without.clear();
        if !self.pure[signature as usize] {
            self.model.step(at.before, signature, &mut self.without)?;
        }
        self.after.clear();
        self.model.step(at.state, signature, &mut self.after)?;
        let is_new = |state: &u32| !self.without.contains(state) && !(is_pending && *state == at.state);
        Ok(self.after.iter().any(is_new))
    }

    /// Returns whether an open operation is eligible: not done, not pure, and the first of its signature to complete.
    fn is_eligible(&self, at: &Configuration<B>, rank: u32, number: usize) -> bool {
        let signature = self.window.signature[rank as usize];
        let waits = |rank: u32| !at.done.has(self.window.slot[rank as usize] as usize);
        let same = |rank: u32| self.window.signature[rank as usize] == signature;
        waits(rank)
            && !self.pure[signature as usize]
            && !(0..number).any(|each| self.window.open(each).is_some_and(|each| same(each) && waits(each)))
    }

    /// Returns the operation's next successor state that is unreachable without the preceding pending operation.
    fn next_state(&mut self, frame: &mut Frame<B>, signature: u32) -> Result<Option<u32>, M::Error> {
        self.without.clear();
        if frame.at.before != NOTHING {
            self.model.step(frame.at.before, signature, &mut self.without)?;
        }
        self.after.clear();
        self.model.step(frame.at.state, signature, &mut self.after)?;
        while let Some(&state) = self.after.get(frame.outcome) {
            frame.outcome += 1;
            if !self.without.contains(&state) {
                return Ok(Some(state));
            }
        }
        Ok(None)
    }
}
