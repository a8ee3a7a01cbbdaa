//! What an object does, told one call at a time.

use std::hash::Hash;

use crate::dice::Dice;
use crate::monitors::{lists::Lists, Operations};

/// What is asked of an object: its deed and two operands, as in `Operations`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Call {
    pub deed: u8,
    pub first: u32,
    pub second: u32,
}

/// What a number stands for that is given or answered.
pub enum Told {
    Number,
    Value,
    List,
}

/// A sequential object. It shares no code with the algorithms, nor with what replays their orders.
pub trait Object {
    type State: Clone + Default + Ord + Hash;

    fn start(&self) -> Self::State {
        Self::State::default()
    }

    /// All that may come of a call: the state afterwards, and the answer.
    fn outcomes(&self, state: &Self::State, call: Call) -> Vec<(Self::State, u32)>;

    /// Whether a client is kept waiting rather than given this answer.
    fn waits(&self, _answer: u32) -> bool {
        false
    }

    /// What a client may ask next. `fresh` is a value that nobody gave to the object before.
    fn draw(&self, dice: &mut Dice, state: &Self::State, fresh: u32) -> Call;

    /// What a broken object may answer to this call; by default some small value.
    fn lie(&self, dice: &mut Dice, _call: Call) -> u32 {
        dice.below(6)
    }

    /// What the two operands and the answer of a deed are.
    fn tells(&self, _deed: u8) -> [Told; 3] {
        [Told::Number, Told::Number, Told::Number]
    }

    /// The lists that it has answered, by their codes.
    fn lists(&self) -> Lists {
        Lists::default()
    }

    /// How much it has room for; 0 where that is not limited.
    fn size(&self) -> u32 {
        0
    }

    /// How many of a hundred small histories the algorithm may leave open.
    fn open_max(&self) -> u64 {
        10
    }

    /// Whether a right history stays right without this operation, so that it says nothing against what a core proves.
    fn is_apart(&self, _operations: &Operations, _each: usize, _core: &[u32]) -> bool {
        false
    }
}

pub fn call(operations: &Operations, each: usize) -> Call {
    Call { deed: operations.deed[each], first: operations.first[each], second: operations.second[each] }
}
