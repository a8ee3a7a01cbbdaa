//! Property: with several objects and failed operations, each object gets the right verdict and first impossible event.

use super::Case;
use crate::definition::{fault_of_core, has_order, is_explained};
use crate::dice::Dice;
use crate::histories::{columns, drawn, Operation, SMALL};
use crate::monitors::history::{decide, History, Verdict};
use crate::monitors::{Algorithm, Decision, Operations, NEVER, UNTOLD};
use crate::object::{call, Object, Told};

/// An upper bound on the number of values in a small history.
const VALUES: usize = 16;
/// The distance between one object's events, which leaves positions for other objects and for failures.
const APART: u32 = 64;

#[derive(Debug)]
struct Row {
    key: usize,
    operation: Operation,
    has_failed: bool,
}

pub struct Keys<O> {
    object: O,
    algorithm: Algorithm,
    keys: usize,
    rows: Vec<Row>,
}

impl<O: Object> Keys<O> {
    pub fn drawn(object: O, algorithm: Algorithm, dice: &mut Dice) -> Self {
        let (keys, mut rows) = (1 + dice.below(3) as usize, vec![]);
        for key in 0..keys {
            let (all, _) = drawn(&object, dice, SMALL);
            let place = |place: u32| APART * (place - 1) + key as u32;
            for each in 0..all.len() {
                let (began, has_failed) = (place(all.began[each]), all.is_pending(each) && dice.chance(40));
                let ended = match all.ended[each] {
                    NEVER if has_failed => began + APART * dice.below(10) + (keys * (each + 1)) as u32,
                    NEVER => NEVER,
                    ended => place(ended),
                };
                let answer = Some(all.answer[each]).filter(|&answer| answer != UNTOLD);
                rows.push(Row {
                    key,
                    operation: Operation { call: call(&all, each), began, ended, answer },
                    has_failed,
                });
            }
        }
        rows.sort_by_key(|row| row.operation.began);
        Self { object, algorithm, keys, rows }
    }

    /// Returns an object's history before position `place`, and the indices that `rows` have in it.
    fn before(&self, place: u32, key: usize, rows: &[u32]) -> (Operations, Vec<u32>) {
        let (mut known, mut numbers) = (vec![], vec![NEVER; self.rows.len()]);
        for (row, number) in self.rows.iter().zip(&mut numbers) {
            let Operation { began, ended, .. } = row.operation;
            if row.key == key && began < place && !(row.has_failed && ended < place) {
                *number = known.len() as u32;
                known.push(Operation { ended: if ended < place { ended } else { NEVER }, ..row.operation });
            }
        }
        (columns(&self.object, known), rows.iter().map(|&row| numbers[row as usize]).collect())
    }

    fn fault_of(&self, key: usize, verdict: &Verdict) -> Option<&'static str> {
        match verdict {
            Verdict::Order(order) => {
                let (operations, order) = self.before(NEVER, key, order);
                (!is_explained(&self.object, &operations, &order)).then_some("the order is invalid")
            }
            Verdict::Refuted { event, core } => self.fault_of_event(key, &self.rows[*event as usize], core),
            Verdict::Open => None,
            Verdict::Wrong => Some("the order failed the replay"),
        }
    }

    fn fault_of_event(&self, key: usize, event: &Row, core: &[u32]) -> Option<&'static str> {
        let place = event.operation.ended;
        if event.key != key || place == NEVER {
            return Some("the object has no such event");
        }
        let had_begun = |&row: &u32| self.rows[row as usize].operation.began < place;
        let core: &Vec<u32> = &core.iter().copied().filter(had_begun).collect();
        let ((operations, core), (earlier, _)) = (self.before(place + 1, key, core), self.before(place, key, &[]));
        if has_order(&self.object, &operations) {
            return Some("the event is possible");
        }
        let ends = self.rows.iter().filter(|row| row.key == key).map(|row| row.operation.ended);
        let is_open = |end: u32| self.algorithm.0(&self.before(end + 1, key, &[]).0) == Decision::Open;
        if !has_order(&self.object, &earlier) && !ends.filter(|&end| end < place).max().is_some_and(is_open) {
            return Some("an earlier event is impossible");
        }
        fault_of_core(&self.object, &operations, &core)
    }

    fn column<Thing>(&self, of: impl Fn(&Row) -> Thing) -> Vec<Thing> {
        self.rows.iter().map(of).collect()
    }

    /// Encodes the first operands (0), second operands (1) or results (2) as a column of `History`.
    fn told(&self, which: usize) -> Vec<i32> {
        self.column(|&Row { operation: Operation { call, answer, .. }, .. }| {
            let number = [call.first, call.second, answer.unwrap_or(0)][which] as i32;
            match self.object.tells(call.deed)[which] {
                Told::Number => -1 - number,
                Told::Value => number,
                Told::List => VALUES as i32 + number,
            }
        })
    }
}

impl<O: Object> Case for Keys<O> {
    fn verdicts(&self) -> Vec<Verdict> {
        let lists = self.object.lists();
        let elements: Vec<i32> = lists.elements.iter().map(|&each| each as i32).collect();
        let starts: Vec<i64> = lists.starts.iter().map(|&each| each.into()).collect();
        let history = History {
            object: &self.column(|row| row.key as i32),
            deed: &self.column(|row| row.operation.call.deed),
            first: &self.told(0),
            second: &self.told(1),
            answer: &self.told(2),
            began: &self.column(|row| row.operation.began.into()),
            ended: &self.column(|row| if row.operation.ended == NEVER { -1 } else { row.operation.ended.into() }),
            failed: &self.column(|row| row.has_failed),
            values: VALUES,
            lists: (&elements, &starts),
            size: self.object.size(),
        };
        decide(&history, self.keys, self.algorithm)
    }

    fn fault(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        (0..self.keys).find_map(|key| self.fault_of(key, &verdicts[key]))
    }

    fn shown(&self) -> String {
        self.rows.iter().enumerate().map(|(number, row)| format!("{number}: {row:?}\n")).collect()
    }
}
