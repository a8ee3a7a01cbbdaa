//! Differential tests of the linearizability monitors and the search against brute force.
//!
//!     cargo run --release --manifest-path native/difftest/Cargo.toml -- [--seed N] [HISTORIES] [PROPERTY...]
//!
//! Generates HISTORIES small histories (default: a million) for each object, such as `queue`, and for the `search`. The
//! other properties of each object, such as `queue/long`, get fewer. Prints a line for each property, or its first
//! counterexample. Exits with 1 if there is a counterexample or a monitor leaves too many histories undecided, and with
//! 2 if a property does not exist. The histories have the seeds from N on (default: 0).

#[path = "../../src/counting_sort.rs"]
mod counting_sort;
mod definition;
mod histories;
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
mod properties;
mod rng;

use std::process::ExitCode;

use monitors::history::Verdict;
use properties::Property;

#[cfg(feature = "mutants")]
use mutants::main;

#[cfg(not(feature = "mutants"))]
fn main() -> ExitCode {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let mut first_seed = 0;
    if arguments.first().is_some_and(|first| first == "--seed") {
        let Some(seed) = arguments.get(1).and_then(|text| text.parse().ok()) else {
            eprintln!("--seed needs a non-negative integer.");
            return ExitCode::from(2);
        };
        first_seed = seed;
        arguments.drain(..2);
    }
    let count = arguments.first().and_then(|first| first.parse().ok());
    if count.is_some() {
        arguments.remove(0);
    }
    let mut properties: Vec<Property> =
        objects::monitor_properties().into_iter().chain(objects::search_properties()).collect();
    if let Some(unknown) = arguments.iter().find(|name| !properties.iter().any(|property| property.matches(name))) {
        eprintln!("Unknown property '{unknown}'; run with 0 histories to list the names.");
        return ExitCode::from(2);
    }
    properties.retain(|property| arguments.is_empty() || arguments.iter().any(|name| property.matches(name)));
    let count = |property: &Property| property.cases(count.unwrap_or(1_000_000));
    let held: Vec<u64> =
        properties.iter().filter(|property| holds(property, first_seed, count(property))).map(count).collect();
    println!("{} of {} properties hold on {} histories", held.len(), properties.len(), held.iter().sum::<u64>());
    ExitCode::from(u8::from(held.len() < properties.len()))
}

/// Tests a property on `count` histories, prints the outcome, and returns whether it holds.
fn holds(property: &Property, first_seed: u64, count: u64) -> bool {
    let (name, mut upheld, mut refuted, mut undecided) = (&property.name, 0u64, 0u64, 0u64);
    for seed in (0..count).map(|number| first_seed.wrapping_add(number)) {
        let case = property.case(seed);
        let verdicts = case.verdicts();
        if let Some(error) = case.find_error(&verdicts) {
            println!("{name}: {error} (seed {seed})\n{verdicts:?}\n{}", case.describe());
            return false;
        }
        *match verdicts.iter().find(|verdict| !matches!(verdict, Verdict::Order(_))) {
            None => &mut upheld,
            Some(Verdict::Undecided) => &mut undecided,
            Some(_) => &mut refuted,
        } += 1;
    }
    println!("{name}: {count} histories agree: {upheld} upheld, {refuted} refuted, {undecided} undecided");
    // Samples below 1000 are too noisy for a percentage.
    let is_mostly_decided = undecided * 100 <= count.max(1000) * property.undecided_percent_max;
    if !is_mostly_decided {
        println!("{name}: more than {} % were undecided", property.undecided_percent_max);
    }
    is_mostly_decided
}
