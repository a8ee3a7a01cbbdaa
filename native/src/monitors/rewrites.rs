//! A cell to which some values are written again: whom a reader saw, as far as the times tell.
//!
//! Nobody sees what began to be written later, nor what was certainly replaced before. Where that leaves several writers, all
//! ways are tried if they are few; else one of them, and then an order counts, and a core does not.

use super::cell::{found, left, CAS, SWAP, WRITE};
use super::written_once::Values;
use super::{refusals, Decision, Operations, NEVER, NULL};
use crate::parted::parted;

/// The maximum number of matchings to try.
const WAYS: usize = 64;

pub fn decide(operations: &Operations) -> Decision {
    let writers = Writers::of(operations);
    let (apart, doubtful) = writers.apart();
    let ways = doubtful.iter().try_fold(1, |ways, (_, seen)| Some(ways * seen.len()).filter(|&ways| ways <= WAYS));
    let mut core = vec![];
    for way in 0..ways.unwrap_or(1) {
        let operations_apart = seen_so(apart.clone(), &doubtful, way);
        match Values::of(&operations_apart).expect("relabeled values are unique").order() {
            Ok(order) => return refusals::placed(operations, order).map_or(Decision::Open, Decision::Order),
            Err(_) if ways.is_none() => return Decision::Open,
            Err(more) => core.extend(more),
        }
    }
    Decision::core(writers.proof(core))
}

/// An operation and the values that it can have observed, most likely first.
type Doubtful = (u32, Vec<u32>);

/// Returns the operations under the matching with this index.
fn seen_so(mut operations: Operations, doubtful: &[Doubtful], mut way: usize) -> Operations {
    for (each, values) in doubtful {
        find(&mut operations, *each as usize, values[way % values.len()]);
        way /= values.len();
    }
    operations
}

/// Sets the value that an operation observed. A `CAS` that wrote back its expected value still does.
fn find(operations: &mut Operations, each: usize, value: u32) {
    if operations.deed[each] != CAS {
        operations.answer[each] = value;
        return;
    }
    if operations.first[each] == operations.second[each] {
        operations.second[each] = value;
    }
    operations.first[each] = value;
}

struct Writers<'a> {
    operations: &'a Operations,
    /// The completed writes grouped by value, in invocation order, and the offsets of the groups.
    of: (Vec<u32>, Vec<u32>),
    /// The running maximum of the completions within each group.
    ended: Vec<u32>,
    /// The pending writes grouped by value, and the offsets of the groups.
    unheard: (Vec<u32>, Vec<u32>),
    /// For each position, the last-invoked write among those completed by then, or NEVER.
    last: Vec<u32>,
}

impl<'a> Writers<'a> {
    fn of(operations: &'a Operations) -> Self {
        let numbers = || 0..operations.len();
        let named = numbers().flat_map(|each| [left(operations, each), found(operations, each)]).flatten();
        let writes = numbers().filter_map(|each| Some((left(operations, each)? as usize, each as u32)));
        let is_pending = |&(_, each): &(usize, u32)| operations.is_pending(each as usize);
        let completed = writes.clone().filter(|write| !is_pending(write));
        let values = named.max().unwrap_or(NULL) as usize + 1;
        let (of, unheard) = (parted(completed.clone(), values), parted(writes.filter(is_pending), values));
        let mut ended: Vec<u32> = of.0.iter().map(|&each| operations.ended[each as usize]).collect();
        for mine in of.1.windows(2) {
            let mine = &mut ended[mine[0] as usize..mine[1] as usize];
            (1..mine.len()).for_each(|at| mine[at] = mine[at].max(mine[at - 1]));
        }
        let mut last = vec![NEVER; operations.latest() as usize + 1];
        completed.for_each(|(_, each)| last[operations.ended[each as usize] as usize] = each);
        for place in 1..last.len() {
            let (before, here) = (last[place - 1], last[place]);
            last[place] = if here == NEVER || before == NEVER { before.min(here) } else { before.max(here) };
        }
        Self { operations, of, ended, unheard, last }
    }

    /// Relabels write i to write the value i + 1. Also returns the operations that have several possible writers.
    fn apart(&self) -> (Operations, Vec<Doubtful>) {
        let (mut apart, mut doubtful) = (self.operations.clone(), vec![]);
        for each in 0..apart.len() {
            match apart.deed[each] {
                WRITE | SWAP => apart.first[each] = each as u32 + 1,
                CAS if left(self.operations, each).is_some() => {
                    (apart.first[each], apart.second[each]) = (0, each as u32 + 1)
                }
                _ => {}
            }
            let Some(value) = found(self.operations, each) else { continue };
            let seen = self.seen_by(each, value);
            find(&mut apart, each, *seen.first().unwrap_or(&(self.operations.len() as u32 + 1)));
            if seen.len() > 1 {
                doubtful.push((each as u32, seen));
            }
        }
        (apart, doubtful)
    }

    /// Returns the relabeled values of the writes of `value` that an operation can have observed, most likely first.
    /// Stops after `MATCHINGS_MAX + 1`.
    fn seen_by(&self, each: usize, value: u32) -> Vec<u32> {
        let operations = self.operations;
        let last = self.last[operations.began[each] as usize];
        let since = if last == NEVER { 0 } else { operations.began[last as usize] };
        let has_begun = |&writer: &u32| operations.began[writer as usize] < operations.ended[each];
        let (mine, ended) = (among(&self.of, value), &self.ended[self.of.1[value as usize] as usize..]);
        let near = (0..mine.partition_point(has_begun)).rev().take_while(|&at| ended[at] >= since).map(|at| mine[at]);
        let near = near.filter(|&writer| operations.ended[writer as usize] >= since);
        let start = Some(0).filter(|_| value == NULL && since == 0);
        let unheard = among(&self.unheard, value).iter().copied().take_while(has_begun);
        let others = |&writer: &u32| writer as usize != each;
        let heard = near.filter(others).map(|writer| writer + 1).chain(start);
        heard.chain(unheard.filter(others).map(|writer| writer + 1)).take(WAYS + 1).collect()
    }

    /// Returns the core plus the writes that rule out other matchings; everything if there is a `CAS` or `SWAP`.
    fn proof(&self, core: Vec<u32>) -> Vec<u32> {
        let operations = self.operations;
        if operations.deed.iter().any(|&deed| deed == CAS || deed == SWAP) {
            return (0..operations.len() as u32).collect();
        }
        let mut all = core.clone();
        for &each in &core {
            let Some(value) = found(operations, each as usize) else { continue };
            let has_begun = |&&writer: &&u32| operations.began[writer as usize] < operations.ended[each as usize];
            all.extend(among(&self.of, value).iter().take_while(has_begun));
            all.extend(Some(self.last[operations.began[each as usize] as usize]).filter(|&last| last != NEVER));
        }
        all
    }
}

/// Returns one group from the output of a counting sort.
fn among((things, starts): &(Vec<u32>, Vec<u32>), number: u32) -> &[u32] {
    &things[starts[number as usize] as usize..starts[number as usize + 1] as usize]
}
