//! The operations on an object of sums, and the distance of given sums from what each operation requires.

use rustc_hash::FxHashMap;

use crate::linearizability::{Shifts, Subhistory, NEVER};

/// A bound that no sum reaches.
const FAR: i64 = 1 << 56;

/// The amount that an operation adds to one sum, and the range in which that sum must lie beforehand.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Posting {
    pub sum_index: usize,
    pub delta: i64,
    lower: i64,
    upper: i64,
}

/// The postings of all signatures, concatenated.
pub struct Postings {
    all: Vec<Posting>,
    starts: Vec<usize>,
    /// An id shared by signatures with equal postings, or None for a signature that changes nothing.
    kinds: Vec<Option<u32>>,
    count: usize,
}

impl Postings {
    pub fn new(signatures: &[Shifts], count: usize) -> Self {
        let (mut all, mut starts, mut kinds, mut kind_ids) = (vec![], vec![0], vec![], FxHashMap::default());
        for (shifts, ..) in signatures {
            all.extend(shifts.iter().map(|&(sum_index, delta, lower, upper)| Posting {
                sum_index,
                delta: delta.into(),
                lower: lower.unwrap_or(-FAR),
                upper: upper.unwrap_or(FAR),
            }));
            starts.push(all.len());
            let (adds, next) = (shifts.iter().any(|shift| shift.1 != 0), kind_ids.len() as u32);
            kinds.push(adds.then(|| *kind_ids.entry(shifts).or_insert(next)));
        }
        Self { all, starts, kinds, count }
    }
}

/// A subhistory of an object with `count` sums.
pub struct SumsLedger<'a> {
    pub subhistory: &'a Subhistory,
    signatures: &'a Postings,
    pub count: usize,
    /// The average duration of a completed operation.
    pub span: i64,
    /// The average amount by which an update changes the sums.
    pub unit: i64,
    rises: Vec<bool>,
    falls: Vec<bool>,
}

impl<'a> SumsLedger<'a> {
    pub fn new(subhistory: &'a Subhistory, signatures: &'a Postings) -> Self {
        let (count, unmoved) = (signatures.count, vec![false; signatures.count]);
        let mut this = Self { subhistory, signatures, count, span: 0, unit: 0, rises: unmoved.clone(), falls: unmoved };
        let (mut completed, mut updates) = (1, 1);
        for each in 0..subhistory.signature.len() as u32 {
            if this.ended(each) != NEVER {
                (this.span, completed) = (this.span + this.ended(each) - this.began(each), completed + 1);
            }
            updates += i64::from(this.kind(each).is_some());
            for &Posting { sum_index, delta, .. } in this.postings(each) {
                this.unit += delta.abs();
                this.rises[sum_index] |= delta > 0;
                this.falls[sum_index] |= delta < 0;
            }
        }
        Self { span: 1 + this.span / completed, unit: 1 + this.unit / updates, ..this }
    }

    pub fn began(&self, each: u32) -> i64 {
        self.subhistory.began[each as usize]
    }

    pub fn ended(&self, each: u32) -> i64 {
        self.subhistory.ended[each as usize]
    }

    pub fn kind(&self, each: u32) -> Option<u32> {
        self.signatures.kinds[self.subhistory.signature[each as usize] as usize]
    }

    pub fn postings(&self, each: u32) -> &'a [Posting] {
        let signature = self.subhistory.signature[each as usize] as usize;
        &self.signatures.all[self.signatures.starts[signature]..self.signatures.starts[signature + 1]]
    }

    /// Returns how far the sums must change in total before the operation is possible.
    pub fn distance(&self, each: u32, sums: &[i64]) -> i64 {
        let distance =
            |posting: &Posting| (posting.lower - sums[posting.sum_index]).max(sums[posting.sum_index] - posting.upper);
        self.postings(each).iter().map(|posting| distance(posting).max(0)).sum()
    }

    /// Returns whether the operation reveals exact sums, as a read does, and not just a bound.
    pub fn is_exact(&self, each: u32) -> bool {
        self.postings(each).iter().all(|posting| posting.lower == posting.upper)
    }

    /// Returns whether the operation needs a sum to move in a direction in which no update moves it.
    pub fn is_unreachable(&self, each: u32, sums: &[i64]) -> bool {
        self.postings(each).iter().any(|&Posting { sum_index, lower, upper, .. }| {
            (sums[sum_index] < lower && !self.rises[sum_index]) || (sums[sum_index] > upper && !self.falls[sum_index])
        })
    }
}
