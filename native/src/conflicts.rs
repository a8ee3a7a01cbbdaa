//! Finds the writes in a read's causal past that compete with the write that it returned.

use crate::clocks::Chains;
use crate::writers::{VisibleWriters, Writers};

/// Finds for each read and chain the last write of its key in its past, unless that is the write that it returned or in
/// the past of that write.
///
/// `reads` are (row, key, source row or -1), and `writes` are (row, key), with keys below `keys`. Returns read indices
/// and write rows, sorted by read and then by chain. O(writes + reads * chains) if consecutive reads have similar
/// clocks; otherwise each step costs the logarithm of the difference.
pub fn conflicts(
    reads: &[[i64; 3]],
    writes: &[[i64; 2]],
    keys: usize,
    chains: &Chains,
    clocks: &[i32],
) -> (Vec<i64>, Vec<i64>) {
    let clock = |row: i64| &clocks[row as usize * chains.count..(row as usize + 1) * chains.count];
    let writers = Writers::new(writes, chains, keys);
    let mut visible = VisibleWriters::new(&writers, -1);
    let (mut read, mut overwriter, mut passed) = (Vec::new(), Vec::new(), Vec::new());
    for (number, &[row, key, source]) in reads.iter().enumerate() {
        let (read_clock, source_clock) = (clock(row), (source >= 0).then(|| clock(source)));
        visible.advance(read_clock);
        let own = chains.positions[row as usize].chain as usize;
        let visible_count = |chain| read_clock[chain] - i32::from(chain == own); // a row is not in its own past
        visible.last(
            key,
            visible_count,
            |chain| source_clock.map_or(0, |source_clock| source_clock[chain]),
            &mut passed,
        );
        for write in passed.drain(..) {
            read.push(number as i64);
            overwriter.push(i64::from(write.row));
        }
    }
    (read, overwriter)
}
