//! Linearizability of a register whose written values are unique.
//!
//! Each read then identifies the write that it observed, and a successful `cas` or `swap` directly follows the write of
//! the value that it replaced. This links the values into chains that are contiguous in every linearization. The chains
//! are ordered with the zone algorithm (`zones`).
//!
//! Precondition: no value is written twice, and the initial value is never written.
//!
//! Cost: O(operations).

use std::ops::Range;

use super::arrangement::Arrangement;
use super::register_ops::{observed_value, written_value, SWAP};
use super::zones::{Zone, ZoneConflict, ZoneSchedule};
use super::{failed_cas, Operations, NEVER, NULL};
use crate::counting_sort::counting_sort;

/// Operations that contradict each other.
pub type Contradiction = Vec<u32>;

/// The values that a register held, linked into chains.
pub struct UniqueWrites<'a> {
    operations: &'a Operations,
    /// The operation that wrote each value, or NEVER for the initial value and unwritten values.
    writer: Vec<u32>,
    /// For each value, a completed operation that proves that the register held it, or NEVER.
    evidence: Vec<u32>,
    /// For each value, the value with which a `CAS` or `SWAP` replaced it.
    next: Vec<u32>,
}

impl<'a> UniqueWrites<'a> {
    /// Returns None if a value is written twice or the initial value is written.
    pub fn of(operations: &'a Operations) -> Option<Self> {
        let values_of =
            (0..operations.len()).flat_map(|each| [written_value(operations, each), observed_value(operations, each)]);
        let count = values_of.flatten().max().unwrap_or(NULL) as usize + 1;
        let mut writer = vec![NEVER; count];
        for each in 0..operations.len() {
            let Some(value) = written_value(operations, each) else { continue };
            if value == NULL || std::mem::replace(&mut writer[value as usize], each as u32) != NEVER {
                return None;
            }
        }
        Some(Self { operations, writer, evidence: vec![NEVER; count], next: vec![NEVER; count] })
    }

    /// Orders the operations that took effect, except for failed `CAS` operations.
    pub fn order(&mut self) -> Result<Arrangement, Contradiction> {
        self.find_evidence()?;
        self.link()?;
        let (rank, starts) = self.chains()?;
        let level_of = |each: u32| self.level_of(each, &rank).map(|level_of| (level_of, each));
        let (members, first) = counting_sort((0..self.operations.len() as u32).filter_map(level_of), 2 * rank.len());
        let bounds = starts.windows(2).map(|chain| first[2 * chain[0] as usize]..first[2 * chain[1] as usize]);
        let chains: Vec<Range<u32>> = bounds.filter(|chain| !chain.is_empty()).collect();
        let members_of = |chain: &Range<u32>| &members[chain.start as usize..chain.end as usize];
        let mut zones = Vec::with_capacity(chains.len());
        for chain in chains.iter().map(members_of) {
            let is_initial = self.level_of(chain[0], &rank) < Some(2 * starts[1] as usize);
            zones.push(self.zone(chain, &rank, if is_initial { 0 } else { NEVER })?);
        }
        match ZoneSchedule::of(zones, self.operations.latest()) {
            Ok(schedule) => Ok(Arrangement { members, chains, schedule }),
            Err(ZoneConflict(one, other)) => {
                Err([one, other].into_iter().flat_map(|at| self.zone_evidence(members_of(&chains[at]))).collect())
            }
        }
    }

    /// Finds the values that the register held: those that completed operations used, and their predecessors.
    fn find_evidence(&mut self) -> Result<(), Contradiction> {
        let completed = || (0..self.operations.len()).filter(|&each| !self.operations.is_pending(each));
        for (value, each) in completed().filter_map(|each| Some((written_value(self.operations, each)?, each))) {
            self.evidence[value as usize] = each as u32;
        }
        for each in completed() {
            let mut value = observed_value(self.operations, each);
            while let Some(seen) = value.filter(|&seen| seen != NULL && self.evidence[seen as usize] == NEVER) {
                let writer = self.writer[seen as usize];
                if writer == NEVER {
                    return Err(vec![each as u32]);
                }
                self.evidence[seen as usize] = each as u32;
                value = observed_value(self.operations, writer as usize);
            }
        }
        Ok(())
    }

    /// Links each value to the one that replaced it by `CAS` or `SWAP`. There can be only one.
    fn link(&mut self) -> Result<(), Contradiction> {
        for each in 0..self.operations.len() {
            let (Some(value), Some(before)) =
                (written_value(self.operations, each), observed_value(self.operations, each))
            else {
                continue;
            };
            if self.evidence[value as usize] == NEVER {
                continue;
            }
            let other = std::mem::replace(&mut self.next[before as usize], value);
            if other != NEVER {
                return Err(vec![self.evidence[other as usize], self.evidence[value as usize]]);
            }
        }
        Ok(())
    }

    /// Returns the rank of each value, chain by chain, and the offsets that delimit the chains.
    fn chains(&self) -> Result<(Vec<u32>, Vec<u32>), Contradiction> {
        let (mut rank, mut starts, mut count) = (vec![NEVER; self.writer.len()], vec![], 0);
        let is_head = |&value: &usize| {
            value == NULL as usize
                || (self.evidence[value] != NEVER
                    && observed_value(self.operations, self.writer[value] as usize).is_none())
        };
        for head in (0..self.writer.len()).filter(is_head) {
            starts.push(count);
            let mut value = head as u32;
            while value != NEVER {
                rank[value as usize] = count;
                (value, count) = (self.next[value as usize], count + 1);
            }
        }
        starts.push(count);
        match (0..rank.len()).find(|&value| self.evidence[value] != NEVER && rank[value] == NEVER) {
            None => Ok((rank, starts)),
            Some(value) => Err(self.cycle_evidence(value as u32)),
        }
    }

    /// Returns the evidence for a cycle of values that each replaced the previous one.
    fn cycle_evidence(&self, value: u32) -> Contradiction {
        let next = |&each: &u32| Some(self.next[each as usize]).filter(|&next| next != value);
        let cycle = std::iter::successors(Some(value), next);
        cycle.map(|value| self.evidence[value as usize]).collect()
    }

    /// Returns an operation's level: a value's writer comes before its readers. None if it took no effect.
    fn level_of(&self, each: u32, rank: &[u32]) -> Option<usize> {
        if let Some(value) = written_value(self.operations, each as usize) {
            return (self.evidence[value as usize] != NEVER).then_some(2 * rank[value as usize] as usize);
        }
        let seen =
            observed_value(self.operations, each as usize).filter(|_| !self.operations.is_pending(each as usize));
        seen.map(|value| 2 * rank[value as usize] as usize + 1)
    }

    /// Checks a chain against real-time order and returns its zone. `since` is 0 for the initial chain, else NEVER.
    fn zone(&self, chain: &[u32], rank: &[u32], since: u32) -> Result<Zone, Contradiction> {
        let (mut zone, mut level) = (Zone { first_end: since, ..Zone::EMPTY }, None);
        let (mut latest, mut latest_here) = (NEVER, NEVER); // last invoked: of lower levels, and of all
        for &each in chain {
            let (began, ended) = (self.operations.began[each as usize], self.operations.ended[each as usize]);
            if std::mem::replace(&mut level, self.level_of(each, rank)) != self.level_of(each, rank) {
                latest = latest_here;
            }
            if latest != NEVER && ended < self.operations.began[latest as usize] {
                return Err(self.proof(&[each, latest], chain));
            }
            latest_here = if latest_here == NEVER { each } else { latest_here.max(each) };
            zone.add(began, ended);
        }
        Ok(zone)
    }

    /// Returns the core plus each failed `CAS` that would have written a value of the core's chains.
    pub fn with_failed_cas(&self, mut core: Contradiction) -> Contradiction {
        let failed = failed_cas::find_failed_cas(self.operations);
        if failed.is_empty() {
            return core;
        }
        let values_of = |each: usize| {
            [written_value(self.operations, each), observed_value(self.operations, each)].into_iter().flatten()
        };
        let mut worklist: Vec<u32> = core.iter().flat_map(|&each| values_of(each as usize)).collect();
        let mut is_in_chains = vec![false; self.writer.len()];
        while let Some(value) = worklist.pop() {
            if !std::mem::replace(&mut is_in_chains[value as usize], true) {
                worklist.extend(Some(self.next[value as usize]).filter(|&next| next != NEVER));
                let writer = Some(self.writer[value as usize]).filter(|&writer| writer != NEVER);
                worklist.extend(writer.into_iter().flat_map(|writer| values_of(writer as usize)));
            }
        }
        let would_write = |&each: &u32| is_in_chains.get(self.operations.second[each as usize] as usize) == Some(&true);
        core.extend(failed.into_iter().filter(would_write));
        core
    }

    /// Returns the operations that prove the extent of a chain's zone.
    fn zone_evidence(&self, chain: &[u32]) -> Contradiction {
        let first_end = chain.iter().min_by_key(|&&each| self.operations.ended[each as usize]);
        self.proof(&[*first_end.expect("not empty"), *chain.iter().max().expect("not empty")], chain)
    }

    /// Returns `selected`, the evidence that the pending ones among them took effect, and the swaps that link the chain.
    fn proof(&self, selected: &[u32], chain: &[u32]) -> Contradiction {
        let evidence =
            |&each: &u32| written_value(self.operations, each as usize).map(|value| self.evidence[value as usize]);
        let swaps = chain.iter().filter(|&&each| self.operations.kind[each as usize] == SWAP);
        selected.iter().copied().chain(selected.iter().filter_map(evidence)).chain(swaps.copied()).collect()
    }
}
