//! Operations that belong together, since nobody can have come between them: a value, whoever wrote it, and all who saw it.
//!
//! Zones are those of Gibbons and Korach, "Testing shared memories" (1997). One that lasts (an operation of it ended before
//! another began) has the object to itself in between. Any other fits into a moment that it has to spare.

use super::NEVER;
use crate::parted::parted;

/// The number of most recently invoked zones that `Timetable::fill` considers for a move.
const AT_ONCE: usize = 64;

/// The earliest completion and the latest invocation of a group of operations.
#[derive(Clone, Copy, Debug)]
pub struct Zone {
    pub first_end: u32,
    pub last_beginning: u32,
}

/// The indices of two zones that need the same moment. The first is a forward zone.
pub struct Clash(pub usize, pub usize);

impl Zone {
    /// The zone of no operations.
    pub const EMPTY: Zone = Zone { first_end: NEVER, last_beginning: 0 };

    pub fn add(&mut self, began: u32, ended: u32) {
        self.first_end = self.first_end.min(ended);
        self.last_beginning = self.last_beginning.max(began);
    }

    fn lasts(&self) -> bool {
        self.first_end < self.last_beginning
    }
}

/// Returns the zone indices in an order that respects real time, or two zones that conflict.
///
/// `latest` is the position of the last event.
pub fn ordered(zones: Vec<Zone>, latest: u32) -> Result<Vec<u32>, Clash> {
    Timetable::of(zones, latest).map(|timetable| timetable.order())
}

/// The moment at which each zone takes effect (a forward zone: starts). It is the earliest one, unless moved.
pub struct Timetable {
    zones: Vec<Zone>,
    moments: Vec<u32>,
    /// For each position, the last forward zone that starts at or before it.
    lasting: Vec<u32>,
    was_moved: Vec<bool>,
}

impl Timetable {
    pub fn of(zones: Vec<Zone>, latest: u32) -> Result<Self, Clash> {
        let lasting = lasting(&zones, latest)?;
        let mut this = Self { moments: vec![], lasting, was_moved: vec![false; zones.len()], zones };
        for (number, zone) in this.zones.iter().enumerate() {
            let moment = if zone.lasts() { zone.first_end } else { this.spared(zone.last_beginning) };
            if moment > zone.first_end {
                return Err(Clash(this.lasting[zone.last_beginning as usize] as usize, number));
            }
            this.moments.push(moment);
        }
        Ok(this)
    }

    pub fn order(&self) -> Vec<u32> {
        let by_moment = (0..).zip(&self.moments).map(|(number, &moment)| (moment as usize, number));
        parted(by_moment, self.lasting.len()).0
    }

    /// Tries to move one backward zone into each span, and returns whether any moved. A zone moves at most once.
    pub fn fill(&mut self, spans: &[(u32, u32)]) -> bool {
        let brief = (0..).zip(&self.zones).filter(|(_, zone)| !zone.lasts());
        let by_beginning = brief.map(|(number, zone)| (zone.last_beginning as usize, number));
        let (by_beginning, starts) = parted(by_beginning, self.lasting.len());
        let mut has_moved = false;
        for &(began, ended) in spans {
            let begun = &by_beginning[..starts[ended as usize] as usize];
            let moment = |number: u32| self.spared(self.zones[number as usize].last_beginning.max(began));
            let fits = |&&number: &&u32| {
                !self.was_moved[number as usize] && moment(number) < ended.min(self.zones[number as usize].first_end)
            };
            if let Some(&found) = begun.iter().rev().take(AT_ONCE).find(fits) {
                (self.moments[found as usize], self.was_moved[found as usize]) = (moment(found), true);
                has_moved = true;
            }
        }
        has_moved
    }

    /// Returns the first position from `place` on that is not inside a forward zone.
    fn spared(&self, place: u32) -> u32 {
        match self.lasting[place as usize] {
            NEVER => place,
            around => self.zones[around as usize].last_beginning.max(place),
        }
    }
}

/// Returns for each position the last forward zone that starts at or before it. Fails if two of them overlap.
fn lasting(zones: &[Zone], latest: u32) -> Result<Vec<u32>, Clash> {
    let mut found = vec![NEVER; latest as usize + 1];
    (0..)
        .zip(zones)
        .filter(|(_, zone)| zone.lasts())
        .for_each(|(number, zone)| found[zone.first_end as usize] = number);
    let mut now = NEVER;
    for (place, here) in (0..).zip(&mut found) {
        if *here != NEVER && now != NEVER && zones[now as usize].last_beginning > place {
            return Err(Clash(now as usize, *here as usize));
        }
        now = if *here == NEVER { now } else { *here };
        *here = now;
    }
    Ok(found)
}
