//! Beam search for an LRU cache with evictions.
//!
//! Most operations need no explicit position. A hit can go next to any use of its value while it is open. A miss can go
//! wherever its key is absent. A put, with all its hits, can go directly before another put of its key. So the search
//! chooses only a few operations as *moves*, and only when something is due. A candidate is the content of the cache
//! after those moves. The caller places the remaining operations (`checkers/linearizability/beam/schedule.py`).

mod beam;
mod candidate;
mod cursor;
mod scoring;
mod upcoming;

pub use beam::search;

/// Stands for "no operation", and for the completion time of a pending operation.
const NEVER: u32 = u32::MAX;

const PUT: u32 = 0;
const HIT: u32 = 1;
const MISS: u32 = 2;
/// A pending put whose value no get returned, and a pending get. Each may be applied once, at any later time.
const PENDING_PUT: u32 = 3;
const PENDING_GET: u32 = 4;

/// One operation of the schedule, which is in invocation order.
pub struct CacheCall {
    role: u32,
    /// The number of the key, from 0.
    key: u32,
    /// For a hit, the put whose value it returned. Otherwise NEVER.
    source: u32,
    began: u32,
    /// The time by which the operation and, for a put, all its hits have been invoked.
    last_invoked: u32,
    /// The completion time. For a put, the earliest completion among itself and its hits.
    deadline: u32,
}

impl From<[u32; 6]> for CacheCall {
    fn from([role, key, source, began, last_invoked, deadline]: [u32; 6]) -> Self {
        Self { role, key, source, began, last_invoked, deadline }
    }
}
