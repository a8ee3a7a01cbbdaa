//! A precedence graph over rows, with a topological order and vector clocks.

use crate::clocks::{raise, Chains, Position};
use crate::counting_sort::counting_sort;

/// The direct predecessors of each row, and a topological order.
pub struct Precedence {
    /// The predecessors grouped by row, and the offsets of the groups.
    before: Vec<u32>,
    starts: Vec<u32>,
    order: Vec<u32>,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    New,
    Visiting,
    Done,
    /// On a cycle, or reachable from one.
    Stuck,
}

impl Precedence {
    /// Builds the graph from (sources, targets) columns of row indices below `rows`. O(rows + edges).
    pub fn new(rows: usize, edges: &[(&[i64], &[i64])]) -> Self {
        let edges = edges.iter().flat_map(|&(before, after)| after.iter().zip(before));
        let (before, starts) =
            counting_sort(edges.map(|(&row, &predecessor)| (row as usize, predecessor as u32)), rows);
        let mut this = Self { before, starts, order: Vec::with_capacity(rows) };
        this.sort();
        this
    }

    pub fn rows(&self) -> usize {
        self.starts.len() - 1
    }

    /// Returns the rows in topological order, without those on a cycle or reachable from one.
    pub fn order(&self) -> &[u32] {
        &self.order
    }

    /// Sorts depth first, which keeps neighboring rows close together.
    fn sort(&mut self) {
        let (mut states, mut stack) = (vec![State::New; self.rows()], Vec::new());
        for row in 0..self.rows() as u32 {
            stack.push(row);
            while let Some(&row) = stack.last() {
                let state = states[row as usize];
                if state == State::New {
                    states[row as usize] = State::Visiting;
                    stack.extend(
                        self.before(row).iter().filter(|&&predecessor| states[predecessor as usize] == State::New),
                    );
                    continue;
                }
                stack.pop();
                if state != State::Visiting {
                    continue;
                }
                let is_done = self.before(row).iter().all(|&predecessor| states[predecessor as usize] == State::Done);
                states[row as usize] = if is_done { State::Done } else { State::Stuck };
                if is_done {
                    self.order.push(row);
                }
            }
        }
    }

    fn before(&self, row: u32) -> &[u32] {
        &self.before[self.starts[row as usize] as usize..self.starts[row as usize + 1] as usize]
    }

    /// Computes the vector clock of each row, including the row itself. O((rows + edges) * chains).
    ///
    /// The graph must be acyclic and have an edge from each row of a chain to the next.
    pub fn clocks(&self, chains: &Chains, clocks: &mut [i32]) {
        let width = chains.count;
        let mut clock = vec![0i32; width];
        for &row in &self.order {
            clock.fill(0);
            let Position { chain, index } = chains.positions[row as usize];
            clock[chain as usize] = index + 1;
            for predecessor in self.before(row).iter().map(|&predecessor| predecessor as usize) {
                raise(&mut clock, &clocks[predecessor * width..(predecessor + 1) * width]);
            }
            clocks[row as usize * width..(row as usize + 1) * width].copy_from_slice(&clock);
        }
    }
}
