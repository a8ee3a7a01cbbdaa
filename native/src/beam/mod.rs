//! Orders by a beam search. Their definition is the twin in Python (`checkers/linearizability/beam/`), which says what each
//! thing is; this one takes the same steps.

pub mod evictions;
mod retreats;
pub mod sums;

pub use retreats::Swept;
