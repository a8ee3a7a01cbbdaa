//! The interface of the sequential reference objects.

use std::hash::Hash;

use crate::monitors::{lists::Lists, Operations};
use crate::rng::Rng;

/// An operation's kind and two operands, as in `Operations`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Call {
    pub kind: u8,
    pub first: u32,
    pub second: u32,
}

/// The meaning of an encoded operand or result.
pub enum Encoding {
    Number,
    Value,
    List,
}

/// A sequential object. It shares no code with the monitors or with their replay validation.
pub trait Object {
    type State: Clone + Default + Ord + Hash;

    fn start(&self) -> Self::State {
        Self::State::default()
    }

    /// Returns every possible (next state, result) of a call.
    fn outcomes(&self, state: &Self::State, call: Call) -> Vec<(Self::State, u32)>;

    /// Returns whether the call blocks instead of returning this result.
    fn blocks(&self, _result: u32) -> bool {
        false
    }

    /// Draws a client's next call. `fresh` is a value that has not been used yet.
    fn draw(&self, rng: &mut Rng, state: &Self::State, fresh: u32) -> Call;

    /// Draws a result that a faulty object might return. The default is a small value.
    fn wrong_result(&self, rng: &mut Rng, _call: Call) -> u32 {
        rng.below(6)
    }

    /// Returns the encodings of the two operands and the result.
    fn encodings(&self, _kind: u8) -> [Encoding; 3] {
        [Encoding::Number, Encoding::Number, Encoding::Number]
    }

    /// Returns the lists that results refer to, by code.
    fn lists(&self) -> Lists {
        Lists::default()
    }

    /// Returns the capacity, or 0 if it is unbounded.
    fn size(&self) -> u32 {
        0
    }

    /// Returns the percentage of small histories that the monitor may leave undecided.
    fn undecided_percent_max(&self) -> u64 {
        10
    }

    /// Returns whether removing this operation preserves linearizability, so that it cannot invalidate the core.
    fn is_independent(&self, _operations: &Operations, _each: usize, _core: &[u32]) -> bool {
        false
    }
}

pub fn call(operations: &Operations, each: usize) -> Call {
    Call { kind: operations.kind[each], first: operations.first[each], second: operations.second[each] }
}
