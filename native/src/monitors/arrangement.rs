//! A register's operations, grouped into chains that are contiguous in every linearization.

use std::ops::Range;

use super::zones::ZoneSchedule;

/// Chains of operations, and the time at which each chain has exclusive use of the register.
pub struct Arrangement {
    pub members: Vec<u32>,
    /// The range of each chain in `members`.
    pub chains: Vec<Range<u32>>,
    pub schedule: ZoneSchedule,
}

impl Arrangement {
    pub fn order(&self) -> Vec<u32> {
        let chains = self.schedule.order().into_iter().map(|number| self.chains[number as usize].clone());
        chains.flat_map(|chain| &self.members[chain.start as usize..chain.end as usize]).copied().collect()
    }
}
