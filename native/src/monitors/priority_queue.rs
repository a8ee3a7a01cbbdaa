//! A priority queue: the element of the lowest rank comes out first, and any of several such.
//!
//! So one can only be seen where none of a lower rank is certainly there. The order begins with those of the highest rank: what
//! they leave free lies between the moments at which they were seen.

use super::containers::{self, vain_moments, Clash, Contents, Free, Kind, Nested, Soonest};
use super::{Decision, Operations};

const PRIORITY_QUEUE: Kind = Kind { order, due, because: containers::of_one };

pub fn decide(operations: &Operations) -> Decision {
    containers::decide(&PRIORITY_QUEUE, operations)
}

fn order(contents: &Contents) -> Result<Vec<u32>, Clash> {
    let (by_rank, starts) = by_rank(contents);
    let ranks = || starts.windows(2).map(|range| &by_rank[range[0] as usize..range[1] as usize]);
    let mut free = Free::new(contents.moments.never());
    let moments = free_moments(contents, &mut free, ranks())?;
    let mut nested = Nested::new(contents, vain_moments(contents, &mut free)?);
    let (mut row, mut marks) = (vec![], vec![]);
    for rank in ranks().rev() {
        for &each in rank {
            let element = &contents.elements[each as usize];
            row.push((element.added.first, element.adder));
            row.extend(contents.shows(each).map(|(show, _)| (moments[show as usize], show)));
            nested.place(element, &mut row);
            marks.extend(row.drain(..).skip(1).map(|(moment, _)| moment));
        }
        marks.drain(..).for_each(|moment| nested.mark(moment));
    }
    Ok(nested.order())
}

/// Returns the elements grouped by rank, lowest first, and the offsets of the groups.
fn by_rank(contents: &Contents) -> (Vec<u32>, Vec<u32>) {
    let ranks = (0..).zip(&contents.elements).map(|(each, element)| (element.rank as usize, each));
    let count = ranks.clone().map(|(rank, _)| rank + 1).max().unwrap_or(0);
    crate::parted::parted(ranks, count)
}

/// Returns for each observing operation the first moment in its window when no lower rank is certainly present.
fn free_moments<'a>(
    contents: &Contents,
    free: &mut Free,
    ranks: impl Iterator<Item = &'a [u32]>,
) -> Result<Vec<u32>, Clash> {
    let mut moments = vec![0; contents.moments.windows.len()];
    for rank in ranks {
        for &each in rank {
            for (show, window) in contents.shows(each) {
                let moment = free.next(window.first);
                if moment > window.last {
                    let rank = contents.elements[each as usize].rank;
                    return Err(Clash::covered(contents, show, window, |other| other.rank < rank));
                }
                moments[show as usize] = moment;
            }
        }
        for element in rank.iter().map(|&each| &contents.elements[each as usize]) {
            free.close(element.added.last, element.taken.first);
        }
    }
    Ok(moments)
}

/// Returns each element's deadline: it must be removed before an element of higher rank is observed.
fn due(contents: &Contents) -> Vec<u32> {
    let (by_rank, starts) = by_rank(contents);
    let (mut soonest, mut due) = (Soonest::of(contents), vec![0; contents.elements.len()]);
    for rank in starts.windows(2).rev().map(|range| &by_rank[range[0] as usize..range[1] as usize]) {
        for &each in rank {
            due[each as usize] = soonest.after(contents.elements[each as usize].added.last);
        }
        for (_, window) in rank.iter().flat_map(|&each| contents.shows(each)) {
            soonest.note(window.first, window.last);
        }
    }
    due
}
