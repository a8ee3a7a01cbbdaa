//! The candidate order that order repair modifies.

use super::NONE;

/// An order that respects real time. Operation `i` has a *switch* `i + count`; a pending operation has no effect if its
/// switch precedes it.
pub struct CandidateOrder {
    pub spans: Vec<(u32, u32)>,
    pub order: Vec<u32>,
    /// The position of each operation. NONE if it is not yet in the order, which puts it after all others.
    pub positions: Vec<u32>,
    /// The completed operations in completion order. The first `passed` of them are in the order.
    pub by_completion: Vec<u32>,
    pub passed: usize,
    pub count: u32,
    /// The average number of completions during one operation, plus a small constant.
    pub concurrency: u64,
    pub optional: Vec<bool>,
}

impl CandidateOrder {
    pub fn new(spans: &[(u32, u32)], mut optional: Vec<bool>) -> Self {
        optional.resize(spans.len(), false);
        optional.iter_mut().zip(spans).for_each(|(is_optional, span)| *is_optional |= span.1 == NONE);
        let count = spans.len() as u32;
        let mut by_completion: Vec<u32> = (0..count).filter(|&each| spans[each as usize].1 != NONE).collect();
        by_completion.sort_by_key(|&each| spans[each as usize].1);
        let ends: Vec<u32> = by_completion.iter().map(|&each| spans[each as usize].1).collect();
        let overlaps = |(at, &each): (usize, &u32)| at - ends.partition_point(|&end| end < spans[each as usize].0);
        let concurrency =
            8 + (by_completion.iter().enumerate().map(overlaps).sum::<usize>() / by_completion.len().max(1)) as u64;
        let mut spans = spans.to_vec();
        spans.resize(2 * count as usize, (0, NONE));
        CandidateOrder {
            positions: vec![NONE; spans.len()],
            spans,
            order: vec![],
            by_completion,
            passed: 0,
            count,
            concurrency,
            optional,
        }
    }

    pub fn began(&self, each: u32) -> u32 {
        self.spans[each as usize].0
    }

    pub fn ended(&self, each: u32) -> u32 {
        self.spans[each as usize].1
    }

    pub fn position(&self, each: u32) -> u32 {
        self.positions[each as usize]
    }

    /// Returns the time of the last completion passed.
    pub fn now(&self) -> u32 {
        self.ended(self.by_completion[self.passed - 1])
    }

    /// Returns whether this entry of the order is an operation that takes effect.
    pub fn takes_effect(&self, each: u32) -> bool {
        each < self.count && (!self.optional[each as usize] || self.position(each) < self.position(each + self.count))
    }

    /// Returns whether `one` takes effect before `other`.
    pub fn is_before(&self, one: u32, other: u32) -> bool {
        self.position(one) < self.position(other) && self.takes_effect(one)
    }

    /// Passes the next completion.
    pub fn advance(&mut self) {
        self.passed += 1;
        self.append(self.by_completion[self.passed - 1]);
    }

    /// Appends an operation, after all operations that completed before its invocation.
    pub fn admit(&mut self, each: u32) {
        while self.by_completion.get(self.passed).is_some_and(|&next| self.ended(next) < self.began(each)) {
            self.advance();
        }
        self.append(each);
    }

    fn append(&mut self, each: u32) {
        if self.position(each) == NONE {
            self.positions[each as usize] = self.order.len() as u32;
            self.order.push(each);
        }
    }
}
