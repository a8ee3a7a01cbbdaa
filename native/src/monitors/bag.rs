//! A bag, or pool: whatever is in it may come out next.
//!
//! So elements know nothing of each other, but for those who find the bag empty.

use super::containers::{self, Clash, Contents, Kind, Soonest, Vain};
use super::{Decision, Operations};

const BAG: Kind = Kind { order, due, because: containers::of_one };

pub fn decide(operations: &Operations) -> Decision {
    containers::decide(&BAG, operations)
}

fn order(contents: &Contents) -> Result<Vec<u32>, Clash> {
    let vain = Vain::of(contents)?;
    let (mut adds, mut shows) = (vec![], vec![]);
    for (each, element) in (0..).zip(&contents.elements) {
        let part = vain.part(element.taken.first);
        adds.push((vain.step(part, element.added.first), element.adder));
        shows.extend(contents.shows(each).map(|(show, window)| (vain.step(part, window.first), show)));
    }
    Ok(vain.row(&adds, &shows))
}

fn due(contents: &Contents) -> Vec<u32> {
    let soonest = Soonest::of(contents);
    contents.elements.iter().map(|element| soonest.after(element.added.last)).collect()
}
