//! Linearizability monitors: specialized algorithms for objects whose results reveal the order of operations.
//!
//! Each monitor decides the operations on one object in nearly linear time, without a search. It returns a
//! linearization that can be replayed, or a small set of operations (a core) that has none. The modules mirror the
//! Python reference implementation in `checkers/linearizability/monitors/`.

use std::sync::Arc;

pub mod appends;
pub mod arrangement;
pub mod bag;
pub mod chains;
pub mod containers;
pub mod counter;
pub mod duplicate_appends;
pub mod duplicate_writes;
pub mod events;
pub mod failed_cas;
pub mod growing_set;
pub mod history;
pub mod lists;
pub mod log;
pub mod permits;
pub mod priority_queue;
pub mod queue;
pub mod ranks;
pub mod register;
pub mod register_ops;
pub mod stack;
pub mod tickets;
pub mod unique_ids;
pub mod unique_writes;
pub mod zones;

/// A monitor, and the function that validates its linearizations by replay.
pub type Algorithm = (fn(&Operations) -> Decision, fn(&Operations, &[u32]) -> bool);

/// All monitors by name.
pub const ALGORITHMS: &[(&str, Algorithm)] = &[
    ("register", (register::decide, is_valid_order::<register_ops::Register>)),
    ("appends", (appends::decide, is_valid_order::<lists::CollectionObject<appends::Appends>>)),
    ("counter", (counter::decide, is_valid_order::<counter::Counter>)),
    ("growing-set", (growing_set::decide, is_valid_order::<lists::CollectionObject<growing_set::GrowingSet>>)),
    ("log", (log::decide, is_valid_order::<log::Log>)),
    ("permits", (permits::decide, is_valid_order::<permits::Taken>)),
    ("texts", (appends::decide, is_valid_order::<lists::CollectionObject<appends::Appends>>)),
    ("bag", (bag::decide, is_valid_order::<containers::Pool>)),
    ("priority-queue", (priority_queue::decide, is_valid_order::<containers::Pool>)),
    ("queue", (queue::decide, is_valid_order::<queue::Queue>)),
    ("stack", (stack::decide, is_valid_order::<stack::Stack>)),
    ("tickets", (tickets::decide, is_valid_order::<tickets::Tickets>)),
    ("unique-ids", (unique_ids::decide, is_valid_order::<unique_ids::UniqueIds>)),
];

/// The completion position of a pending operation. Also marks a missing index.
pub const NEVER: u32 = u32::MAX;
/// The result of a pending operation. Also marks a missing value.
pub const UNKNOWN: u32 = u32::MAX;
/// The code of null.
pub const NULL: u32 = 0;

/// The operations on one object, as columns in invocation order. Failed operations are excluded.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    /// The kind of each operation, as a constant of the monitor.
    pub kind: Vec<u8>,
    /// The encoded arguments. Value codes are dense.
    pub first: Vec<u32>,
    pub second: Vec<u32>,
    /// The encoded result, or UNKNOWN if pending.
    pub result: Vec<u32>,
    /// The position of each invocation in real-time order, from 1. Invocations and completions never share one.
    pub began: Vec<u32>,
    /// The position of each completion, or NEVER if pending.
    pub ended: Vec<u32>,
    /// The value codes of each list that an argument or result refers to by index.
    pub lists: Arc<lists::Lists>,
    /// The object's capacity in permits or elements, or 0 if it is unbounded.
    pub size: u32,
}

impl Operations {
    pub fn len(&self) -> usize {
        self.kind.len()
    }

    pub fn is_empty(&self) -> bool {
        self.kind.is_empty()
    }

    pub fn is_pending(&self, operation: usize) -> bool {
        self.ended[operation] == NEVER
    }

    /// Returns whether `result` matches the recorded one. A pending operation matches any, and None matches nothing.
    pub fn result_matches(&self, operation: usize, result: Option<u32>) -> bool {
        result.is_some_and(|result| self.is_pending(operation) || result == self.result[operation])
    }

    /// Returns the position of the last event.
    pub fn latest(&self) -> u32 {
        let ends = self.ended.iter().filter(|&&ended| ended != NEVER);
        self.began.last().into_iter().chain(ends).copied().max().unwrap_or(0)
    }

    /// Returns the operations with these indices.
    pub fn only(&self, numbers: &[u32]) -> Operations {
        fn of<Item: Copy>(column: &[Item], numbers: &[u32]) -> Vec<Item> {
            numbers.iter().map(|&each| column[each as usize]).collect()
        }
        Operations {
            kind: of(&self.kind, numbers),
            first: of(&self.first, numbers),
            second: of(&self.second, numbers),
            result: of(&self.result, numbers),
            began: of(&self.began, numbers),
            ended: of(&self.ended, numbers),
            lists: self.lists.clone(),
            size: self.size,
        }
    }
}

/// The result of a monitor, with operations as indices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// A linearization. Pending operations that took no effect are omitted.
    Order(Vec<u32>),
    /// Ascending operations whose results have no linearization, whatever the other operations did. For a container,
    /// the other operations are limited to those on the same elements and the pending ones.
    Core(Vec<u32>),
    /// The monitor does not apply: values repeat, or the effect of a pending operation is ambiguous.
    Undecided,
}

impl Decision {
    /// Returns a core of these operations, sorted and deduplicated.
    pub fn core(mut operations: Vec<u32>) -> Decision {
        operations.sort_unstable();
        operations.dedup();
        Decision::Core(operations)
    }
}

/// A sequential model, used to validate every linearization.
pub trait Object: Default {
    /// Applies a call and returns its result, or None if it is impossible or would block.
    fn apply(&mut self, kind: u8, first: u32, second: u32) -> Option<u32>;

    /// Applies an operation and returns whether its recorded result matches. Models that return lists override this.
    fn replay(&mut self, operations: &Operations, each: usize) -> bool {
        let result = self.apply(operations.kind[each], operations.first[each], operations.second[each]);
        operations.result_matches(each, result)
    }
}

/// Returns whether `order` contains each completed operation once, respects real time and matches all results.
/// O(operations).
pub fn is_valid_order<O: Object>(operations: &Operations, order: &[u32]) -> bool {
    let mut unplaced: Vec<bool> = vec![true; operations.len()];
    let (mut object, mut latest) = (O::default(), 0);
    order.iter().all(|&each| {
        let each = each as usize;
        let in_time = operations.ended[each] > latest;
        latest = latest.max(operations.began[each]);
        std::mem::take(&mut unplaced[each]) && in_time && object.replay(operations, each)
    }) && (0..operations.len()).all(|each| !unplaced[each] || operations.is_pending(each))
}
