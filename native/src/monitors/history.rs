//! Runs a monitor on each object of a history, validates its linearizations, and locates its refutations.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::mem::{replace, take};
use std::sync::Arc;

use super::lists::Lists;
use super::{Algorithm, Decision, Operations, NEVER, UNKNOWN};
use crate::counting_sort::counting_sort;

/// All operations of a history, including failed ones, as integer columns in invocation order.
///
/// Each argument and result is one integer. A value is its code (0 for null), a list is `values` plus its index in
/// `lists`, and a plain number n is -1 - n.
pub struct History<'a> {
    /// The index of each operation's object.
    pub object: &'a [i32],
    pub kind: &'a [u8],
    pub first: &'a [i32],
    pub second: &'a [i32],
    pub result: &'a [i32],
    /// The position of each invocation in real-time order. All positions are distinct.
    pub began: &'a [i64],
    /// The position of each completion, or -1 if pending.
    pub ended: &'a [i64],
    /// Whether each operation failed. A failure is known only from its completion on.
    pub failed: &'a [bool],
    /// The number of value codes.
    pub values: usize,
    /// The concatenated value codes of all lists, and the offsets that delimit them.
    pub lists: (&'a [i32], &'a [i64]),
    /// The capacity of each object, or 0 if it is unbounded.
    pub size: u32,
}

/// The verdict on one object, with operations as row indices.
#[derive(Debug, PartialEq, Eq)]
pub enum Verdict {
    Order(Vec<u32>),
    /// The completion of row `event` is the first impossible event, and the rows in `core` prove it.
    Refuted {
        event: u32,
        core: Vec<u32>,
    },
    Undecided,
    /// The monitor produced an order that failed validation.
    InvalidOrder,
}

/// Returns a verdict for each object. The earliest refutation holds the history's first impossible event.
pub fn decide(history: &History, objects: usize, algorithm: Algorithm) -> Vec<Verdict> {
    let rows = history.object.iter().enumerate().map(|(row, &object)| (object as usize, row as u32));
    let (rows, starts) = counting_sort(rows, objects);
    let mut codes = Codes::new(history);
    starts
        .windows(2)
        .map(|bounds| verdict(history, &rows[bounds[0] as usize..bounds[1] as usize], algorithm, &mut codes))
        .collect()
}

fn verdict(history: &History, rows: &[u32], (decide, is_valid_order): Algorithm, codes: &mut Codes) -> Verdict {
    let (operations, selected) = history.prefix(i64::MAX, rows, codes);
    let to_rows = |numbers: Vec<u32>| numbers.into_iter().map(|each| selected[each as usize]).collect();
    match decide(&operations) {
        Decision::Order(order) if !is_valid_order(&operations, &order) => Verdict::InvalidOrder,
        Decision::Order(order) => Verdict::Order(to_rows(order)),
        Decision::Core(core) => first_impossible(history, rows, decide, codes, to_rows(core)),
        Decision::Undecided => Verdict::Undecided,
    }
}

/// Finds the first impossible event by bisection, given a `core` of the whole history.
///
/// Bisection works because every prefix of a linearizable history is linearizable. The event is usually the core's last
/// completion, so that one and its predecessor are tried first. It is later if an operation that was still open could
/// have explained the core.
fn first_impossible(
    history: &History,
    rows: &[u32],
    decide: fn(&Operations) -> Decision,
    codes: &mut Codes,
    mut core: Vec<u32>,
) -> Verdict {
    let mut ends: Vec<u32> = rows.iter().copied().filter(|&row| history.ended[row as usize] >= 0).collect();
    ends.sort_unstable_by_key(|&row| history.ended[row as usize]);
    let core_end = core.iter().map(|&row| history.ended[row as usize]).max().unwrap_or(i64::MAX);
    let likely = ends.partition_point(|&row| history.ended[row as usize] < core_end);
    let (mut low, mut high, mut guesses) = (0, ends.len() - 1, [likely, likely.saturating_sub(1)].into_iter());
    while low < high {
        let guess = guesses.find(|guess| (low..high).contains(guess));
        let middle = guess.unwrap_or((low + high) / 2);
        let (operations, selected) = history.prefix(history.ended[ends[middle] as usize], rows, codes);
        match decide(&operations) {
            Decision::Core(smaller) => {
                (core, high) = (smaller.iter().map(|&each| selected[each as usize]).collect(), middle)
            }
            Decision::Undecided if guess.is_some() => {}
            _ => low = middle + 1,
        }
    }
    Verdict::Refuted { event: ends[low], core }
}

impl History<'_> {
    /// Returns the prefix of `rows` up to position `position` as operations, and the row of each operation.
    fn prefix(&self, position: i64, rows: &[u32], codes: &mut Codes) -> (Operations, Vec<u32>) {
        let ended = |row: u32| Some(self.ended[row as usize]).filter(|&end| end >= 0 && end <= position);
        let is_included =
            |&row: &u32| self.began[row as usize] <= position && !(self.failed[row as usize] && ended(row).is_some());
        let selected: Vec<u32> = rows.iter().copied().filter(is_included).collect();
        codes.next_object();
        let mut operations = Operations {
            kind: selected.iter().map(|&row| self.kind[row as usize]).collect(),
            first: selected.iter().map(|&row| codes.encode(self.first[row as usize])).collect(),
            second: selected.iter().map(|&row| codes.encode(self.second[row as usize])).collect(),
            size: self.size,
            ..Operations::default()
        };
        let result = |&row: &u32| if ended(row).is_some() { codes.encode(self.result[row as usize]) } else { UNKNOWN };
        operations.result = selected.iter().map(result).collect();
        (operations.began, operations.ended) =
            renumber_positions(selected.iter().map(|&row| (self.began[row as usize], ended(row))));
        operations.lists = Arc::new(take(&mut codes.lists));
        (operations, selected)
    }
}

/// Renumbers invocations (ascending) and completions densely from 1. O(n log k) for k concurrent operations.
fn renumber_positions(spans: impl ExactSizeIterator<Item = (i64, Option<i64>)>) -> (Vec<u32>, Vec<u32>) {
    let (mut began, mut ended) = (Vec::with_capacity(spans.len()), vec![NEVER; spans.len()]);
    let (mut open, mut position) = (BinaryHeap::new(), 0);
    for (each, (begin, end)) in spans.enumerate() {
        assign_completions(&mut open, begin, &mut position, &mut ended);
        position += 1;
        began.push(position);
        open.extend(end.map(|end| Reverse((end, each))));
    }
    assign_completions(&mut open, i64::MAX, &mut position, &mut ended);
    (began, ended)
}

/// Assigns the next positions to the operations that complete before `until`.
fn assign_completions(open: &mut BinaryHeap<Reverse<(i64, usize)>>, until: i64, position: &mut u32, ended: &mut [u32]) {
    while open.peek().is_some_and(|Reverse((end, _))| *end < until) {
        let Some(Reverse((_, each))) = open.pop() else { return };
        *position += 1;
        ended[each] = *position;
    }
}

/// Renumbers value codes and list indices so that they are dense within each object.
struct Codes<'a> {
    /// For each value and each list: the last object that used it, and its code in that object.
    of_values: Vec<(u32, u32)>,
    of_lists: Vec<(u32, u32)>,
    object: u32,
    values: u32,
    source_lists: (&'a [i32], &'a [i64]),
    lists: Lists,
}

impl<'a> Codes<'a> {
    fn new(history: &History<'a>) -> Self {
        let (of_values, of_lists) = (vec![(0, 0); history.values], vec![(0, 0); history.lists.1.len() - 1]);
        Self { of_values, of_lists, object: 0, values: 1, source_lists: history.lists, lists: Lists::default() }
    }

    /// Starts a new object, in which only null has a code.
    fn next_object(&mut self) {
        (self.object, self.values) = (self.object + 1, 1);
        self.of_values[0] = (self.object, 0);
    }

    fn encode(&mut self, value: i32) -> u32 {
        if value < 0 {
            return (-1 - value) as u32;
        }
        let Self { of_values, of_lists, object, values, source_lists: (elements, starts), lists } = self;
        let count = of_values.len();
        let mut code = |value: i32| code_once(&mut of_values[value as usize], *object, || replace(values, *values + 1));
        let Some(list) = (value as usize).checked_sub(count) else { return code(value) };
        let elements = &elements[starts[list] as usize..starts[list + 1] as usize];
        code_once(&mut of_lists[list], *object, || lists.push(elements.iter().copied().map(code)))
    }
}

/// Returns an entry's code in `object`, assigning a new one on its first use there.
fn code_once(entry: &mut (u32, u32), object: u32, new: impl FnOnce() -> u32) -> u32 {
    if entry.0 != object {
        *entry = (object, new());
    }
    entry.1
}
