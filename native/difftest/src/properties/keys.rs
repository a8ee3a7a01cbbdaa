//! Property: with several objects and failed operations, each object gets the right verdict and first impossible event.

use super::Case;
use crate::definition::{core_error, has_order, is_linearization};
use crate::histories::{columns, generate, Operation, SMALL};
use crate::monitors::history::{decide, History, Verdict};
use crate::monitors::{Algorithm, Decision, Operations, NEVER, UNKNOWN};
use crate::object::{call, Encoding, Object};
use crate::rng::Rng;

/// An upper bound on the number of values in a small history.
const VALUES: usize = 16;
/// The distance between one object's events, which leaves positions for other objects and for failures.
const EVENT_SPACING: u32 = 64;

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
    pub fn generate(object: O, algorithm: Algorithm, rng: &mut Rng) -> Self {
        let (keys, mut rows) = (1 + rng.below(3) as usize, vec![]);
        for key in 0..keys {
            let (all, _) = generate(&object, rng, SMALL);
            let position = |position: u32| EVENT_SPACING * (position - 1) + key as u32;
            for each in 0..all.len() {
                let (began, has_failed) = (position(all.began[each]), all.is_pending(each) && rng.chance(40));
                let ended = match all.ended[each] {
                    NEVER if has_failed => began + EVENT_SPACING * rng.below(10) + (keys * (each + 1)) as u32,
                    NEVER => NEVER,
                    ended => position(ended),
                };
                let result = Some(all.result[each]).filter(|&result| result != UNKNOWN);
                rows.push(Row {
                    key,
                    operation: Operation { call: call(&all, each), began, ended, result },
                    has_failed,
                });
            }
        }
        rows.sort_by_key(|row| row.operation.began);
        Self { object, algorithm, keys, rows }
    }

    /// Returns an object's history before position `position`, and the indices that `rows` have in it.
    fn before(&self, position: u32, key: usize, rows: &[u32]) -> (Operations, Vec<u32>) {
        let (mut prefix, mut numbers) = (vec![], vec![NEVER; self.rows.len()]);
        for (row, number) in self.rows.iter().zip(&mut numbers) {
            let Operation { began, ended, .. } = row.operation;
            if row.key == key && began < position && !(row.has_failed && ended < position) {
                *number = prefix.len() as u32;
                prefix.push(Operation { ended: if ended < position { ended } else { NEVER }, ..row.operation });
            }
        }
        (columns(&self.object, prefix), rows.iter().map(|&row| numbers[row as usize]).collect())
    }

    fn verdict_error(&self, key: usize, verdict: &Verdict) -> Option<&'static str> {
        match verdict {
            Verdict::Order(order) => {
                let (operations, order) = self.before(NEVER, key, order);
                (!is_linearization(&self.object, &operations, &order)).then_some("the order is invalid")
            }
            Verdict::Refuted { event, core } => self.event_error(key, &self.rows[*event as usize], core),
            Verdict::Undecided => None,
            Verdict::InvalidOrder => Some("the order failed the replay"),
        }
    }

    fn event_error(&self, key: usize, event: &Row, core: &[u32]) -> Option<&'static str> {
        let position = event.operation.ended;
        if event.key != key || position == NEVER {
            return Some("the object has no such event");
        }
        let was_invoked = |&row: &u32| self.rows[row as usize].operation.began < position;
        let core: &Vec<u32> = &core.iter().copied().filter(was_invoked).collect();
        let ((operations, core), (earlier, _)) =
            (self.before(position + 1, key, core), self.before(position, key, &[]));
        if has_order(&self.object, &operations) {
            return Some("the event is possible");
        }
        let ends = self.rows.iter().filter(|row| row.key == key).map(|row| row.operation.ended);
        let is_open = |end: u32| self.algorithm.0(&self.before(end + 1, key, &[]).0) == Decision::Undecided;
        if !has_order(&self.object, &earlier) && !ends.filter(|&end| end < position).max().is_some_and(is_open) {
            return Some("an earlier event is impossible");
        }
        core_error(&self.object, &operations, &core)
    }

    fn column<Item>(&self, of: impl Fn(&Row) -> Item) -> Vec<Item> {
        self.rows.iter().map(of).collect()
    }

    /// Encodes the first operands (0), second operands (1) or results (2) as a column of `History`.
    fn encode(&self, which: usize) -> Vec<i32> {
        self.column(|&Row { operation: Operation { call, result, .. }, .. }| {
            let number = [call.first, call.second, result.unwrap_or(0)][which] as i32;
            match self.object.encodings(call.kind)[which] {
                Encoding::Number => -1 - number,
                Encoding::Value => number,
                Encoding::List => VALUES as i32 + number,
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
            kind: &self.column(|row| row.operation.call.kind),
            first: &self.encode(0),
            second: &self.encode(1),
            result: &self.encode(2),
            began: &self.column(|row| row.operation.began.into()),
            ended: &self.column(|row| if row.operation.ended == NEVER { -1 } else { row.operation.ended.into() }),
            failed: &self.column(|row| row.has_failed),
            values: VALUES,
            lists: (&elements, &starts),
            size: self.object.size(),
        };
        decide(&history, self.keys, self.algorithm)
    }

    fn find_error(&self, verdicts: &[Verdict]) -> Option<&'static str> {
        (0..self.keys).find_map(|key| self.verdict_error(key, &verdicts[key]))
    }

    fn describe(&self) -> String {
        self.rows.iter().enumerate().map(|(number, row)| format!("{number}: {row:?}\n")).collect()
    }
}
