//! Differential tests of the linearizability monitors and the search against brute force.
//!
//!     cargo run --release --manifest-path native/difftest/Cargo.toml -- [HISTORIES] [PROPERTY...]
//!
//! Generates HISTORIES small histories (default: a million) for each object, such as `queue`, and for the `search`. The
//! other properties of each object, such as `queue/long`, get fewer. Prints a line for each property, or its first
//! counterexample. Exits with 1 if there is a counterexample or a monitor leaves too many histories undecided, and with
//! 2 if a property does not exist.

mod definition;
mod dice;
mod histories;
mod laws;
#[path = "../../src/linearizability/mod.rs"]
#[allow(dead_code, unused_imports)]
mod linearizability;
#[path = "../../src/monitors/mod.rs"]
#[allow(dead_code)]
mod monitors;
#[cfg(feature = "mutants")]
mod mutants;
mod object;
mod objects;
#[path = "../../src/parted.rs"]
mod parted;

use std::process::ExitCode;

use laws::Law;
use monitors::history::Verdict;

#[cfg(feature = "mutants")]
use mutants::main;

#[cfg(not(feature = "mutants"))]
fn main() -> ExitCode {
    let mut asked: Vec<String> = std::env::args().skip(1).collect();
    let count = asked.first().and_then(|first| first.parse().ok());
    if count.is_some() {
        asked.remove(0);
    }
    let mut laws: Vec<Law> = objects::direct_laws().into_iter().chain(objects::search_laws()).collect();
    if let Some(unknown) = asked.iter().find(|name| !laws.iter().any(|law| law.is_called(name))) {
        eprintln!("Unknown property '{unknown}'; run with 0 histories to list the names.");
        return ExitCode::from(2);
    }
    laws.retain(|law| asked.is_empty() || asked.iter().any(|name| law.is_called(name)));
    let count = |law: &Law| law.cases(count.unwrap_or(1_000_000));
    let held: Vec<u64> = laws.iter().filter(|law| holds(law, count(law))).map(count).collect();
    println!("{} of {} properties hold on {} histories", held.len(), laws.len(), held.iter().sum::<u64>());
    ExitCode::from(u8::from(held.len() < laws.len()))
}

/// Tests a property on `count` histories, prints the outcome, and returns whether it holds.
fn holds(law: &Law, count: u64) -> bool {
    let (name, mut upheld, mut refuted, mut open) = (&law.name, 0u64, 0u64, 0u64);
    for seed in 0..count {
        let case = law.case(seed);
        let verdicts = case.verdicts();
        if let Some(fault) = case.fault(&verdicts) {
            println!("{name}: {fault} (seed {seed})\n{verdicts:?}\n{}", case.shown());
            return false;
        }
        *match verdicts.iter().find(|verdict| !matches!(verdict, Verdict::Order(_))) {
            None => &mut upheld,
            Some(Verdict::Open) => &mut open,
            Some(_) => &mut refuted,
        } += 1;
    }
    println!("{name}: {count} histories agree: {upheld} upheld, {refuted} refuted, {open} undecided");
    let is_rarely_open = open * 100 <= count.max(1000) * law.open_max; // small samples are too noisy
    if !is_rarely_open {
        println!("{name}: more than {} % were undecided", law.open_max);
    }
    is_rarely_open
}
