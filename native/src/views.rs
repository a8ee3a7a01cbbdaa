//! Saturates the order that a session's reads impose on its view, using vector clocks that only grow.
//!
//! This follows `checkers/sequential/saturation.py` step by step, except that a read whose past has grown is rechecked
//! only against the new part.

use std::borrow::Cow;
use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::clocks::{raise, Chains, Clocks, Position};
use crate::gallop::from_the_end;
use crate::heads::Heads;
use crate::writers::{VisibleWriters, Write, Writers};

/// A history indexed by chain, key and reader. Rows, reads and keys are numbered from 0, and -1 means none.
pub struct Layout<'a> {
    /// The base clock that the consistency model gives each row, or None if it gives only session order.
    pub clocks: Option<&'a [i32]>,
    pub chains: Chains,
    /// Each row's predecessor in its session.
    pub previous: &'a [i64],
    /// The (key, source) of each read, and the offset of each row's reads.
    pub reads: &'a [[i64; 2]],
    pub first_read: &'a [i64],
    pub writers: Writers,
}

/// A derived edge [earlier write, later write, read]: the read follows both writes and returned the later one.
pub type Edge = [i64; 3];

/// The result of saturating a view: the derived edges, and the edge that closes a cycle, if any.
pub struct View {
    pub edges: Vec<Edge>,
    pub conflict: Option<Edge>,
}

impl<'a> Layout<'a> {
    fn chain(&self, row: i64) -> usize {
        self.chains.positions[row as usize].chain as usize
    }

    fn index(&self, row: i64) -> i32 {
        self.chains.positions[row as usize].index
    }

    fn reads(&self, row: i64) -> std::ops::Range<usize> {
        self.first_read[row as usize] as usize..self.first_read[row as usize + 1] as usize
    }

    fn base_clock(&self, row: i64) -> Cow<'a, [i32]> {
        if let Some(clocks) = self.clocks {
            return clocks[row as usize * self.chains.count..(row as usize + 1) * self.chains.count].into();
        }
        let mut clock = vec![0; self.chains.count];
        for each in [self.previous[row as usize], row] {
            if each >= 0 {
                clock[self.chain(each)] = self.index(each) + 1;
            }
        }
        clock.into()
    }
}

/// The transactions of one session whose reads are checked, for one key or for all (-1).
pub struct Reader<'a> {
    /// In ascending order.
    pub rows: &'a [i64],
    pub key: i64,
}

/// Saturates each reader's view, and stops after the first that has a conflict.
pub fn search<'a>(layout: &'a Layout, readers: impl Iterator<Item = Reader<'a>>) -> Vec<View> {
    let (mut views, mut own) = (Vec::new(), Clocks::new(layout.chains.count, 0));
    for reader in readers {
        let view = Search::new(layout, reader, &mut own).run();
        let is_last = view.conflict.is_some();
        views.push(view);
        if is_last {
            break;
        }
    }
    views
}

/// A read, and the write that it returned.
#[derive(Clone, Copy)]
struct Read {
    read: u32,
    key: u32,
    source: Option<Write>,
}

/// A vector clock. Unless `is_complete`, it may lack the derived past of the heads that it contains.
struct Clock<'a> {
    counts: Cow<'a, [i32]>,
    is_complete: bool,
}

struct Search<'a> {
    layout: &'a Layout<'a>,
    rows: &'a [i64],
    /// Whether each chain contains one of `rows`.
    has_own_row: Vec<bool>,
    /// The reads of `rows`, and the offset of each row's reads.
    reads: Vec<Read>,
    first_read: Vec<u32>,
    /// The clock of each row: saturated for the first `done` rows, and the base clock for the rest.
    own: &'a mut Clocks,
    done: usize,
    /// Scratch space for `Heads::join`.
    joined: Vec<i32>,
    heads: Heads,
    visible: VisibleWriters<'a>,
    returned: FxHashMap<u32, Write>,
    /// The rows whose reads must be rechecked, each with the clock up to which they were checked.
    dirty: BTreeMap<usize, Vec<i32>>,
    edges: Vec<Edge>,
}

impl<'a> Search<'a> {
    fn new(layout: &'a Layout<'a>, Reader { rows, key }: Reader<'a>, own: &'a mut Clocks) -> Self {
        let width = layout.chains.count;
        let mut has_own_row = vec![false; width];
        own.clear();
        let (mut reads, mut first_read) = (Vec::new(), vec![0]);
        for &row in rows {
            own.push(&layout.base_clock(row));
            has_own_row[layout.chain(row)] = true;
            let all = layout.reads(row).map(|read| (read as u32, layout.reads[read]));
            reads.extend(all.filter(|&(_, [read_key, _])| key < 0 || read_key == key).map(|(read, [key, source])| {
                Read {
                    read,
                    key: key as u32,
                    source: (source >= 0)
                        .then(|| Write { row: source as u32, position: layout.chains.positions[source as usize] }),
                }
            }));
            first_read.push(reads.len() as u32);
        }
        Self {
            layout,
            rows,
            has_own_row,
            reads,
            first_read,
            own,
            done: 0,
            joined: vec![0; width],
            heads: Heads::new(width),
            visible: VisibleWriters::new(&layout.writers, key),
            returned: FxHashMap::default(),
            dirty: BTreeMap::new(),
            edges: Vec::new(),
        }
    }

    fn run(mut self) -> View {
        let conflict = (0..self.rows.len()).find_map(|at| self.step(at));
        View { edges: self.edges, conflict }
    }

    /// Adds the next row, checks its reads, and rechecks the reads whose past grows as a result.
    fn step(&mut self, at: usize) -> Option<Edge> {
        if let Some(conflict) = self.advance(at) {
            return Some(conflict);
        }
        let mut next = Some((at, None));
        while let Some((again, checked)) = next {
            if let Some(conflict) = self.check(again, checked.as_deref()) {
                return Some(conflict);
            }
            next = self.dirty.pop_first().map(|(at, checked)| (at, Some(checked)));
        }
        None
    }

    fn reads(&self, at: usize) -> std::ops::Range<usize> {
        self.first_read[at] as usize..self.first_read[at + 1] as usize
    }

    /// Returns the clock of a write without consulting the heads.
    fn clock(&self, write: Write) -> Clock<'_> {
        if self.has_own_row[write.position.chain as usize] {
            let (rows, row) = (&self.rows[..self.done], i64::from(write.row));
            let at = from_the_end(self.done, |at| rows[at] >= row);
            if rows.get(at) == Some(&row) {
                return Clock { counts: self.own.at(at).into(), is_complete: true };
            }
        }
        Clock { counts: self.layout.base_clock(i64::from(write.row)), is_complete: false }
    }

    fn complete_clock(&self, write: Write) -> Vec<i32> {
        self.complete(self.clock(write))
    }

    /// Completes a clock with the past of the heads that it contains.
    fn complete(&self, Clock { counts, is_complete }: Clock) -> Vec<i32> {
        let mut counts = counts.into_owned();
        if !is_complete {
            let mut joined = vec![0; counts.len()];
            self.heads.join(&mut counts, &mut joined);
        }
        counts
    }

    /// Orders the reader's next transaction after its previous one and after the writes that it read.
    fn advance(&mut self, at: usize) -> Option<Edge> {
        let row = self.rows[at];
        if self.layout.clocks.is_none() {
            for Read { read, source, .. } in self.reads(at).map(|read| self.reads[read]) {
                let Some(source) = source else { continue };
                let clock = self.complete_clock(source);
                if includes(&clock, self.layout.chains.positions[row as usize]) {
                    return Some([row, i64::from(source.row), i64::from(read)]);
                }
                raise(self.own.at_mut(at), &clock);
            }
        } // otherwise the base clocks contain these edges and are acyclic
        if at > 0 {
            let (last, current) = self.own.with_previous(at);
            raise(current, last);
            self.joined.copy_from_slice(last);
            self.heads.join(current, &mut self.joined);
        }
        self.done = at + 1;
        None
    }

    /// Orders each write in the past of a row's reads before the write that the read returned.
    fn check(&mut self, at: usize, checked: Option<&[i32]>) -> Option<Edge> {
        let row = self.rows[at];
        self.visible.advance(self.own.at(self.done - 1));
        let mut counts = self.own.at(at).to_vec();
        counts[self.layout.chain(row)] = self.layout.index(row);
        for read in self.reads(at) {
            let read = self.reads[read];
            if let Some(conflict) = self.order(read, &counts, checked) {
                return Some(conflict);
            }
            match read.source {
                Some(source) => self.returned.insert(read.key, source),
                None => self.returned.remove(&read.key),
            };
        }
        None
    }

    /// Derives the edges for one read whose past is `counts`, skipping the part that was already `checked`.
    fn order(&mut self, Read { read, key, source }: Read, counts: &[i32], checked: Option<&[i32]>) -> Option<Edge> {
        let source_past = source.map(|source| self.clock(source));
        let candidates = self.candidates(key, counts, checked, source_past.as_ref().map(|clock| &*clock.counts));
        if candidates.is_empty() {
            return None;
        }
        let mut source_past = source_past.map(|clock| self.complete(clock));
        for before in candidates {
            if source_past.as_ref().is_some_and(|clock| includes(clock, before.position)) {
                continue;
            }
            let clock = self.complete_clock(before);
            let edge = [i64::from(before.row), source.map_or(-1, |source| i64::from(source.row)), i64::from(read)];
            let Some((source_past, source)) =
                source_past.as_mut().zip(source).filter(|&(_, source)| !includes(&clock, source.position))
            else {
                return Some(edge);
            };
            raise(source_past, &clock);
            self.add(edge, source, source_past);
        }
        None
    }

    /// Returns the last writer of a key in each chain, except those known to precede the source. The write that the
    /// previous read returned comes first, because it often implies the rest.
    fn candidates(&self, key: u32, counts: &[i32], checked: Option<&[i32]>, source_past: Option<&[i32]>) -> Vec<Write> {
        let source_past =
            |chain: usize| source_past.map_or(0, |clock| clock[chain]).max(checked.map_or(0, |clock| clock[chain]));
        let is_between = |&Write { position: Position { chain, index }, .. }: &Write| {
            (source_past(chain as usize)..counts[chain as usize]).contains(&index)
        };
        let mut writers = Vec::new();
        writers.extend(self.returned.get(&key).copied().filter(is_between));
        self.visible.last(i64::from(key), |chain| counts[chain], source_past, &mut writers);
        writers
    }

    /// Records an edge, raises the later write's clock to `clock`, and propagates that to its successors.
    fn add(&mut self, edge: Edge, later: Write, clock: &[i32]) {
        self.edges.push(edge);
        let (chain, index) = (later.position.chain as usize, later.position.index);
        self.heads.raise(later.position, clock);
        let low = from_the_end(self.done, |at| self.own.at(at)[chain] > index);
        for at in low..self.done {
            let before = self.own.at(at).to_vec();
            if !raise(self.own.at_mut(at), clock) {
                break;
            }
            if !self.reads(at).is_empty() {
                self.dirty.entry(at).or_insert(before);
            }
        }
    }
}

fn includes(clock: &[i32], Position { chain, index }: Position) -> bool {
    clock[chain as usize] > index
}
