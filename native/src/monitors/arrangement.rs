//! Operations of a cell in chains: nothing comes between those of one chain.

use std::ops::Range;

use super::zones::Timetable;

/// Operations in chains, and when each chain has the cell to itself.
pub struct Arrangement {
    pub members: Vec<u32>,
    /// Where those of each chain are.
    pub chains: Vec<Range<u32>>,
    pub timetable: Timetable,
}

impl Arrangement {
    pub fn order(&self) -> Vec<u32> {
        let chains = self.timetable.order().into_iter().map(|number| self.chains[number as usize].clone());
        chains.flat_map(|chain| &self.members[chain.start as usize..chain.end as usize]).copied().collect()
    }
}
