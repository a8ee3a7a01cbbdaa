//! Order repair for cells that are read, written and appended to, possibly several in one operation.

use rustc_hash::FxHashMap;

use super::clause::Clause;
use super::index::OperationIndex;
use super::order::CandidateOrder;
use super::{Fact, Object, Poll, NONE};

pub const FINDS: i64 = 0;
const MISSES: i64 = 1;
pub const LEAVES: i64 = 2;
const APPENDS: i64 = 3;

/// Value codes for a wildcard, and for a value that no operation mentions.
const ANY: i64 = -1;
const OTHER: i64 = -2;

/// Extra cost of a writer that must also find a certain value, such as a compare-and-set.
const CONDITIONAL_COST: u64 = 200;
/// Further cost of such a writer if it is pending, per unit of age. A unit is the average concurrency, in events.
const CONDITIONAL_AGE_COST: u64 = 40;
/// Cost per unit of age of a pending unconditional writer, and the maximum of that cost.
const AGE_COST: u64 = 8;
const AGE_COST_MAX: u64 = 400;

/// The ways in which appends produce the observed strings.
#[derive(Default)]
pub struct Joins {
    whole: FxHashMap<(i64, i64), i64>,
    parts: FxHashMap<i64, Vec<(i64, i64)>>,
}

impl Joins {
    /// Builds the tables from triples of a previous value, an appended part and the resulting value.
    pub fn new(triples: &[Fact]) -> Self {
        let mut joins = Joins::default();
        for &[before, part, whole] in triples {
            joins.whole.insert((before, part), whole);
            joins.parts.entry(whole).or_default().push((before, part));
        }
        joins
    }
}

/// The writer, the cell's new value, and the appended part if any.
type Write = (u32, i64, Option<i64>);

pub struct Cells<'a> {
    facts: &'a [&'a [Fact]],
    joins: &'a Joins,
    writes: FxHashMap<i64, Vec<Write>>,
    writers: OperationIndex,
}

fn key(kind: i64, cell: i64, value: i64) -> i64 {
    cell << 34 | value << 2 | kind
}

impl<'a> Cells<'a> {
    pub fn new<E>(
        facts: &'a [&'a [Fact]],
        spans: &[(u32, u32)],
        start: i64,
        joins: &'a Joins,
        poll: Poll<E>,
    ) -> Result<Self, E> {
        let (mut keyed, mut writes) = (vec![], FxHashMap::default());
        for (each, &operation_facts) in (0..).zip(facts) {
            for &[kind, cell, value] in operation_facts {
                writes.entry(cell).or_insert_with(|| vec![(NONE, start, None)]);
                if kind >= LEAVES {
                    keyed.extend([(key(kind, cell, value), each), (key(MISSES, cell, 0), each)]);
                }
            }
        }
        Ok(Cells { facts, joins, writes, writers: OperationIndex::new(keyed, spans, poll)? })
    }

    /// Adds constraints that let the reader find `value` in the cell.
    fn require_value(&self, reader: u32, cell: i64, value: i64, candidate: &CandidateOrder, clause: &mut Clause) {
        let writes = &self.writes[&cell];
        let (mut goals, until) = (vec![(reader, value, writes.len() - 1)], candidate.ended(reader));
        while let Some((reader, value, mut at)) = goals.pop() {
            let parts = self.joins.parts.get(&value).map_or(&[][..], Vec::as_slice);
            while at > 0
                && writes[at - 1].1 != value
                && writes[at - 1].1 != ANY
                && candidate.ended(writes[at].0) > candidate.began(reader)
                && parts.iter().all(|&(_, part)| writes[at].2 != Some(part))
            {
                at -= 1;
            }
            let (rival, _, appended) = writes[at];
            let keys = parts.iter().map(|&(_, part)| key(APPENDS, cell, part)).chain([key(LEAVES, cell, value)]);
            self.separate(rival, (reader, until), keys, candidate, clause);
            let fitting = parts.iter().filter(|&&(_, part)| appended == Some(part));
            goals.extend(fitting.map(|&(before, _)| (rival, before, at - 1)));
        }
    }

    /// Adds constraints that let the reader find any value other than the current one.
    fn require_other_value(&self, mut reader: u32, cell: i64, candidate: &CandidateOrder, clause: &mut Clause) {
        let until = candidate.ended(reader);
        for &(rival, _, appended) in self.writes[&cell].iter().rev() {
            self.separate(rival, (reader, until), [key(MISSES, cell, 0)], candidate, clause);
            if appended.is_none() {
                break;
            }
            reader = rival;
        }
    }

    /// Adds constraints that put the reader before the rival (the write that hides the wanted value), or a writer of
    /// one of `keys` between them by time `until`.
    fn separate(
        &self,
        rival: u32,
        (reader, until): (u32, u32),
        keys: impl IntoIterator<Item = i64>,
        candidate: &CandidateOrder,
        clause: &mut Clause,
    ) {
        let mut times = (0, candidate.ended(reader).min(until));
        if rival != NONE {
            clause.add_not_before(candidate, rival, reader);
            times.0 = candidate.began(rival);
        }
        for key in keys {
            for writer in self.writers.open_during(key, times, candidate, clause) {
                clause.extra_cost = self.extra_cost(writer, candidate);
                clause.add_between(candidate, rival, writer, reader);
            }
        }
        clause.extra_cost = 0;
    }

    fn extra_cost(&self, writer: u32, candidate: &CandidateOrder) -> u64 {
        let since =
            if candidate.ended(writer) == NONE { candidate.now().saturating_sub(candidate.began(writer)) } else { 0 };
        let age = u64::from(since) / candidate.concurrency;
        if self.facts[writer as usize][0][0] == FINDS {
            CONDITIONAL_COST + CONDITIONAL_AGE_COST * age
        } else {
            (AGE_COST * age).min(AGE_COST_MAX)
        }
    }
}

impl Object for Cells<'_> {
    fn apply(&mut self, each: u32, candidate: &CandidateOrder, clause: &mut Clause) -> bool {
        for &[kind, cell, value] in self.facts[each as usize] {
            let writes = self.writes.get_mut(&cell).expect("every cell is known");
            let current = writes[writes.len() - 1].1;
            match kind {
                FINDS if current != value && current != ANY => {
                    self.require_value(each, cell, value, candidate, clause);
                    return false;
                }
                MISSES if current == value => {
                    self.require_other_value(each, cell, candidate, clause);
                    return false;
                }
                LEAVES => writes.push((each, value, None)),
                APPENDS => {
                    let unknown = if current == ANY { ANY } else { OTHER };
                    writes.push((each, *self.joins.whole.get(&(current, value)).unwrap_or(&unknown), Some(value)));
                }
                _ => {}
            }
        }
        true
    }

    fn undo(&mut self, each: u32) {
        for [_, cell, _] in self.facts[each as usize].iter().filter(|fact| fact[0] >= LEAVES) {
            self.writes.get_mut(cell).and_then(Vec::pop);
        }
    }
}
