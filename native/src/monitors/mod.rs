//! Linearizability without a search, for objects whose values tell what came after what.
//!
//! Each algorithm decides the operations of one object in nearly linear time, and proves what it says: by an order that
//! can be replayed, or by a few operations that have none.

use std::sync::Arc;

pub mod appends;
pub mod arrangement;
pub mod bag;
pub mod cell;
pub mod chains;
pub mod containers;
pub mod counter;
pub mod events;
pub mod growing_set;
pub mod history;
pub mod lists;
pub mod log;
pub mod namesakes;
pub mod permits;
pub mod priority_queue;
pub mod queue;
pub mod ranks;
pub mod refusals;
pub mod register;
pub mod rewrites;
pub mod stack;
pub mod tickets;
pub mod unique_ids;
pub mod written_once;
pub mod zones;

/// How the operations of one object are decided, and how an order of them is replayed.
pub type Algorithm = (fn(&Operations) -> Decision, fn(&Operations, &[u32]) -> bool);

/// Every algorithm by its name.
pub const ALGORITHMS: &[(&str, Algorithm)] = &[
    ("register", (register::decide, explains::<cell::Cell>)),
    ("appends", (appends::decide, explains::<lists::Showing<appends::Appends>>)),
    ("counter", (counter::decide, explains::<counter::Counter>)),
    ("growing-set", (growing_set::decide, explains::<lists::Showing<growing_set::GrowingSet>>)),
    ("log", (log::decide, explains::<log::Log>)),
    ("permits", (permits::decide, explains::<permits::Taken>)),
    ("texts", (appends::decide, explains::<lists::Showing<appends::Appends>>)),
    ("bag", (bag::decide, explains::<containers::Pool>)),
    ("priority-queue", (priority_queue::decide, explains::<containers::Pool>)),
    ("queue", (queue::decide, explains::<queue::Queue>)),
    ("stack", (stack::decide, explains::<stack::Stack>)),
    ("tickets", (tickets::decide, explains::<tickets::Tickets>)),
    ("unique-ids", (unique_ids::decide, explains::<unique_ids::UniqueIds>)),
];

/// Where a pending operation ends.
pub const NEVER: u32 = u32::MAX;
/// In place of an answer that nobody knows, or of a value that there is not.
pub const UNTOLD: u32 = u32::MAX;
/// The code of null: what is answered where nothing is.
pub const NULL: u32 = 0;

/// The operations of one object, in the order in which they began; one that certainly took no effect is none of them.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    /// What was asked, in the numbers of the algorithm.
    pub deed: Vec<u8>,
    /// What was given to it: values by their codes, which are dense.
    pub first: Vec<u32>,
    pub second: Vec<u32>,
    /// What it answered; UNTOLD while pending.
    pub answer: Vec<u32>,
    /// Their places in real-time order, counted from 1; no two of beginnings and ends are the same.
    pub began: Vec<u32>,
    /// Likewise; NEVER while pending.
    pub ended: Vec<u32>,
    /// What the lists hold that are given or answered by their numbers: values by their codes.
    pub lists: Arc<lists::Lists>,
    /// How much there is room for: permits, elements; 0 where that is not limited.
    pub size: u32,
}

impl Operations {
    pub fn len(&self) -> usize {
        self.deed.len()
    }

    pub fn is_empty(&self) -> bool {
        self.deed.is_empty()
    }

    pub fn is_pending(&self, operation: usize) -> bool {
        self.ended[operation] == NEVER
    }

    /// Whether an operation answered so, as far as anybody knows; None stands for what cannot be answered.
    pub fn may_answer(&self, operation: usize, answer: Option<u32>) -> bool {
        answer.is_some_and(|answer| self.is_pending(operation) || answer == self.answer[operation])
    }

    /// The last place that one has.
    pub fn latest(&self) -> u32 {
        let ends = self.ended.iter().filter(|&&ended| ended != NEVER);
        self.began.last().into_iter().chain(ends).copied().max().unwrap_or(0)
    }

    /// The operations of these numbers alone, in their order.
    pub fn only(&self, numbers: &[u32]) -> Operations {
        fn of<Thing: Copy>(column: &[Thing], numbers: &[u32]) -> Vec<Thing> {
            numbers.iter().map(|&each| column[each as usize]).collect()
        }
        Operations {
            deed: of(&self.deed, numbers),
            first: of(&self.first, numbers),
            second: of(&self.second, numbers),
            answer: of(&self.answer, numbers),
            began: of(&self.began, numbers),
            ended: of(&self.ended, numbers),
            lists: self.lists.clone(),
            size: self.size,
        }
    }
}

/// What an algorithm finds, as numbers of operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// An order that explains every answer; pending operations that took no effect are not in it.
    Order(Vec<u32>),
    /// A part whose answers no order explains, whatever the others answered and even if they did nothing; ascending. Of a
    /// container it is about some elements: then the others are those on the same ones, and those that never completed.
    Core(Vec<u32>),
    /// The algorithm does not apply: values repeat, or nobody can say what a pending operation did.
    Open,
}

impl Decision {
    /// These operations, which may be named in any order, and more than once.
    pub fn core(mut operations: Vec<u32>) -> Decision {
        operations.sort_unstable();
        operations.dedup();
        Decision::Core(operations)
    }
}

/// What an object does, one call after the other: by this every order is proven.
pub trait Object: Default {
    /// The answer; None where the call is not possible, or has to wait.
    fn answer(&mut self, deed: u8, first: u32, second: u32) -> Option<u32>;

    /// Does an operation, and says whether that is what it answered. Who answers with lists compares them here.
    fn does(&mut self, operations: &Operations, each: usize) -> bool {
        let answer = self.answer(operations.deed[each], operations.first[each], operations.second[each]);
        operations.may_answer(each, answer)
    }
}

/// Whether this order has every completed operation once, keeps to real time, and explains every answer. O(operations).
pub fn explains<O: Object>(operations: &Operations, order: &[u32]) -> bool {
    let mut left: Vec<bool> = vec![true; operations.len()];
    let (mut object, mut latest) = (O::default(), 0);
    order.iter().all(|&each| {
        let each = each as usize;
        let in_time = operations.ended[each] > latest;
        latest = latest.max(operations.began[each]);
        std::mem::take(&mut left[each]) && in_time && object.does(operations, each)
    }) && (0..operations.len()).all(|each| !left[each] || operations.is_pending(each))
}
