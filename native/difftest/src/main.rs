//! Every algorithm that decides linearizability, against brute force.
//!
//!     cargo run --release --manifest-path native/difftest/Cargo.toml -- [HISTORIES] [LAW...]
//!
//! Draws so many small histories (a million) of each object, such as `queue`, and for the `search`; and fewer for the other
//! laws of each object, such as `queue/long`. Prints a line for each law, or the first history that breaks it. Exit status: 1
//! where there is one, or where an algorithm leaves more open than its object allows; 2 where there is no such law.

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
        eprintln!("There is no law {unknown}; ask for 0 histories to see all names.");
        return ExitCode::from(2);
    }
    laws.retain(|law| asked.is_empty() || asked.iter().any(|name| law.is_called(name)));
    let count = |law: &Law| law.cases(count.unwrap_or(1_000_000));
    let held: Vec<u64> = laws.iter().filter(|law| holds(law, count(law))).map(count).collect();
    println!("{} of {} laws hold, on {} histories", held.len(), laws.len(), held.iter().sum::<u64>());
    ExitCode::from(u8::from(held.len() < laws.len()))
}

/// Whether a law holds on so many histories; prints what was seen.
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
    println!("{name}: {count} histories agree: {upheld} upheld, {refuted} refuted, {open} left open");
    let is_rarely_open = open * 100 <= count.max(1000) * law.open_max; // a share of fewer says little
    if !is_rarely_open {
        println!("{name}: more than {} % were left open", law.open_max);
    }
    is_rarely_open
}
