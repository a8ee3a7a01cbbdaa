//! Cells that are read, written and appended to, several at once if need be.

use rustc_hash::FxHashMap;

use super::doers::Doers;
use super::lineup::Lineup;
use super::remedies::Remedies;
use super::{Fact, Object, Poll, NONE};

pub const FINDS: i64 = 0;
const MISSES: i64 = 1;
pub const LEAVES: i64 = 2;
const APPENDS: i64 = 3;

/// A value that may be any, and one that nobody speaks of.
const ANY: i64 = -1;
const OTHER: i64 = -2;

/// What a writer costs more that has to find something itself.
const CHOOSY: u64 = 200;
/// And again for each crowd of events since it began, if it is pending.
const STALE: u64 = 40;
/// The same for a pending writer that finds nothing, and the most that it comes to.
const OLD: u64 = 8;
const OLD_MAX: u64 = 400;

/// What strings are made of.
#[derive(Default)]
pub struct Joins {
    whole: FxHashMap<(i64, i64), i64>,
    parts: FxHashMap<i64, Vec<(i64, i64)>>,
}

impl Joins {
    /// From what was there, what is appended, and what comes of that.
    pub fn new(told: &[Fact]) -> Self {
        let mut joins = Joins::default();
        for &[before, part, whole] in told {
            joins.whole.insert((before, part), whole);
            joins.parts.entry(whole).or_default().push((before, part));
        }
        joins
    }
}

/// Who wrote, what the cell held then, and what was appended for that, if anything.
type Write = (u32, i64, Option<i64>);

pub struct Cells<'a> {
    facts: &'a [&'a [Fact]],
    joins: &'a Joins,
    writes: FxHashMap<i64, Vec<Write>>,
    writers: Doers,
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
        for (each, &mine) in (0..).zip(facts) {
            for &[kind, cell, value] in mine {
                writes.entry(cell).or_insert_with(|| vec![(NONE, start, None)]);
                if kind >= LEAVES {
                    keyed.extend([(key(kind, cell, value), each), (key(MISSES, cell, 0), each)]);
                }
            }
        }
        Ok(Cells { facts, joins, writes, writers: Doers::new(keyed, spans, poll)? })
    }

    /// How the reader could find this value in the cell.
    fn to_find(&self, reader: u32, cell: i64, value: i64, lineup: &Lineup, remedies: &mut Remedies) {
        let writes = &self.writes[&cell];
        let (mut wishes, until) = (vec![(reader, value, writes.len() - 1)], lineup.ended(reader));
        while let Some((reader, value, mut at)) = wishes.pop() {
            let parts = self.joins.parts.get(&value).map_or(&[][..], Vec::as_slice);
            while at > 0
                && writes[at - 1].1 != value
                && writes[at - 1].1 != ANY
                && lineup.ended(writes[at].0) > lineup.began(reader)
                && parts.iter().all(|&(_, part)| writes[at].2 != Some(part))
            {
                at -= 1;
            }
            let (rival, _, appended) = writes[at];
            let keys = parts.iter().map(|&(_, part)| key(APPENDS, cell, part)).chain([key(LEAVES, cell, value)]);
            self.to_part(rival, (reader, until), keys, lineup, remedies);
            let fitting = parts.iter().filter(|&&(_, part)| appended == Some(part));
            wishes.extend(fitting.map(|&(before, _)| (rival, before, at - 1)));
        }
    }

    /// How the reader could find anything else than what the cell holds.
    fn to_miss(&self, mut reader: u32, cell: i64, lineup: &Lineup, remedies: &mut Remedies) {
        let until = lineup.ended(reader);
        for &(rival, _, appended) in self.writes[&cell].iter().rev() {
            self.to_part(rival, (reader, until), [key(MISSES, cell, 0)], lineup, remedies);
            if appended.is_none() {
                break;
            }
            reader = rival;
        }
    }

    /// The reader comes before the rival, or a writer of one of these keys between them, by `until`.
    fn to_part(
        &self,
        rival: u32,
        (reader, until): (u32, u32),
        keys: impl IntoIterator<Item = i64>,
        lineup: &Lineup,
        remedies: &mut Remedies,
    ) {
        let mut times = (0, lineup.ended(reader).min(until));
        if rival != NONE {
            remedies.defer(lineup, rival, reader);
            times.0 = lineup.began(rival);
        }
        for key in keys {
            for writer in self.writers.open(key, times, lineup, remedies) {
                remedies.toll = self.toll(writer, lineup);
                remedies.between(lineup, rival, writer, reader);
            }
        }
        remedies.toll = 0;
    }

    fn toll(&self, writer: u32, lineup: &Lineup) -> u64 {
        let since = if lineup.ended(writer) == NONE { lineup.now().saturating_sub(lineup.began(writer)) } else { 0 };
        let age = u64::from(since) / lineup.crowd;
        if self.facts[writer as usize][0][0] == FINDS {
            CHOOSY + STALE * age
        } else {
            (OLD * age).min(OLD_MAX)
        }
    }
}

impl Object for Cells<'_> {
    fn play(&mut self, each: u32, lineup: &Lineup, remedies: &mut Remedies) -> bool {
        for &[kind, cell, value] in self.facts[each as usize] {
            let writes = self.writes.get_mut(&cell).expect("every cell is known");
            let held = writes[writes.len() - 1].1;
            match kind {
                FINDS if held != value && held != ANY => {
                    self.to_find(each, cell, value, lineup, remedies);
                    return false;
                }
                MISSES if held == value => {
                    self.to_miss(each, cell, lineup, remedies);
                    return false;
                }
                LEAVES => writes.push((each, value, None)),
                APPENDS => {
                    let unknown = if held == ANY { ANY } else { OTHER };
                    writes.push((each, *self.joins.whole.get(&(held, value)).unwrap_or(&unknown), Some(value)));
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
