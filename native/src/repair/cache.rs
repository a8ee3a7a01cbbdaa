//! Cells of which only those are kept that were used last.

use rustc_hash::FxHashMap;

use super::cells::{Cells, FINDS, LEAVES};
use super::doers::Doers;
use super::lineup::Lineup;
use super::remedies::Remedies;
use super::{Fact, Object, Poll, NONE};

/// In place of a cell: all of them.
const ALL: i64 = -1;

pub struct Cache<'a> {
    cells: Cells<'a>,
    facts: &'a [&'a [Fact]],
    is_use: Vec<bool>,
    users: Doers,
    room: usize,
    uses: Vec<u32>,
    /// Where those of each cell stand among the uses.
    last: FxHashMap<i64, Vec<usize>>,
}

impl<'a> Cache<'a> {
    pub fn new<E>(
        cells: Cells<'a>,
        facts: &'a [&'a [Fact]],
        spans: &[(u32, u32)],
        start: i64,
        room: usize,
        poll: Poll<E>,
    ) -> Result<Self, E> {
        let is_use: Vec<bool> = facts.iter().map(|mine| (mine[0][0], mine[0][2]) != (FINDS, start)).collect();
        let users = (0..).zip(facts).filter(|&(each, _)| is_use[each as usize]);
        let users =
            Doers::new(users.flat_map(|(each, mine)| [(ALL, each), (mine[0][1], each)]).collect(), spans, poll)?;
        Ok(Cache { cells, facts, is_use, users, room, uses: vec![], last: FxHashMap::default() })
    }

    fn cell(&self, each: u32) -> i64 {
        self.facts[each as usize][0][1]
    }

    /// Whether its cell is kept or gone as it says, by the others that were used since this use.
    fn fits(&self, each: u32, last: usize, lineup: &Lineup, remedies: &mut Remedies) -> bool {
        let (user, is_use, mut others) = (self.uses[last], self.is_use[each as usize], FxHashMap::default());
        for &other in &self.uses[last + 1..] {
            if others.len() == self.room {
                break;
            }
            others.entry(self.cell(other)).or_insert(other);
        }
        if is_use == (others.len() < self.room) {
            return true;
        }
        let times = (lineup.began(user), lineup.ended(each));
        remedies.defer(lineup, user, each);
        if is_use {
            for &other in others.values() {
                remedies.defer(lineup, other, each);
                remedies.swap(lineup, other, user);
            }
        } else {
            remedies.proof.push(NONE);
        }
        for other in self.users.open(if is_use { self.cell(each) } else { ALL }, times, lineup, remedies) {
            if is_use || !(others.contains_key(&self.cell(other)) || self.cell(other) == self.cell(each)) {
                remedies.between(lineup, user, other, each);
            }
        }
        false
    }
}

impl Object for Cache<'_> {
    fn play(&mut self, each: u32, lineup: &Lineup, remedies: &mut Remedies) -> bool {
        let ([kind, cell, _], is_use) = (self.facts[each as usize][0], self.is_use[each as usize]);
        let last = self.last.get(&cell).and_then(|uses| uses.last()).filter(|_| kind != LEAVES);
        if is_use && !self.cells.play(each, lineup, remedies) {
            return false;
        }
        if last.is_some_and(|&last| !self.fits(each, last, lineup, remedies)) {
            return false;
        }
        if is_use {
            self.last.entry(cell).or_default().push(self.uses.len());
            self.uses.push(each);
        }
        true
    }

    fn undo(&mut self, each: u32) {
        self.cells.undo(each);
        if self.is_use[each as usize] {
            self.uses.pop();
            self.last.get_mut(&self.cell(each)).and_then(Vec::pop);
        }
    }
}
