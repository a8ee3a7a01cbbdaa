//! The program as `benchmarks/mutants.py` builds it, with all mutants in it.
//!
//!     upheld-difftest survey FOLDER MUTANTS HISTORIES
//!     upheld-difftest try FOLDER MUTANT
//!
//! The survey runs the original once, and notes for each mutant the histories in which it would have computed something else. A
//! mutant is tried on these alone, and brute force is asked only where its verdict is not that of the original.

pub mod switches;

use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;

use crate::laws::Law;
use crate::monitors::history::Verdict;
use switches::{ASKED, ORIGINAL, WANTED};

/// Of each law a mutant is tried on at most one for so many histories that are asked for.
const SHARE: u64 = 4;
/// After so many verdicts that are right, and not those of the original, nobody waits for a wrong one.
const DIFFERENCES: usize = 2000;
/// A mutant that needs so long for one history hangs.
const PATIENCE_MICROSECONDS: libc::suseconds_t = 200_000;
/// The memory that a mutant may ask for.
const BYTES_MAX: libc::rlim_t = 1 << 27;

pub fn main() {
    let asked: Vec<String> = std::env::args().collect();
    let number = |at: usize| asked[at].parse::<usize>().expect("it is a number");
    let (laws, folder) = (crate::objects::direct_laws(), Path::new(&asked[2]));
    match asked[1].as_str() {
        "survey" => survey(&laws, folder, number(3), number(4) as u64),
        _ => println!("{}", fate(&laws, folder, number(3))),
    }
}

/// Writes a file for each mutant, with a number for each history that tells its seed and its law.
fn survey(laws: &[Law], folder: &Path, mutants: usize, histories: u64) {
    let mut noted = vec![vec![]; mutants];
    for (number, law) in (0..).zip(laws) {
        let mut wanted: Vec<_> = (0..mutants).map(|mutant| (mutant, histories.div_ceil(SHARE))).collect();
        for seed in 0..law.cases(histories) {
            law.case(seed).verdicts();
            for (mutant, left) in wanted.iter_mut().filter(|(mutant, left)| ASKED[*mutant].load(Relaxed) && *left > 0) {
                ASKED[*mutant].store(false, Relaxed);
                noted[*mutant].push(u32::try_from(seed * laws.len() as u64 + number).expect("they are not so many"));
                *left -= 1;
            }
        }
        ASKED.iter().for_each(|asked| asked.store(false, Relaxed));
    }
    for (mutant, mut cases) in noted.into_iter().enumerate() {
        cases.sort_unstable(); // the laws take turns
        let bytes: Vec<u8> = cases.into_iter().flat_map(u32::to_le_bytes).collect();
        fs::write(folder.join(mutant.to_string()), bytes).expect("the folder is there");
    }
}

/// What becomes of a mutant, in a word, and on which history. A panic ends the process, as do its limits.
fn fate(laws: &[Law], folder: &Path, mutant: usize) -> String {
    limit_memory();
    let bytes = fs::read(folder.join(mutant.to_string())).expect("there was a survey");
    let cases = bytes.chunks(4).map(|case| u32::from_le_bytes(case.try_into().expect("it is whole")) as usize);
    let (mut open, mut evidence) = (vec![], vec![]);
    for (law, seed) in cases.map(|case| (&laws[case % laws.len()], case / laws.len())) {
        let case = law.case(seed as u64);
        let (original, changed) = (case.verdicts(), as_mutant(mutant, || case.verdicts()));
        if original == changed {
            continue;
        }
        end_after(0);
        let place = format!("{}, seed {seed}", law.name);
        if let Some(fault) = case.fault(&changed) {
            return format!("{} {place}: {fault}", if case.fault(&original).is_some() { "original" } else { "wrong" });
        }
        let gives_up = original.iter().zip(&changed).any(|(one, other)| one != other && *other == Verdict::Open);
        if gives_up { &mut open } else { &mut evidence }.push(place);
        if open.len() + evidence.len() == DIFFERENCES {
            break;
        }
    }
    match (open.first(), evidence.first()) {
        (Some(place), _) => format!("undecided {place}"),
        (_, Some(place)) => format!("evidence {place}"),
        _ => format!("survives {} histories in which it computes something else", bytes.len() / 4),
    }
}

/// Does this as a mutant. A signal ends the process unless `end_after` is called again in time.
fn as_mutant<Found>(mutant: usize, work: impl Fn() -> Found) -> Found {
    WANTED.store(mutant, Relaxed);
    end_after(PATIENCE_MICROSECONDS);
    let found = work();
    WANTED.store(ORIGINAL, Relaxed);
    found
}

fn limit_memory() {
    let limit = libc::rlimit { rlim_cur: BYTES_MAX, rlim_max: BYTES_MAX };
    // SAFETY: the limit is read during the call alone.
    assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_AS, &limit) }, 0);
}

/// Lets the process end after so much more processor time; never, for 0.
fn end_after(microseconds: libc::suseconds_t) {
    let time = |tv_usec| libc::timeval { tv_sec: 0, tv_usec };
    let timer = libc::itimerval { it_interval: time(0), it_value: time(microseconds) };
    // SAFETY: the timer is read during the call alone, and the old one need not be asked for.
    assert_eq!(unsafe { libc::setitimer(libc::ITIMER_VIRTUAL, &timer, std::ptr::null_mut()) }, 0);
}
