//! An order is repaired until it explains every answer. Its definition is its twin in Python
//! (`checkers/linearizability/repair/`), which says why it is sound; this one takes the same steps.

mod cache;
mod cells;
mod doers;
mod lineup;
mod precedences;
mod remedies;
mod row;
mod solver;

use crate::linearizability::Shard;
pub use cells::Joins;
use lineup::Lineup;
use remedies::Remedies;
use solver::Solver;
pub use solver::{PATIENCE, STEP};

/// No operation, no place; and where a pending operation ends.
const NONE: u32 = u32::MAX;

/// Is called now and then; where it fails, everything stops.
pub type Poll<'a, E> = &'a mut dyn FnMut() -> Result<(), E>;

/// What an operation does or sees: its kind, by the numbers of an object; a cell or an end; and a value.
pub type Fact = [i64; 3];

/// The facts of each form.
pub struct Facts<'a> {
    pub all: &'a [Fact],
    /// Where those of each form begin, and the end.
    pub starts: &'a [i64],
    /// Which may take no effect, although they end.
    pub optional: &'a [bool],
}

/// What kind of object it is.
pub enum Kind {
    Cells { start: i64, room: usize, joins: Joins },
    Row { room: usize, reach: usize },
}

/// What came of it.
pub struct Repaired {
    /// Of all operations, or as far as it came.
    pub order: Vec<u32>,
    pub steps: u64,
    /// The operation beyond which it did not come.
    pub stuck: Option<u32>,
    /// Operations that prove that there is no order; none where nothing does.
    pub proof: Vec<u32>,
}

/// What an order is played on.
trait Object {
    /// Lets it take effect; or else says what would have to be otherwise, and answers false.
    fn play(&mut self, each: u32, lineup: &Lineup, remedies: &mut Remedies) -> bool;

    /// Takes back the last one.
    fn undo(&mut self, each: u32);

    /// The operation of the shard that this one is about.
    fn about(&self, each: u32) -> u32 {
        each
    }

    /// The operations of the shard for which these were played.
    fn witness(&self, played: Vec<u32>) -> Vec<u32> {
        played
    }
}

/// Looks for an order of a shard.
pub fn repair<E>(shard: &Shard, facts: &Facts, kind: &Kind, poll: Poll<E>) -> Result<Repaired, E> {
    let of = |&form: &u32| &facts.all[facts.starts[form as usize] as usize..facts.starts[form as usize + 1] as usize];
    let optional: Vec<bool> = shard.form.iter().map(|&form| facts.optional[form as usize]).collect();
    let facts: Vec<&[Fact]> = shard.form.iter().map(of).collect();
    let place = |&at: &i64| u32::try_from(at).unwrap_or(NONE);
    let mut spans: Vec<_> = shard.began.iter().map(place).zip(shard.ended.iter().map(place)).collect();
    match kind {
        Kind::Cells { start, room, joins } => {
            let cells = cells::Cells::new(&facts, &spans, *start, joins, poll)?;
            if *room == 0 {
                return solved(cells, &spans, optional, shard.steps_max, poll);
            }
            let cache = cache::Cache::new(cells, &facts, &spans, *start, *room, poll)?;
            solved(cache, &spans, optional, shard.steps_max, poll)
        }
        Kind::Row { room, reach } => {
            let row = row::Row::new(&facts, &mut spans, *room, *reach, poll)?;
            solved(row, &spans, optional, shard.steps_max, poll)
        }
    }
}

fn solved<E>(
    object: impl Object,
    spans: &[(u32, u32)],
    optional: Vec<bool>,
    steps_max: u64,
    poll: Poll<E>,
) -> Result<Repaired, E> {
    poll()?;
    let lineup = Lineup::new(spans, optional);
    poll()?;
    Solver::new(object, lineup).run(steps_max, poll)
}
