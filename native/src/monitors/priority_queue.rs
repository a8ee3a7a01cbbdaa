//! Linearizability monitor for a priority queue, which returns any element of the lowest rank.
//!
//! An element can be observed only at a moment when no element of lower rank is certainly present. The order is built
//! from the highest rank down: each rank fits between the moments at which higher ranks were observed.
//!
//! Precondition: each element is added at most once.
//!
//! Cost: O(n log n) for n operations.

use super::containers::{self, empty_moments, Conflict, Contents, Discipline, EarliestEnd, FreeMoments, NestedOrder};
use super::{Decision, Operations};

const PRIORITY_QUEUE: Discipline = Discipline { order, deadlines, evidence: containers::completing_operations };

pub fn decide(operations: &Operations) -> Decision {
    containers::decide(&PRIORITY_QUEUE, operations)
}

fn order(contents: &Contents) -> Result<Vec<u32>, Conflict> {
    let (ranked, starts) = group_by_rank(contents);
    let ranks = || starts.windows(2).map(|range| &ranked[range[0] as usize..range[1] as usize]);
    let mut free = FreeMoments::new(contents.moments.never());
    let moments = free_moments(contents, &mut free, ranks())?;
    let mut nested = NestedOrder::new(contents, empty_moments(contents, &mut free)?);
    let (mut timed, mut marks) = (vec![], vec![]);
    for rank in ranks().rev() {
        for &each in rank {
            let element = &contents.elements[each as usize];
            timed.push((element.added.first, element.adder));
            timed.extend(contents.observations(each).map(|(observer, _)| (moments[observer as usize], observer)));
            nested.place(element, &mut timed);
            marks.extend(timed.drain(..).skip(1).map(|(moment, _)| moment));
        }
        marks.drain(..).for_each(|moment| nested.mark(moment));
    }
    Ok(nested.order())
}

/// Returns the elements grouped by rank, lowest first, and the offsets of the groups.
fn group_by_rank(contents: &Contents) -> (Vec<u32>, Vec<u32>) {
    let ranks = (0..).zip(&contents.elements).map(|(each, element)| (element.rank as usize, each));
    let count = ranks.clone().map(|(rank, _)| rank + 1).max().unwrap_or(0);
    crate::counting_sort::counting_sort(ranks, count)
}

/// Returns for each observing operation the first moment in its window when no lower rank is certainly present.
fn free_moments<'a>(
    contents: &Contents,
    free: &mut FreeMoments,
    ranks: impl Iterator<Item = &'a [u32]>,
) -> Result<Vec<u32>, Conflict> {
    let mut moments = vec![0; contents.moments.windows.len()];
    for rank in ranks {
        for &each in rank {
            for (observer, window) in contents.observations(each) {
                let moment = free.next(window.first);
                if moment > window.last {
                    let rank = contents.elements[each as usize].rank;
                    return Err(Conflict::covered(contents, observer, window, |other| other.rank < rank));
                }
                moments[observer as usize] = moment;
            }
        }
        for element in rank.iter().map(|&each| &contents.elements[each as usize]) {
            free.block(element.added.last, element.taken.first);
        }
    }
    Ok(moments)
}

/// Returns each element's deadline: it must be removed before an element of higher rank is observed.
fn deadlines(contents: &Contents) -> Vec<u32> {
    let (ranked, starts) = group_by_rank(contents);
    let (mut earliest_end, mut deadline_of) = (EarliestEnd::of(contents), vec![0; contents.elements.len()]);
    for rank in starts.windows(2).rev().map(|range| &ranked[range[0] as usize..range[1] as usize]) {
        for &each in rank {
            deadline_of[each as usize] = earliest_end.after(contents.elements[each as usize].added.last);
        }
        for (_, window) in rank.iter().flat_map(|&each| contents.observations(each)) {
            earliest_end.add(window.first, window.last);
        }
    }
    deadline_of
}
