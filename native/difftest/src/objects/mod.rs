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

use crate::laws::{direct, honest, searched, Law};
use appends::Appends;
use automaton::{Automaton, STATES};
use containers::Container;
use permits::Permits;
use register::{Register, CELL, CHAINS};

pub fn direct_laws() -> Vec<Law> {
    let appends = |elements, puts| Appends { elements, puts, codes: Default::default() };
    let laws = [
        direct("appends", "appends", appends(10, 20)),
        direct("appends-again", "texts", appends(5, 20)),
        direct("appends-alone-again", "appends", appends(4, 0)),
        direct("bag", "bag", Container::Bag),
        direct("counter", "counter", counter::Counter),
        direct("growing-set", "growing-set", growing_set::GrowingSet::default()),
        direct("log", "log", log::Log { entries: 10 }),
        direct("log-again", "log", log::Log { entries: 3 }),
        direct("one-key-set", "permits", Permits { permits: 1, refuses: true }),
        direct("permits", "permits", Permits { permits: 2, refuses: false }),
        direct("permits-refused", "permits", Permits { permits: 2, refuses: true }),
        direct("priority-queue", "priority-queue", Container::PriorityQueue),
        direct("queue", "queue", Container::Queue),
        direct("stack", "stack", Container::Stack),
        direct("register", "register", Register { values: 10, deeds: CELL }),
        direct("register-again", "register", Register { values: 4, deeds: CELL }),
        vec![honest("register-again/crowd", "register", Register { values: 3, deeds: CHAINS }, crowd::crowd)],
        direct("register-chains", "register", Register { values: 10, deeds: CHAINS }),
        direct("register-chains-again", "register", Register { values: 4, deeds: CHAINS }),
        direct("tickets", "tickets", tickets::Tickets),
        direct("unique-ids", "unique-ids", unique_ids::UniqueIds),
    ];
    laws.into_iter().flatten().collect()
}

pub fn search_laws() -> Vec<Law> {
    vec![
        searched("automata", STATES, Automaton::drawn),
        searched("three-values", 3, |_| Register { values: 2, deeds: CHAINS }),
    ]
}
