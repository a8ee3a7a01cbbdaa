//! A *row* is the index of an operation or transaction. Rows are partitioned into totally ordered *chains*, such as the
//! operations of one session. The causal past of a row is then a prefix of each chain, and its clock holds the lengths
//! of those prefixes.

/// The position of each row, and the number of chains.
pub struct Chains {
    pub positions: Vec<Position>,
    pub count: usize,
}

/// A row's chain, and its zero-based index in that chain.
#[derive(Clone, Copy, Default)]
pub struct Position {
    pub chain: u32,
    pub index: i32,
}

/// A sequence of vector clocks in one flat array.
pub struct Clocks {
    width: usize,
    counts: Vec<i32>,
}

impl Clocks {
    /// Creates an empty sequence with space for `capacity` clocks.
    pub fn new(width: usize, capacity: usize) -> Self {
        Self { width, counts: Vec::with_capacity(capacity * width) }
    }

    pub fn clear(&mut self) {
        self.counts.clear();
    }

    pub fn at(&self, at: usize) -> &[i32] {
        &self.counts[at * self.width..(at + 1) * self.width]
    }

    pub fn at_mut(&mut self, at: usize) -> &mut [i32] {
        &mut self.counts[at * self.width..(at + 1) * self.width]
    }

    /// Returns the clocks at `at - 1` and `at`.
    pub fn with_previous(&mut self, at: usize) -> (&[i32], &mut [i32]) {
        let (last, this) = self.counts[(at - 1) * self.width..(at + 1) * self.width].split_at_mut(self.width);
        (last, this)
    }

    pub fn push(&mut self, clock: &[i32]) {
        self.counts.extend_from_slice(clock);
    }

    pub fn insert(&mut self, at: usize, clock: &[i32]) {
        self.push(clock);
        self.counts[at * self.width..].rotate_right(self.width);
    }
}

/// Sets `clock` to the elementwise maximum of both clocks, and returns whether it changed.
pub fn raise(clock: &mut [i32], other: &[i32]) -> bool {
    let mut is_raised = false;
    for (mine, &theirs) in clock.iter_mut().zip(other) {
        is_raised |= *mine < theirs;
        *mine = theirs.max(*mine);
    }
    is_raised
}
