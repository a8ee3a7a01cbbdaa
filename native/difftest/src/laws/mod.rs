//! The properties that the algorithms must satisfy.

mod decisions;
mod keys;
mod replay;
mod search;

use crate::dice::Dice;
use crate::histories::{columns, Operation, LONG, LONGER, SMALL, WORD};
use crate::monitors::{history::Verdict, Algorithm, ALGORITHMS};
use crate::object::Object;
use decisions::Decisions;
use keys::Keys;
use replay::Replay;
use search::Search;

/// One generated test case.
pub trait Case {
    /// Runs the algorithm and returns its verdict on each object.
    fn verdicts(&self) -> Vec<Verdict>;
    /// Returns the reason why brute force rejects these verdicts, if it does.
    fn fault(&self, verdicts: &[Verdict]) -> Option<&'static str>;
    fn shown(&self) -> String;
}

pub struct Law {
    pub name: String,
    /// The percentage of histories that may be undecided.
    pub open_max: u64,
    /// The property runs one case per `rarity` requested histories.
    rarity: u64,
    draw: Box<dyn Fn(&mut Dice) -> Box<dyn Case>>,
}

impl Law {
    fn new<C: Case + 'static>(name: String, rarity: u64, draw: impl Fn(&mut Dice) -> C + 'static) -> Self {
        Self { name, open_max: 100, rarity, draw: Box::new(move |dice| Box::new(draw(dice))) }
    }

    pub fn is_called(&self, name: &str) -> bool {
        self.name == name || self.name.split('/').any(|part| part == name)
    }

    pub fn cases(&self, asked: u64) -> u64 {
        asked.div_ceil(self.rarity)
    }

    pub fn case(&self, seed: u64) -> Box<dyn Case> {
        (self.draw)(&mut Dice(seed))
    }
}

/// Returns the properties of the monitor named `algorithm` on this object.
pub fn direct<O: Object + Clone + 'static>(name: &str, algorithm: &str, object: O) -> Vec<Law> {
    let algorithm = named(algorithm);
    let decisions = |law: &str, rarity, shape| {
        let object = object.clone();
        Law::new(format!("{name}/{law}"), rarity, move |dice| Decisions::drawn(object.clone(), algorithm, shape, dice))
    };
    let other = object.clone();
    vec![
        Law { open_max: object.open_max(), ..decisions("small", 1, SMALL) },
        decisions("longer", 50, LONGER),
        decisions("word", 500, WORD),
        decisions("long", 2000, LONG),
        Law::new(format!("{name}/replay"), 25, move |dice| Replay::drawn(other.clone(), algorithm, dice)),
        Law::new(format!("{name}/keys"), 50, move |dice| Keys::drawn(object.clone(), algorithm, dice)),
    ]
}

/// Returns the property that a monitor refutes none of the histories from `draw`.
pub fn honest<O: Object + Clone + 'static>(
    name: &str,
    algorithm: &str,
    object: O,
    draw: fn(&mut Dice) -> Vec<Operation>,
) -> Law {
    let algorithm = named(algorithm);
    Law::new(name.into(), 200, move |dice| {
        let operations = columns(&object, draw(dice));
        Decisions { object: object.clone(), algorithm, operations, is_honest: true }
    })
}

fn named(algorithm: &str) -> Algorithm {
    ALGORITHMS.iter().find(|each| each.0 == algorithm).expect("the monitor exists").1
}

/// Returns the property of the search, for objects whose states are the numbers below `states`.
pub fn searched<O: Object<State = u32> + 'static>(name: &str, states: u32, object: fn(&mut Dice) -> O) -> Law {
    Law::new(format!("search/{name}"), 1, move |dice| Search::drawn(object(dice), states, dice))
}
