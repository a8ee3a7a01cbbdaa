//! The zone algorithm for checking the linearizability of a register.
//!
//! Source: Gibbons and Korach, "Testing Shared Memories" (1997).
//!
//! Each write is grouped with the reads that returned its value. The group's zone is the interval between its earliest
//! completion and its latest invocation. It is a forward zone if that completion comes first, and a backward zone
//! otherwise. A forward zone has exclusive use of the register for its whole interval, and a backward zone needs only
//! one moment. The history is linearizable if and only if no two forward zones overlap and no forward zone contains a
//! backward zone.
//!
//! Precondition: each read is matched to exactly one write, and each zone has a completed operation.
//!
//! Cost: O(zones + events).

use super::NEVER;
use crate::counting_sort::counting_sort;

/// The number of most recently invoked zones that `ZoneSchedule::fill` considers for a move.
const MOVE_CANDIDATES_MAX: usize = 64;

/// The earliest completion and the latest invocation of a group of operations.
#[derive(Clone, Copy, Debug)]
pub struct Zone {
    pub first_end: u32,
    pub last_beginning: u32,
}

/// The indices of two zones that need the same moment. The first is a forward zone.
pub struct ZoneConflict(pub usize, pub usize);

impl Zone {
    /// The zone of no operations.
    pub const EMPTY: Zone = Zone { first_end: NEVER, last_beginning: 0 };

    pub fn add(&mut self, began: u32, ended: u32) {
        self.first_end = self.first_end.min(ended);
        self.last_beginning = self.last_beginning.max(began);
    }

    fn is_forward(&self) -> bool {
        self.first_end < self.last_beginning
    }
}

/// Returns the zone indices in an order that respects real time, or two zones that conflict.
///
/// `latest` is the position of the last event.
pub fn order_zones(zones: Vec<Zone>, latest: u32) -> Result<Vec<u32>, ZoneConflict> {
    ZoneSchedule::of(zones, latest).map(|schedule| schedule.order())
}

/// The moment at which each zone takes effect, or for a forward zone the moment at which it starts. It is the earliest
/// possible moment, unless `fill` has moved the zone.
pub struct ZoneSchedule {
    zones: Vec<Zone>,
    moments: Vec<u32>,
    /// For each position, the last forward zone that starts at or before it.
    forward: Vec<u32>,
    was_moved: Vec<bool>,
}

impl ZoneSchedule {
    pub fn of(zones: Vec<Zone>, latest: u32) -> Result<Self, ZoneConflict> {
        let forward = forward(&zones, latest)?;
        let mut this = Self { moments: vec![], forward, was_moved: vec![false; zones.len()], zones };
        for (number, zone) in this.zones.iter().enumerate() {
            let moment = if zone.is_forward() { zone.first_end } else { this.next_free(zone.last_beginning) };
            if moment > zone.first_end {
                return Err(ZoneConflict(this.forward[zone.last_beginning as usize] as usize, number));
            }
            this.moments.push(moment);
        }
        Ok(this)
    }

    pub fn order(&self) -> Vec<u32> {
        let by_moment = (0..).zip(&self.moments).map(|(number, &moment)| (moment as usize, number));
        counting_sort(by_moment, self.forward.len()).0
    }

    /// Tries to move one backward zone into each span, and returns whether any moved. A zone moves at most once.
    pub fn fill(&mut self, spans: &[(u32, u32)]) -> bool {
        let backward = (0..).zip(&self.zones).filter(|(_, zone)| !zone.is_forward());
        let by_beginning = backward.map(|(number, zone)| (zone.last_beginning as usize, number));
        let (by_beginning, starts) = counting_sort(by_beginning, self.forward.len());
        let mut has_moved = false;
        for &(began, ended) in spans {
            let invoked = &by_beginning[..starts[ended as usize] as usize];
            let moment = |number: u32| self.next_free(self.zones[number as usize].last_beginning.max(began));
            let fits = |&&number: &&u32| {
                !self.was_moved[number as usize] && moment(number) < ended.min(self.zones[number as usize].first_end)
            };
            if let Some(&chosen) = invoked.iter().rev().take(MOVE_CANDIDATES_MAX).find(fits) {
                (self.moments[chosen as usize], self.was_moved[chosen as usize]) = (moment(chosen), true);
                has_moved = true;
            }
        }
        has_moved
    }

    /// Returns the first position from `position` on that is not inside a forward zone.
    fn next_free(&self, position: u32) -> u32 {
        match self.forward[position as usize] {
            NEVER => position,
            enclosing => self.zones[enclosing as usize].last_beginning.max(position),
        }
    }
}

/// Returns for each position the last forward zone that starts at or before it. Fails if two of them overlap.
fn forward(zones: &[Zone], latest: u32) -> Result<Vec<u32>, ZoneConflict> {
    let mut chosen = vec![NEVER; latest as usize + 1];
    (0..)
        .zip(zones)
        .filter(|(_, zone)| zone.is_forward())
        .for_each(|(number, zone)| chosen[zone.first_end as usize] = number);
    let mut current = NEVER;
    for (position, here) in (0..).zip(&mut chosen) {
        if *here != NEVER && current != NEVER && zones[current as usize].last_beginning > position {
            return Err(ZoneConflict(current as usize, *here as usize));
        }
        current = if *here == NEVER { current } else { *here };
        *here = current;
    }
    Ok(chosen)
}
