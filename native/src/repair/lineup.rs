//! The order as it stands.

use super::NONE;

/// Operations, and for each a *switch* behind all of them: a pending one takes no effect where its switch stands before it.
pub struct Lineup {
    pub spans: Vec<(u32, u32)>,
    pub order: Vec<u32>,
    /// NONE for those that are not in the order: they come behind it.
    pub places: Vec<u32>,
    /// Those that completed, by their ends; so many of them are `passed`, and in the order.
    pub due: Vec<u32>,
    pub passed: usize,
    pub count: u32,
    /// How many operations end while one is open, on average, and a few more.
    pub crowd: u64,
    pub optional: Vec<bool>,
}

impl Lineup {
    pub fn new(spans: &[(u32, u32)], mut optional: Vec<bool>) -> Self {
        optional.resize(spans.len(), false);
        optional.iter_mut().zip(spans).for_each(|(is_so, span)| *is_so |= span.1 == NONE);
        let count = spans.len() as u32;
        let mut due: Vec<u32> = (0..count).filter(|&each| spans[each as usize].1 != NONE).collect();
        due.sort_by_key(|&each| spans[each as usize].1);
        let ends: Vec<u32> = due.iter().map(|&each| spans[each as usize].1).collect();
        let overlaps = |(at, &each): (usize, &u32)| at - ends.partition_point(|&end| end < spans[each as usize].0);
        let crowd = 8 + (due.iter().enumerate().map(overlaps).sum::<usize>() / due.len().max(1)) as u64;
        let mut spans = spans.to_vec();
        spans.resize(2 * count as usize, (0, NONE));
        Lineup { places: vec![NONE; spans.len()], spans, order: vec![], due, passed: 0, count, crowd, optional }
    }

    pub fn began(&self, each: u32) -> u32 {
        self.spans[each as usize].0
    }

    pub fn ended(&self, each: u32) -> u32 {
        self.spans[each as usize].1
    }

    pub fn place(&self, each: u32) -> u32 {
        self.places[each as usize]
    }

    /// Where the last one ended that is passed.
    pub fn now(&self) -> u32 {
        self.ended(self.due[self.passed - 1])
    }

    /// Whether what stands in the order is an operation that takes effect.
    pub fn counts(&self, each: u32) -> bool {
        each < self.count && (!self.optional[each as usize] || self.place(each) < self.place(each + self.count))
    }

    /// Whether the one takes effect before the other.
    pub fn is_before(&self, one: u32, other: u32) -> bool {
        self.place(one) < self.place(other) && self.counts(one)
    }

    /// Passes the next end.
    pub fn advance(&mut self) {
        self.passed += 1;
        self.append(self.due[self.passed - 1]);
    }

    /// Puts it into the order, behind all that ended before it began.
    pub fn admit(&mut self, each: u32) {
        while self.due.get(self.passed).is_some_and(|&next| self.ended(next) < self.began(each)) {
            self.advance();
        }
        self.append(each);
    }

    fn append(&mut self, each: u32) {
        if self.place(each) == NONE {
            self.places[each as usize] = self.order.len() as u32;
            self.order.push(each);
        }
    }
}
