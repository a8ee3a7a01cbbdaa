//! Operations by what they do, for the question who may have done that within some time.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use super::lineup::Lineup;
use super::remedies::Remedies;
use super::{Poll, NONE};

/// So many that nobody answered are looked at, and so many others beyond the time that has come.
const FEW: usize = 16;
/// So many that completed are.
const MANY: usize = 256;
/// So many entries are sorted between two polls.
const AT_ONCE: usize = 1 << 16;

pub struct Doers {
    /// Twice the key and 1 if it is pending, where it began, and the operation; sorted.
    entries: Vec<(i64, u32, u32)>,
    /// The last end of the entries of a key so far.
    latest: Vec<u32>,
    /// For a key of pending ones: before which entry all are in the order.
    spent: RefCell<FxHashMap<i64, usize>>,
}

impl Doers {
    pub fn new<E>(keyed: Vec<(i64, u32)>, spans: &[(u32, u32)], poll: Poll<E>) -> Result<Self, E> {
        let entry = |(key, each): (i64, u32)| {
            let (began, ended) = spans[each as usize];
            (2 * key + i64::from(ended == NONE), began, each)
        };
        let mut entries: Vec<_> = keyed.into_iter().map(entry).collect();
        sort(&mut entries, poll)?;
        let mut latest = Vec::with_capacity(entries.len());
        for some in entries.chunk_by(|one, other| one.0 == other.0) {
            let mut last = 0;
            for &(_, _, each) in some {
                last = last.max(spans[each as usize].1);
                latest.push(last);
            }
        }
        Ok(Doers { entries, latest, spent: RefCell::default() })
    }

    /// Those of a key that were open at some time from `since` to `until`. Where they are too many, the remedies are a guess.
    pub fn open(&self, key: i64, (since, until): (u32, u32), lineup: &Lineup, remedies: &mut Remedies) -> Vec<u32> {
        let mut found = vec![];
        for (key, most) in [(2 * key, MANY), (2 * key + 1, FEW)] {
            let near = until.min(lineup.now());
            let middle = self.entries.partition_point(|&(other, began, _)| (other, began) <= (key, near));
            let mut later = (middle..self.entries.len())
                .take_while(|&at| self.entries[at].0 == key && self.entries[at].1 <= until)
                .map(|at| self.entries[at].2);
            let mut earlier = (0..middle)
                .rev()
                .take_while(|&at| self.entries[at].0 == key && self.latest[at] >= since)
                .map(|at| self.entries[at].2)
                .filter(|&each| lineup.ended(each) >= since);
            found.extend(earlier.by_ref().take(most).chain(later.by_ref().take(FEW)));
            if earlier.chain(later).next().is_some() {
                remedies.proof.push(NONE);
                if most == FEW {
                    found.extend(self.spare(key, middle, lineup));
                }
            }
        }
        found
    }

    /// The oldest pending one of a key, before that entry, that is not in the order.
    fn spare(&self, key: i64, until: usize, lineup: &Lineup) -> Option<u32> {
        let mut spent = self.spent.borrow_mut();
        let at = spent.entry(key).or_insert_with(|| self.entries.partition_point(|entry| entry.0 < key));
        while *at < until && lineup.place(self.entries[*at].2) != NONE {
            *at += 1;
        }
        (*at < until).then(|| self.entries[*at].2)
    }
}

/// Halves them at their median until a part is short, so that an interrupt need not wait for all of them.
fn sort<T: Ord, E>(entries: &mut [T], poll: Poll<E>) -> Result<(), E> {
    if entries.len() <= AT_ONCE {
        entries.sort_unstable();
        return Ok(());
    }
    poll()?;
    let (lower, _, higher) = entries.select_nth_unstable(entries.len() / 2);
    sort(lower, poll)?;
    sort(higher, poll)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_sort_is_one_and_can_be_stopped() {
        let mut entries: Vec<usize> = (0..5 * AT_ONCE).map(|at| at * 7919 % 10_007).collect();
        assert_eq!(sort(&mut entries, &mut || Err("enough")), Err("enough"));
        assert_eq!(sort(&mut entries, &mut || Ok::<(), ()>(())), Ok(()));
        assert!(entries.is_sorted());
    }
}
