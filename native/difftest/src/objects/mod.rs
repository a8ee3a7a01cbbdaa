//! The reference objects, each paired with its monitor.

mod appends;
mod automaton;
mod containers;
mod counter;
mod crowd;
mod growing_set;
mod lists;
mod log;
mod permits;
mod register;
mod tickets;
mod unique_ids;

use crate::properties::{monitor, never_refuted, search_property, Property};
use appends::Appends;
use automaton::{Automaton, STATES};
use containers::Container;
use permits::Permits;
use register::{Register, CHAINS, READ_WRITE};

pub fn monitor_properties() -> Vec<Property> {
    let appends = |elements, puts| Appends { elements, puts, codes: Default::default() };
    let properties = [
        monitor("appends", "appends", appends(10, 20)),
        monitor("appends-again", "texts", appends(5, 20)),
        monitor("appends-alone-again", "appends", appends(4, 0)),
        monitor("bag", "bag", Container::Bag),
        monitor("counter", "counter", counter::Counter),
        monitor("growing-set", "growing-set", growing_set::GrowingSet::default()),
        monitor("log", "log", log::Log { entries: 10 }),
        monitor("log-again", "log", log::Log { entries: 3 }),
        monitor("one-key-set", "permits", Permits { permits: 1, rejects: true }),
        monitor("permits", "permits", Permits { permits: 2, rejects: false }),
        monitor("permits-refused", "permits", Permits { permits: 2, rejects: true }),
        monitor("priority-queue", "priority-queue", Container::PriorityQueue),
        monitor("queue", "queue", Container::Queue),
        monitor("stack", "stack", Container::Stack),
        monitor("register", "register", Register { values: 10, kinds: READ_WRITE }),
        monitor("register-again", "register", Register { values: 4, kinds: READ_WRITE }),
        vec![never_refuted("register-again/crowd", "register", Register { values: 3, kinds: CHAINS }, crowd::crowd)],
        monitor("register-chains", "register", Register { values: 10, kinds: CHAINS }),
        monitor("register-chains-again", "register", Register { values: 4, kinds: CHAINS }),
        monitor("tickets", "tickets", tickets::Tickets),
        monitor("unique-ids", "unique-ids", unique_ids::UniqueIds),
    ];
    properties.into_iter().flatten().collect()
}

pub fn search_properties() -> Vec<Property> {
    vec![
        search_property("automata", STATES, Automaton::generate),
        search_property("three-values", 3, |_| Register { values: 2, kinds: CHAINS }),
    ]
}
