//! Order repair for deques of distinct elements, which includes stacks and bounded or unbounded queues.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::clause::Clause;
use super::index::OperationIndex;
use super::order::CandidateOrder;
use super::{Fact, Object, Poll, NONE};

const ADDS: i64 = 0;
const TAKES: i64 = 1;
const SEES: i64 = 2;
const EMPTY: i64 = 3;
const FULL: i64 = 4;
/// A pending take. After its invocation, one more element may vanish from its end.
const PENDING_TAKE: i64 = 5;
const PENDING_PEEK: i64 = 6;
const VANISHES: i64 = 7;

/// Number of most recently vanished elements that a clause may postpone.
const RECENT_VANISHED_MAX: usize = 32;

/// A deque during replay. An element is identified by the operation that adds it.
pub struct Deque {
    /// The kind, the end and the element of each operation.
    operations: Vec<(i64, usize, u32)>,
    /// For each element, the operation that may take it at either end.
    takers: Vec<[u32; 2]>,
    changes: OperationIndex,
    capacity: usize,
    reach: usize,
    contents: VecDeque<u32>,
    /// For each removed element, the operation that took it and its position at that time.
    removed: Vec<(u32, usize)>,
    pending_takes: [Vec<u32>; 2],
    vanished: [Vec<u32>; 2],
}

impl Deque {
    /// Creates the deque, and appends the synthetic vanish operations to `spans`.
    pub fn new<E>(
        facts: &[&[Fact]],
        spans: &mut Vec<(u32, u32)>,
        capacity: usize,
        reach: usize,
        poll: Poll<E>,
    ) -> Result<Self, E> {
        let numbered = || (0..).zip(facts.iter().map(|operation_facts| operation_facts[0]));
        let adders: FxHashMap<i64, u32> =
            numbered().filter(|(_, fact)| fact[0] == ADDS).map(|(each, fact)| (fact[2], each)).collect();
        let (mut operations, mut takers, mut pending_takes) = (vec![], vec![[NONE; 2]; facts.len()], [vec![], vec![]]);
        for (each, [kind, end, value]) in numbered() {
            let (end, element) = (end as usize, *adders.get(&value).unwrap_or(&NONE));
            operations.push((kind, end, element));
            if kind == PENDING_TAKE {
                pending_takes[end].push(each);
                spans[each as usize].1 = spans[each as usize].0;
            } else if kind == TAKES && element != NONE && takers[element as usize] == [NONE; 2] {
                takers[element as usize][end] = each;
            }
        }
        for element in 0..facts.len() {
            if operations[element].0 == ADDS && takers[element] == [NONE; 2] {
                for end in (0..2).filter(|&end| !pending_takes[end].is_empty()) {
                    takers[element][end] = operations.len() as u32;
                    operations.push((VANISHES, end, element as u32));
                    spans.push((spans[element].0, NONE));
                }
            }
        }
        let changes = (0..).zip(&operations).filter(|_| capacity > 0).map(|(each, operation)| (operation.0, each));
        let (changes, removed) = (OperationIndex::new(changes.collect(), spans, poll)?, vec![(NONE, 0); facts.len()]);
        Ok(Deque {
            operations,
            takers,
            changes,
            capacity,
            reach,
            contents: VecDeque::new(),
            removed,
            pending_takes,
            vanished: [vec![], vec![]],
        })
    }

    /// Returns the position of the element at distance `depth` from this end.
    fn at(&self, end: usize, depth: usize) -> usize {
        if end == 0 {
            depth
        } else {
            self.contents.len() - 1 - depth
        }
    }

    /// Adds constraints that make `element` absent when `each` takes effect.
    fn require_absent(&self, element: u32, each: u32, candidate: &CandidateOrder, clause: &mut Clause) {
        clause.add_not_before(candidate, element, each);
        for taker in self.takers[element as usize].into_iter().filter(|&taker| taker != NONE) {
            clause.add_effective_before(candidate, taker, each);
        }
    }

    /// Adds constraints that make one more element present when `each` takes effect.
    fn require_full(&self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) {
        for kind in [ADDS, TAKES, VANISHES] {
            for other in self.changes.open_during(kind, candidate.spans[each as usize], candidate, clause) {
                match (kind == ADDS, candidate.is_before(other, each)) {
                    (true, false) => clause.add_effective_before(candidate, other, each),
                    (false, true) => clause.add_not_before(candidate, other, each),
                    _ => {}
                }
            }
        }
    }

    /// Returns the position of the operation's element, if it is present and within reach.
    fn find(&self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) -> Option<usize> {
        let (_, end, element) = self.operations[each as usize];
        if element == NONE {
            return None;
        }
        if !candidate.is_before(element, each) {
            clause.add_effective_before(candidate, element, each);
            return None;
        }
        if self.removed[element as usize].0 != NONE {
            clause.add_not_before(candidate, self.removed[element as usize].0, each);
            return None;
        }
        let near = (0..self.reach).map(|depth| self.at(end, depth));
        let found = near.clone().find(|&at| self.contents[at] == element);
        for other in near.take_while(|_| found.is_none()).map(|at| self.contents[at]) {
            self.require_absent(other, each, candidate, clause);
            if self.operations[other as usize].1 == self.operations[element as usize].1 {
                let (first, second) =
                    if candidate.is_before(other, element) { (element, other) } else { (other, element) };
                clause.add_before(candidate, first, second);
            }
        }
        found
    }

    /// Returns whether an add to a long deque agrees with the times at which the nearest elements are taken.
    fn fits(&self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) -> bool {
        let (end, near) = (self.operations[each as usize].1, 2 * candidate.concurrency as usize);
        if self.reach > 1 || self.contents.len() < 2 * near || candidate.ended(each) == NONE {
            return true;
        }
        for other in (0..near).map(|depth| self.contents[self.at(end, depth)]) {
            for (taken, side, blocking) in [(each, 1 - end, other), (other, end, each)] {
                let (taker, [front, back]) = (self.takers[taken as usize][side], self.takers[blocking as usize]);
                let later = front.min(back);
                let is_blocked = taker != NONE && (later == NONE || candidate.ended(taker) < candidate.began(later));
                if is_blocked && candidate.ended(taker) != NONE && self.operations[other as usize].1 == end {
                    clause.proof.push(taker);
                    clause.add_not_before(candidate, other, each);
                    if taken == other {
                        clause.add_effective_before(candidate, taker, each);
                    }
                    return false;
                }
            }
        }
        true
    }

    /// Returns whether an unused pending take lets the element vanish.
    fn may_vanish(&self, each: u32, end: usize, candidate: &CandidateOrder, clause: &mut Clause) -> bool {
        let vanished = &self.vanished[end];
        let next = self.pending_takes[end].get(vanished.len());
        if next.is_some_and(|&next| candidate.is_before(next, each)) {
            return true;
        }
        for &other in vanished.iter().rev().take(RECENT_VANISHED_MAX).chain([&each]) {
            clause.add_no_effect(candidate, other);
            if let Some(&next) = next {
                clause.add_before(candidate, next, other);
            }
        }
        if vanished.len() > RECENT_VANISHED_MAX {
            clause.proof.push(NONE);
        }
        false
    }
}

impl Object for Deque {
    fn apply(&mut self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) -> bool {
        let (kind, end, element) = self.operations[each as usize];
        let is_full = self.capacity > 0 && self.contents.len() == self.capacity;
        match kind {
            ADDS if is_full => {
                self.contents.iter().for_each(|&other| self.require_absent(other, each, candidate, clause));
                return false;
            }
            ADDS if !self.fits(each, candidate, clause) => return false,
            ADDS if end == 0 => self.contents.push_front(each),
            ADDS => self.contents.push_back(each),
            EMPTY if !self.contents.is_empty() => {
                self.require_absent(self.contents[0], each, candidate, clause);
                return false;
            }
            FULL if !is_full => {
                self.require_full(each, candidate, clause);
                return false;
            }
            EMPTY | FULL | PENDING_TAKE | PENDING_PEEK => {}
            SEES => return self.find(each, candidate, clause).is_some(),
            _ => {
                let Some(at) = self.find(each, candidate, clause) else { return false };
                if kind == VANISHES {
                    if !self.may_vanish(each, end, candidate, clause) {
                        return false;
                    }
                    self.vanished[end].push(each);
                }
                self.contents.remove(at);
                self.removed[element as usize] = (each, at);
            }
        }
        true
    }

    fn undo(&mut self, each: u32) {
        let (kind, end, element) = self.operations[each as usize];
        if kind == ADDS {
            self.contents.remove(self.at(end, 0));
        } else if kind == TAKES || kind == VANISHES {
            self.contents.insert(self.removed[element as usize].1, element);
            self.removed[element as usize].0 = NONE;
        }
        if kind == VANISHES {
            self.vanished[end].pop();
        }
    }

    fn original_of(&self, each: u32) -> u32 {
        match self.operations[each as usize] {
            (VANISHES, _, element) => element,
            _ => each,
        }
    }

    fn witness(&self, applied: Vec<u32>) -> Vec<u32> {
        let mut pending_takes = [self.pending_takes[0].iter(), self.pending_takes[1].iter()];
        let original = |each: u32| match self.operations[each as usize] {
            (PENDING_TAKE, ..) => None,
            (VANISHES, end, _) => pending_takes[end].next().copied(),
            _ => Some(each),
        };
        applied.into_iter().filter_map(original).collect()
    }
}
