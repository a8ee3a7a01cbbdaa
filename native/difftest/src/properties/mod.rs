//! The properties that the algorithms must satisfy.

mod decisions;
mod keys;
mod replay;
mod search;

use crate::histories::{columns, Operation, LONG, LONGER, SMALL, WORD};
use crate::monitors::{history::Verdict, Algorithm, ALGORITHMS};
use crate::object::Object;
use crate::rng::Rng;
use decisions::Decisions;
use keys::Keys;
use replay::Replay;
use search::Search;

/// One generated test case.
pub trait Case {
    /// Runs the algorithm and returns its verdict on each object.
    fn verdicts(&self) -> Vec<Verdict>;
    /// Returns the reason why brute force rejects these verdicts, if it does.
    fn find_error(&self, verdicts: &[Verdict]) -> Option<&'static str>;
    fn describe(&self) -> String;
}

pub struct Property {
    pub name: String,
    /// The percentage of histories that may be undecided.
    pub undecided_percent_max: u64,
    /// The property runs one case per `rarity` requested histories.
    rarity: u64,
    draw: Box<dyn Fn(&mut Rng) -> Box<dyn Case>>,
}

impl Property {
    fn new<C: Case + 'static>(name: String, rarity: u64, draw: impl Fn(&mut Rng) -> C + 'static) -> Self {
        Self { name, undecided_percent_max: 100, rarity, draw: Box::new(move |rng| Box::new(draw(rng))) }
    }

    pub fn matches(&self, name: &str) -> bool {
        self.name == name || self.name.split('/').any(|part| part == name)
    }

    pub fn cases(&self, requested: u64) -> u64 {
        requested.div_ceil(self.rarity)
    }

    pub fn case(&self, seed: u64) -> Box<dyn Case> {
        (self.draw)(&mut Rng(seed))
    }
}

/// Returns the properties of the monitor named `algorithm` on this object.
pub fn monitor<O: Object + Clone + 'static>(name: &str, algorithm: &str, object: O) -> Vec<Property> {
    let algorithm = find_algorithm(algorithm);
    let decisions = |property: &str, rarity, shape| {
        let object = object.clone();
        Property::new(format!("{name}/{property}"), rarity, move |rng| {
            Decisions::generate(object.clone(), algorithm, shape, rng)
        })
    };
    let other = object.clone();
    vec![
        Property { undecided_percent_max: object.undecided_percent_max(), ..decisions("small", 1, SMALL) },
        decisions("longer", 50, LONGER),
        decisions("word", 500, WORD),
        decisions("long", 2000, LONG),
        Property::new(format!("{name}/replay"), 25, move |rng| Replay::generate(other.clone(), algorithm, rng)),
        Property::new(format!("{name}/keys"), 50, move |rng| Keys::generate(object.clone(), algorithm, rng)),
    ]
}

/// Returns the property that a monitor refutes none of the histories from `draw`.
pub fn never_refuted<O: Object + Clone + 'static>(
    name: &str,
    algorithm: &str,
    object: O,
    draw: fn(&mut Rng) -> Vec<Operation>,
) -> Property {
    let algorithm = find_algorithm(algorithm);
    Property::new(name.into(), 200, move |rng| {
        let operations = columns(&object, draw(rng));
        Decisions { object: object.clone(), algorithm, operations, is_linearizable: true }
    })
}

fn find_algorithm(algorithm: &str) -> Algorithm {
    ALGORITHMS.iter().find(|each| each.0 == algorithm).expect("the monitor exists").1
}

/// Returns the property of the search, for objects whose states are the numbers below `states`.
pub fn search_property<O: Object<State = u32> + 'static>(
    name: &str,
    states: u32,
    object: fn(&mut Rng) -> O,
) -> Property {
    Property::new(format!("search/{name}"), 1, move |rng| Search::generate(object(rng), states, rng))
}
