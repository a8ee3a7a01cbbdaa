//! What has been settled about who comes before whom, why, and what follows from it.

use std::collections::BTreeSet;

use super::lineup::Lineup;
use super::remedies::Remedies;
use super::NONE;

/// The last choice that a precedence rests on, from 1, and its number among those that do.
pub type Name = (u32, u32);

const BY_TIME: Name = (NONE, NONE);

struct Precedence {
    first: u32,
    second: u32,
    reasons: Vec<Name>,
    /// The remedies without which it follows, and its proof.
    unless: Remedies,
}

pub struct Precedences {
    levels: Vec<Vec<Precedence>>,
    behind: Vec<Vec<(u32, Name)>>,
    ahead: Vec<Vec<u32>>,
    /// Of each operation: the last walk that reached it, from where, and by what.
    reached: Vec<(u64, u32, Name)>,
    walks: u64,
    /// How many operations the walks came by.
    pub work: u64,
}

impl Precedences {
    pub fn new(count: usize) -> Self {
        let (behind, ahead) = (vec![vec![]; count], vec![vec![]; count]);
        Self { levels: vec![vec![]], behind, ahead, reached: vec![(0, 0, BY_TIME); count], walks: 0, work: 0 }
    }

    /// Settles a pair by choice.
    pub fn choose(&mut self, first: u32, second: u32) {
        self.levels.push(vec![]);
        self.add(self.levels.len() - 1, Precedence { first, second, reasons: vec![], unless: Remedies::default() });
    }

    /// Settles a pair that follows from others.
    pub fn conclude(&mut self, first: u32, second: u32, reasons: Vec<Name>, mut unless: Remedies) {
        let level = reasons.iter().map(|name| name.0).max().unwrap_or(0);
        for &name in reasons.iter().filter(|_| level == 0) {
            unless.extend(&self.named(name).unless);
        }
        self.add(level as usize, Precedence { first, second, reasons, unless: unless.tidied() });
    }

    fn add(&mut self, level: usize, precedence: Precedence) {
        let name = (level as u32, self.levels[level].len() as u32);
        self.behind[precedence.first as usize].push((precedence.second, name));
        self.ahead[precedence.second as usize].push(precedence.first);
        self.levels[level].push(precedence);
    }

    fn named(&self, (level, number): Name) -> &Precedence {
        &self.levels[level as usize][number as usize]
    }

    /// Takes back this choice and all later ones; 0 is everything.
    pub fn retract(&mut self, level: u32) {
        for Precedence { first, second, .. } in self.levels.drain(level as usize..).flatten() {
            self.behind[first as usize].retain(|&(other, _)| other != second);
            self.ahead[second as usize].retain(|&other| other != first);
            if level == 0 {
                (self.behind[first as usize], self.ahead[second as usize]) = (vec![], vec![]);
            }
        }
        self.levels.resize_with(self.levels.len().max(1), Vec::new);
    }

    /// Whether `from` has to come before `to`, as it does now; adds why to `reasons`.
    pub fn leads(&mut self, from: u32, to: u32, lineup: &Lineup, reasons: &mut Vec<Name>) -> bool {
        self.walks += 1;
        let (walk, mut soonest) = (self.walks, from);
        self.reached[from as usize].0 = walk;
        let until = lineup.order.len().min(lineup.place(to) as usize);
        for &each in &lineup.order[lineup.place(from) as usize..until] {
            self.work += 1;
            if lineup.ended(soonest) < lineup.began(each) {
                self.reached[each as usize] = (walk, soonest, BY_TIME);
            } else if self.reached[each as usize].0 != walk {
                continue;
            }
            if lineup.ended(each) < lineup.ended(soonest) {
                soonest = each;
            }
            if lineup.ended(each) < lineup.began(to) {
                self.reached[to as usize] = (walk, each, BY_TIME);
            }
            for &(other, name) in &self.behind[each as usize] {
                if self.reached[other as usize].0 != walk {
                    self.reached[other as usize] = (walk, each, name);
                }
            }
            if self.reached[to as usize].0 == walk {
                let mut at = to;
                while at != from {
                    let (_, before, name) = self.reached[at as usize];
                    reasons.extend((name != BY_TIME).then_some(name));
                    at = before;
                }
                return true;
            }
        }
        false
    }

    /// Moves `first`, with all that has to come before it, to where `second` stands; answers how many those are.
    pub fn bring_forward(&mut self, first: u32, second: u32, lineup: &mut Lineup) -> usize {
        self.walks += 1;
        self.reached[first as usize].0 = self.walks;
        let (low, high) = (lineup.place(second) as usize, lineup.place(first) as usize);
        let (mut moved, mut latest) = (vec![], 0);
        for at in (low..=high).rev() {
            let each = lineup.order[at];
            if self.reached[each as usize].0 == self.walks || lineup.ended(each) < latest {
                latest = latest.max(lineup.began(each));
                self.ahead[each as usize].iter().for_each(|&other| self.reached[other as usize].0 = self.walks);
                moved.push(each);
            } else {
                lineup.order[at + moved.len()] = each;
            }
        }
        moved.reverse();
        lineup.order[low..low + moved.len()].copy_from_slice(&moved);
        (low..=high).for_each(|at| lineup.places[lineup.order[at] as usize] = at as u32);
        moved.len()
    }

    /// These cannot all hold: takes back the last choice among them, and answers what is learnt; no pair where there is none.
    pub fn learn(&mut self, reasons: Vec<Name>, mut lesson: Remedies) -> Remedies {
        let (mut left, mut pairs, mut last) = (BTreeSet::from_iter(reasons), vec![], None);
        while let Some(name) = left.pop_last() {
            let precedence = self.named(name);
            if name.0 == 0 {
                lesson.extend(&precedence.unless);
            } else if last.is_none() && left.last().is_some_and(|other| other.0 == name.0) {
                lesson.extend(&precedence.unless);
                left.extend(&precedence.reasons);
            } else {
                last = last.or(Some(name.0));
                lesson.proof.extend([precedence.first, precedence.second]);
                pairs.push((0, precedence.second, precedence.first));
            }
        }
        self.retract(last.unwrap_or(0));
        let mut lesson = lesson.tidied();
        lesson.pairs.splice(..0, pairs);
        lesson
    }
}
