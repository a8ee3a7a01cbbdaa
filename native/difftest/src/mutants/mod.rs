//! The entry point for mutation testing. `benchmarks/mutants.py` builds it with all mutants compiled in.
//!
//!     upheld-difftest survey FOLDER MUTANTS HISTORIES
//!     upheld-difftest try FOLDER MUTANT
//!
//! The survey runs the original code once, and records for each mutant the histories on which its expression would have
//! a different value. A mutant is tried only on these, and brute force runs only if its verdict differs from the
//! original's.

pub mod switches;

use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;

use crate::monitors::history::Verdict;
use crate::properties::Property;
use switches::{ENABLED, ORIGINAL, REACHED};

/// For each property, a mutant is tried on at most one in `SAMPLE_DIVISOR` of the requested histories.
const SAMPLE_DIVISOR: u64 = 4;
/// The number of correct but different verdicts after which the search for a wrong one stops.
const DIFFERENCES_MAX: usize = 2000;
/// The CPU time for one history after which a mutant counts as hanging.
const CPU_TIME_MAX_MICROSECONDS: libc::suseconds_t = 200_000;
/// The memory limit of a mutant.
const BYTES_MAX: libc::rlim_t = 1 << 27;

pub fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let number = |at: usize| arguments[at].parse::<usize>().expect("the argument is a number");
    let (properties, folder) = (crate::objects::monitor_properties(), Path::new(&arguments[2]));
    match arguments[1].as_str() {
        "survey" => survey(&properties, folder, number(3), number(4) as u64),
        _ => println!("{}", outcome(&properties, folder, number(3))),
    }
}

/// Writes one file per mutant, with a number for each history that encodes its seed and property.
fn survey(properties: &[Property], folder: &Path, mutants: usize, histories: u64) {
    let mut cases_by_mutant = vec![vec![]; mutants];
    for (number, property) in (0..).zip(properties) {
        let mut wanted: Vec<_> = (0..mutants).map(|mutant| (mutant, histories.div_ceil(SAMPLE_DIVISOR))).collect();
        for seed in 0..property.cases(histories) {
            property.case(seed).verdicts();
            for (mutant, remaining) in
                wanted.iter_mut().filter(|(mutant, remaining)| REACHED[*mutant].load(Relaxed) && *remaining > 0)
            {
                REACHED[*mutant].store(false, Relaxed);
                cases_by_mutant[*mutant]
                    .push(u32::try_from(seed * properties.len() as u64 + number).expect("fits into 32 bits"));
                *remaining -= 1;
            }
        }
        REACHED.iter().for_each(|reached| reached.store(false, Relaxed));
    }
    for (mutant, mut cases) in cases_by_mutant.into_iter().enumerate() {
        cases.sort_unstable(); // interleaves the properties
        let bytes: Vec<u8> = cases.into_iter().flat_map(u32::to_le_bytes).collect();
        fs::write(folder.join(mutant.to_string()), bytes).expect("the folder is writable");
    }
}

/// Returns a mutant's outcome and the history that shows it. A panic or an exceeded limit ends the process.
fn outcome(properties: &[Property], folder: &Path, mutant: usize) -> String {
    limit_memory();
    let bytes = fs::read(folder.join(mutant.to_string())).expect("the survey has run");
    let cases = bytes.chunks(4).map(|case| u32::from_le_bytes(case.try_into().expect("four bytes")) as usize);
    let (mut undecided, mut evidence) = (vec![], vec![]);
    for (property, seed) in cases.map(|case| (&properties[case % properties.len()], case / properties.len())) {
        let case = property.case(seed as u64);
        let (original, changed) = (case.verdicts(), as_mutant(mutant, || case.verdicts()));
        if original == changed {
            continue;
        }
        end_after(0);
        let location = format!("{}, seed {seed}", property.name);
        if let Some(error) = case.find_error(&changed) {
            return format!(
                "{} {location}: {error}",
                if case.find_error(&original).is_some() { "original" } else { "wrong" }
            );
        }
        let gives_up = original.iter().zip(&changed).any(|(one, other)| one != other && *other == Verdict::Undecided);
        if gives_up { &mut undecided } else { &mut evidence }.push(location);
        if undecided.len() + evidence.len() == DIFFERENCES_MAX {
            break;
        }
    }
    match (undecided.first(), evidence.first()) {
        (Some(location), _) => format!("undecided {location}"),
        (_, Some(location)) => format!("evidence {location}"),
        _ => format!("survives {} histories on which its expression differs", bytes.len() / 4),
    }
}

/// Runs `work` with a mutant enabled. A signal ends the process unless `end_after` is called again in time.
fn as_mutant<Output>(mutant: usize, work: impl Fn() -> Output) -> Output {
    ENABLED.store(mutant, Relaxed);
    end_after(CPU_TIME_MAX_MICROSECONDS);
    let output = work();
    ENABLED.store(ORIGINAL, Relaxed);
    output
}

fn limit_memory() {
    let limit = libc::rlimit { rlim_cur: BYTES_MAX, rlim_max: BYTES_MAX };
    // SAFETY: the pointer is only read during the call.
    assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_AS, &limit) }, 0);
}

/// Ends the process after this much more CPU time. 0 cancels the timer.
fn end_after(microseconds: libc::suseconds_t) {
    let time = |tv_usec| libc::timeval { tv_sec: 0, tv_usec };
    let timer = libc::itimerval { it_interval: time(0), it_value: time(microseconds) };
    // SAFETY: the pointer is only read during the call, and the pointer for the old timer may be null.
    assert_eq!(unsafe { libc::setitimer(libc::ITIMER_VIRTUAL, &timer, std::ptr::null_mut()) }, 0);
}
