//! A row of different elements that come and go at its ends: queues with and without bounds, stacks, deques.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::doers::Doers;
use super::lineup::Lineup;
use super::remedies::Remedies;
use super::{Fact, Object, Poll, NONE};

const ADDS: i64 = 0;
const TAKES: i64 = 1;
const SEES: i64 = 2;
const EMPTY: i64 = 3;
const FULL: i64 = 4;
/// A take whose answer got lost: from when it begins, one element more may vanish at its end.
const LOST: i64 = 5;
const NOTHING: i64 = 6;
const VANISHES: i64 = 7;

/// So many of the elements that vanished last may have done so later.
const RECENT: usize = 32;

/// An element is known by the operation that adds it.
pub struct Row {
    /// Of each operation: its kind, its end, and its element.
    deeds: Vec<(i64, usize, u32)>,
    /// Of each element: who may take it at either end.
    takers: Vec<[u32; 2]>,
    changes: Doers,
    room: usize,
    reach: usize,
    held: VecDeque<u32>,
    /// Of each element that is gone: who took it, and from where.
    gone: Vec<(u32, usize)>,
    lost: [Vec<u32>; 2],
    vanished: [Vec<u32>; 2],
}

impl Row {
    /// Adds the operations by which elements may vanish to `spans`.
    pub fn new<E>(
        facts: &[&[Fact]],
        spans: &mut Vec<(u32, u32)>,
        room: usize,
        reach: usize,
        poll: Poll<E>,
    ) -> Result<Self, E> {
        let told = || (0..).zip(facts.iter().map(|mine| mine[0]));
        let adders: FxHashMap<i64, u32> =
            told().filter(|(_, fact)| fact[0] == ADDS).map(|(each, fact)| (fact[2], each)).collect();
        let (mut deeds, mut takers, mut lost) = (vec![], vec![[NONE; 2]; facts.len()], [vec![], vec![]]);
        for (each, [kind, end, value]) in told() {
            let (end, element) = (end as usize, *adders.get(&value).unwrap_or(&NONE));
            deeds.push((kind, end, element));
            if kind == LOST {
                lost[end].push(each);
                spans[each as usize].1 = spans[each as usize].0;
            } else if kind == TAKES && element != NONE && takers[element as usize] == [NONE; 2] {
                takers[element as usize][end] = each;
            }
        }
        for element in 0..facts.len() {
            if deeds[element].0 == ADDS && takers[element] == [NONE; 2] {
                for end in (0..2).filter(|&end| !lost[end].is_empty()) {
                    takers[element][end] = deeds.len() as u32;
                    deeds.push((VANISHES, end, element as u32));
                    spans.push((spans[element].0, NONE));
                }
            }
        }
        let changes = (0..).zip(&deeds).filter(|_| room > 0).map(|(each, deed)| (deed.0, each));
        let (changes, gone) = (Doers::new(changes.collect(), spans, poll)?, vec![(NONE, 0); facts.len()]);
        Ok(Row { deeds, takers, changes, room, reach, held: VecDeque::new(), gone, lost, vanished: [vec![], vec![]] })
    }

    /// Where the element stands that has so many others between it and this end.
    fn at(&self, end: usize, depth: usize) -> usize {
        if end == 0 {
            depth
        } else {
            self.held.len() - 1 - depth
        }
    }

    /// How the element could be away when this operation takes effect.
    fn to_be_away(&self, element: u32, each: u32, lineup: &Lineup, remedies: &mut Remedies) {
        remedies.defer(lineup, element, each);
        for taker in self.takers[element as usize].into_iter().filter(|&taker| taker != NONE) {
            remedies.bring(lineup, taker, each);
        }
    }

    /// How one element more could be there.
    fn to_be_full(&self, each: u32, lineup: &Lineup, remedies: &mut Remedies) {
        for kind in [ADDS, TAKES, VANISHES] {
            for other in self.changes.open(kind, lineup.spans[each as usize], lineup, remedies) {
                match (kind == ADDS, lineup.is_before(other, each)) {
                    (true, false) => remedies.bring(lineup, other, each),
                    (false, true) => remedies.defer(lineup, other, each),
                    _ => {}
                }
            }
        }
    }

    /// Where its element stands, if that is there and within reach.
    fn find(&self, each: u32, lineup: &Lineup, remedies: &mut Remedies) -> Option<usize> {
        let (_, end, element) = self.deeds[each as usize];
        if element == NONE {
            return None;
        }
        if !lineup.is_before(element, each) {
            remedies.bring(lineup, element, each);
            return None;
        }
        if self.gone[element as usize].0 != NONE {
            remedies.defer(lineup, self.gone[element as usize].0, each);
            return None;
        }
        let near = (0..self.reach).map(|depth| self.at(end, depth));
        let found = near.clone().find(|&at| self.held[at] == element);
        for other in near.take_while(|_| found.is_none()).map(|at| self.held[at]) {
            self.to_be_away(other, each, lineup, remedies);
            if self.deeds[other as usize].1 == self.deeds[element as usize].1 {
                let (first, second) =
                    if lineup.is_before(other, element) { (element, other) } else { (other, element) };
                remedies.swap(lineup, first, second);
            }
        }
        found
    }

    /// Whether it may come behind the last elements of a long row, by the times at which they are taken.
    fn fits(&self, each: u32, lineup: &Lineup, remedies: &mut Remedies) -> bool {
        let (end, near) = (self.deeds[each as usize].1, 2 * lineup.crowd as usize);
        if self.reach > 1 || self.held.len() < 2 * near || lineup.ended(each) == NONE {
            return true;
        }
        for other in (0..near).map(|depth| self.held[self.at(end, depth)]) {
            for (taken, side, blocking) in [(each, 1 - end, other), (other, end, each)] {
                let (taker, [front, back]) = (self.takers[taken as usize][side], self.takers[blocking as usize]);
                let later = front.min(back);
                let is_blocked = taker != NONE && (later == NONE || lineup.ended(taker) < lineup.began(later));
                if is_blocked && lineup.ended(taker) != NONE && self.deeds[other as usize].1 == end {
                    remedies.proof.push(taker);
                    remedies.defer(lineup, other, each);
                    if taken == other {
                        remedies.bring(lineup, taker, each);
                    }
                    return false;
                }
            }
        }
        true
    }

    /// Whether a take is left by which its element can vanish.
    fn may_vanish(&self, each: u32, end: usize, lineup: &Lineup, remedies: &mut Remedies) -> bool {
        let vanished = &self.vanished[end];
        let next = self.lost[end].get(vanished.len());
        if next.is_some_and(|&next| lineup.is_before(next, each)) {
            return true;
        }
        for &other in vanished.iter().rev().take(RECENT).chain([&each]) {
            remedies.cancel(lineup, other);
            if let Some(&next) = next {
                remedies.swap(lineup, next, other);
            }
        }
        if vanished.len() > RECENT {
            remedies.proof.push(NONE);
        }
        false
    }
}

impl Object for Row {
    fn play(&mut self, each: u32, lineup: &Lineup, remedies: &mut Remedies) -> bool {
        let (kind, end, element) = self.deeds[each as usize];
        let is_full = self.room > 0 && self.held.len() == self.room;
        match kind {
            ADDS if is_full => {
                self.held.iter().for_each(|&other| self.to_be_away(other, each, lineup, remedies));
                return false;
            }
            ADDS if !self.fits(each, lineup, remedies) => return false,
            ADDS if end == 0 => self.held.push_front(each),
            ADDS => self.held.push_back(each),
            EMPTY if !self.held.is_empty() => {
                self.to_be_away(self.held[0], each, lineup, remedies);
                return false;
            }
            FULL if !is_full => {
                self.to_be_full(each, lineup, remedies);
                return false;
            }
            EMPTY | FULL | LOST | NOTHING => {}
            SEES => return self.find(each, lineup, remedies).is_some(),
            _ => {
                let Some(at) = self.find(each, lineup, remedies) else { return false };
                if kind == VANISHES {
                    if !self.may_vanish(each, end, lineup, remedies) {
                        return false;
                    }
                    self.vanished[end].push(each);
                }
                self.held.remove(at);
                self.gone[element as usize] = (each, at);
            }
        }
        true
    }

    fn undo(&mut self, each: u32) {
        let (kind, end, element) = self.deeds[each as usize];
        if kind == ADDS {
            self.held.remove(self.at(end, 0));
        } else if kind == TAKES || kind == VANISHES {
            self.held.insert(self.gone[element as usize].1, element);
            self.gone[element as usize].0 = NONE;
        }
        if kind == VANISHES {
            self.vanished[end].pop();
        }
    }

    fn about(&self, each: u32) -> u32 {
        match self.deeds[each as usize] {
            (VANISHES, _, element) => element,
            _ => each,
        }
    }

    fn witness(&self, played: Vec<u32>) -> Vec<u32> {
        let mut lost = [self.lost[0].iter(), self.lost[1].iter()];
        let told = |each: u32| match self.deeds[each as usize] {
            (LOST, ..) => None,
            (VANISHES, end, _) => lost[end].next().copied(),
            _ => Some(each),
        };
        played.into_iter().filter_map(told).collect()
    }
}
