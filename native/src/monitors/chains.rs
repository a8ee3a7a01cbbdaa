//! Linearizability of puts and appends with unique elements.
//!
//! A chain starts with a put or with the empty initial state, and contains every operation that extended or observed
//! that list. No other put can come in between, so the chains are ordered with the zone algorithm (`zones`). Within a
//! chain, the operation that adds element k has level 2k - 1, and a get that returns k elements has level 2k. A
//! completed put or append that was never observed forms its own chain.
//!
//! Precondition: each element is added at most once. Otherwise the history is left undecided.
//!
//! Cost: O(operations + total length of the results).

use super::ranks::{order_by_rank, Inversion};
use super::zones::{order_zones, Zone, ZoneConflict};
use super::{Decision, Operations, NEVER};

pub const PUT: u8 = 0;
pub const APPEND: u8 = 1;
pub const GET: u8 = 2;

/// The id of the chain that starts with the empty list. Other chains use their first operation's index plus one.
const START: usize = 0;

pub fn decide(operations: &Operations) -> Decision {
    let Some(adder) = adders(operations) else { return Decision::Undecided };
    Chains::of(operations, &adder).and_then(|chains| chains.order()).map_or_else(Decision::core, Decision::Order)
}

/// Returns the operation that adds each element, or None if an element is added twice.
fn adders(operations: &Operations) -> Option<Vec<u32>> {
    let adds = || (0..operations.len()).filter(|&each| operations.kind[each] != GET);
    let count = adds().map(|each| operations.first[each] as usize + 1).max().unwrap_or(0);
    let mut adder = vec![NEVER; count];
    let mut is_new = |each: usize| std::mem::replace(&mut adder[operations.first[each] as usize], each as u32) == NEVER;
    adds().all(&mut is_new).then_some(adder)
}

/// Operations that contradict each other.
type Contradiction = Vec<u32>;

struct Chains<'a> {
    operations: &'a Operations,
    /// The chain of each operation, or NEVER if it took no effect.
    chain: Vec<u32>,
    level: Vec<u32>,
    /// For each chain, the first `GET` with the longest result, or NEVER if there is none.
    longest: Vec<u32>,
}

impl<'a> Chains<'a> {
    fn of(operations: &'a Operations, adder: &[u32]) -> Result<Self, Contradiction> {
        let (chain, level) = (vec![NEVER; operations.len()], vec![1; operations.len()]);
        let mut this = Self { operations, chain, level, longest: vec![NEVER; operations.len() + 1] };
        this.assign_gets(adder)?;
        for chain in 0..=operations.len() as u32 {
            if let Some(longest) = this.longest_of(chain) {
                this.assign_adders(chain, longest, adder)?;
            }
        }
        this.check_prefixes()?;
        this.assign_unobserved();
        Ok(this)
    }

    fn gets(&self) -> impl Iterator<Item = usize> + 'a {
        let operations = self.operations;
        (0..operations.len()).filter(|&each| operations.kind[each] == GET && !operations.is_pending(each))
    }

    fn seen_by(&self, get: u32) -> &'a [u32] {
        self.operations.lists.of(self.operations.result[get as usize])
    }

    /// Assigns each `GET` to a chain, based on the first element of its result.
    fn assign_gets(&mut self, adder: &[u32]) -> Result<(), Contradiction> {
        for get in self.gets() {
            let seen = self.seen_by(get as u32);
            let chain = match seen.first().map(|&first| added_by(adder, first)) {
                None => START,
                Some(None) => return Err(vec![get as u32]),
                Some(Some(first)) if self.operations.kind[first] == PUT => first + 1,
                Some(Some(_)) => START,
            };
            (self.chain[get], self.level[get]) = (chain as u32, 2 * seen.len() as u32);
            let longest = &mut self.longest[chain];
            if *longest == NEVER || self.level[*longest as usize] < self.level[get] {
                *longest = get as u32;
            }
        }
        Ok(())
    }

    /// Assigns to a chain the operations that added its observed elements.
    fn assign_adders(&mut self, chain: u32, longest: u32, adder: &[u32]) -> Result<(), Contradiction> {
        for (at, &element) in self.seen_by(longest).iter().enumerate() {
            let begins = at == 0 && chain as usize != START;
            match added_by(adder, element) {
                Some(writer) if (self.operations.kind[writer] == PUT) == begins => {
                    self.level[writer] = 2 * at as u32 + 1;
                    let before = std::mem::replace(&mut self.chain[writer], chain);
                    if before != NEVER {
                        return Err(vec![longest, self.longest[before as usize]]);
                    }
                }
                _ => return Err(vec![longest]),
            }
        }
        Ok(())
    }

    /// Checks that each result is a prefix of the longest result in its chain.
    fn check_prefixes(&self) -> Result<(), Contradiction> {
        let mut fits = vec![false; self.operations.lists.len()];
        for get in self.gets() {
            let longest = self.longest[self.chain[get] as usize];
            let fits = &mut fits[self.operations.result[get] as usize];
            *fits = *fits || self.seen_by(longest).starts_with(self.seen_by(get as u32));
            if !*fits {
                return Err(vec![get as u32, longest]);
            }
        }
        Ok(())
    }

    /// Gives each completed but unobserved put or append its own chain.
    fn assign_unobserved(&mut self) {
        for each in (0..self.chain.len()).filter(|&each| !self.operations.is_pending(each)) {
            if self.chain[each] == NEVER {
                self.chain[each] = each as u32 + 1;
            }
        }
    }

    /// Returns the operations ordered by chain, then by level.
    fn order(&self) -> Result<Vec<u32>, Contradiction> {
        let chains = order_zones(self.zones(), self.operations.latest())
            .map_err(|ZoneConflict(first, second)| [self.extremes(first), self.extremes(second)].concat())?;
        let (mut bases, mut count) = (vec![0; chains.len()], 0);
        for chain in chains {
            bases[chain as usize] = count;
            count += 2 + self.longest_of(chain).map_or(0, |longest| self.level[longest as usize]);
        }
        let mut rank = vec![NEVER; self.chain.len()];
        self.effective().for_each(|each| rank[each] = bases[self.chain[each] as usize] + self.level[each]);
        order_by_rank(self.operations, &rank, count as usize)
            .map_err(|Inversion(first, second)| self.with_evidence(&[first, second]))
    }

    fn zones(&self) -> Vec<Zone> {
        let mut zones = vec![Zone::EMPTY; self.longest.len()];
        zones[START].first_end = 0;
        for each in self.effective() {
            zones[self.chain[each] as usize].add(self.operations.began[each], self.operations.ended[each]);
        }
        zones
    }

    fn longest_of(&self, chain: u32) -> Option<u32> {
        Some(self.longest[chain as usize]).filter(|&get| get != NEVER)
    }

    fn effective(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.chain.len()).filter(|&each| self.chain[each] != NEVER)
    }

    /// Returns the operations that bound a chain's zone: the first to complete and the last to be invoked.
    fn extremes(&self, chain: usize) -> Contradiction {
        let members = || self.effective().filter(|&each| self.chain[each] as usize == chain);
        let first = members().min_by_key(|&each| self.operations.ended[each]).filter(|_| chain != START);
        let last = members().max_by_key(|&each| self.operations.began[each]);
        self.with_evidence(&first.into_iter().chain(last).map(|each| each as u32).collect::<Vec<_>>())
    }

    /// Returns these operations of one chain, plus a `GET` that proves their membership if one is needed.
    fn with_evidence(&self, operations: &[u32]) -> Contradiction {
        let highest = operations.iter().copied().max_by_key(|&each| self.level[each as usize]).expect("not empty");
        let longest = self.longest_of(self.chain[highest as usize]);
        operations.iter().copied().chain(longest.filter(|_| self.operations.kind[highest as usize] != GET)).collect()
    }
}

fn added_by(adder: &[u32], element: u32) -> Option<usize> {
    adder.get(element as usize).filter(|&&writer| writer != NEVER).map(|&writer| writer as usize)
}
