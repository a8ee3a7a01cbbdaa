//! Linearizability monitor for a bag (multiset), from which a take may return any element.
//!
//! Elements constrain each other only through operations that found the bag empty.
//!
//! Precondition: each element is added at most once.
//!
//! Cost: O(operations).

use super::containers::{self, Conflict, Contents, Discipline, EarliestEnd, EmptyTakes};
use super::{Decision, Operations};

const BAG: Discipline = Discipline { order, deadlines, evidence: containers::completing_operations };

pub fn decide(operations: &Operations) -> Decision {
    containers::decide(&BAG, operations)
}

fn order(contents: &Contents) -> Result<Vec<u32>, Conflict> {
    let empty_takes = EmptyTakes::of(contents)?;
    let (mut adds, mut observations) = (vec![], vec![]);
    for (each, element) in (0..).zip(&contents.elements) {
        let part = empty_takes.part(element.taken.first);
        adds.push((empty_takes.step(part, element.added.first), element.adder));
        observations.extend(
            contents.observations(each).map(|(observer, window)| (empty_takes.step(part, window.first), observer)),
        );
    }
    Ok(empty_takes.order(&adds, &observations))
}

fn deadlines(contents: &Contents) -> Vec<u32> {
    let earliest_end = EarliestEnd::of(contents);
    contents.elements.iter().map(|element| earliest_end.after(element.added.last)).collect()
}
