//! An order for a cache that evicts.

mod beam;
mod guess;
mod moment;
mod risks;
mod upcoming;

pub use beam::sweep;

/// No operation; and where a pending one ends.
const NEVER: u32 = u32::MAX;

const PUT: u32 = 0;
const HIT: u32 = 1;
const MISS: u32 = 2;
const LOST_PUT: u32 = 3;
const LOST_GET: u32 = 4;

/// An operation of the timetable.
pub struct CacheCall {
    role: u32,
    key: u32,
    source: u32,
    began: u32,
    whole: u32,
    due: u32,
}

impl From<[u32; 6]> for CacheCall {
    fn from([role, key, source, began, whole, due]: [u32; 6]) -> Self {
        Self { role, key, source, began, whole, due }
    }
}
