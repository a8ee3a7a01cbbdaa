//! What would have to be otherwise in an order, and what is tried first.

use super::lineup::Lineup;
use super::NONE;

/// Its cost, who would come first, and who behind.
pub type Pair = (u64, u32, u32);

/// Pairs that stand the wrong way round, of which one is the right way round in every linearization.
#[derive(Clone, Default)]
pub struct Remedies {
    pub pairs: Vec<Pair>,
    /// The operations by which that is so; NONE among them says that it is a guess.
    pub proof: Vec<u32>,
    /// What is added to the cost of the next ones.
    pub toll: u64,
}

/// From this cost on a remedy uses up an operation that nobody answered, or reaches far back.
pub const DEAR: u64 = 512;
/// The cost of taking the effect from one.
const CANCELLING: u64 = 300;
/// A proof of more operations is not kept.
const PROOF_MAX: usize = 256;

impl Remedies {
    pub fn extend(&mut self, other: &Remedies) {
        self.pairs.extend(&other.pairs);
        self.proof.extend(&other.proof);
    }

    /// Each pair once, the cheapest first; and each operation of the proof once.
    pub fn tidied(mut self) -> Self {
        self.pairs.sort_unstable_by_key(|&(cost, first, second)| (first, second, cost));
        self.pairs.dedup_by_key(|&mut (_, first, second)| (first, second));
        self.pairs.sort_unstable();
        self.proof.sort_unstable();
        self.proof.dedup();
        if self.proof.len() > PROOF_MAX || self.proof.last() == Some(&NONE) {
            self.proof = vec![NONE];
        }
        self
    }

    /// The one comes before the other, if the times allow.
    pub fn swap(&mut self, lineup: &Lineup, first: u32, second: u32) {
        self.proof.extend([first, second]);
        if lineup.ended(second) >= lineup.began(first) {
            self.pairs.push((self.toll + cost(lineup, first, second), first, second));
        }
    }

    /// It takes effect before that one.
    pub fn bring(&mut self, lineup: &Lineup, each: u32, before: u32) {
        let is_off = lineup.place(each) < lineup.place(before);
        self.swap(lineup, each, if is_off { each + lineup.count } else { before });
    }

    /// It takes effect between these two; NONE is the beginning.
    pub fn between(&mut self, lineup: &Lineup, after: u32, each: u32, before: u32) {
        if after != NONE && lineup.place(each) < lineup.place(after) {
            self.swap(lineup, after, each);
        } else if each != after && each != before {
            self.bring(lineup, each, before);
        }
    }

    /// It takes no effect before that one.
    pub fn defer(&mut self, lineup: &Lineup, each: u32, behind: u32) {
        self.swap(lineup, behind, each);
        self.cancel(lineup, each);
    }

    /// It takes no effect, if it is pending.
    pub fn cancel(&mut self, lineup: &Lineup, each: u32) {
        if lineup.optional[each as usize] {
            self.swap(lineup, each + lineup.count, each);
        }
    }
}

fn cost(lineup: &Lineup, first: u32, second: u32) -> u64 {
    let (is_new, is_pending) = (lineup.place(first) == NONE, lineup.ended(first) == NONE);
    let back = lineup.order.len() as u64 - u64::from(lineup.place(second));
    let far = if lineup.ended(second) == NONE || (is_pending && !is_new) {
        back * DEAR / lineup.crowd
    } else {
        back.min(u64::from(lineup.place(first) - lineup.place(second)))
    };
    let early = u64::from(lineup.began(first).saturating_sub(lineup.now())) / lineup.crowd * DEAR;
    let entry = match (is_new, is_pending) {
        (false, _) => 0,
        (true, false) => (u64::from(lineup.ended(first) - lineup.now()) / 8).min(DEAR / 2),
        (true, true) if first >= lineup.count => CANCELLING,
        (true, true) => DEAR,
    };
    far + early + entry
}
