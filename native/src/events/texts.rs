//! Interns values by their JSON text.

use std::hash::Hasher;
use std::hint::black_box;

use rustc_hash::FxHasher;

use super::ABSENT;

/// The number of texts looked up in one batch.
pub const BATCH_SIZE: usize = 256;
/// The largest number of slots that still fits into the CPU cache.
const CACHED_SLOTS_MAX: usize = 1 << 14;

/// Byte strings in one flat buffer.
pub struct List {
    bytes: Vec<u8>,
    bounds: Vec<usize>,
}

impl Default for List {
    fn default() -> Self {
        List { bytes: Vec::new(), bounds: vec![0] }
    }
}

impl List {
    pub fn count(&self) -> usize {
        self.bounds.len() - 1
    }

    pub fn get(&self, index: usize) -> &[u8] {
        &self.bytes[self.bounds[index]..self.bounds[index + 1]]
    }

    pub fn push(&mut self, text: &[u8]) {
        self.bytes.extend_from_slice(text);
        self.bounds.push(self.bytes.len());
    }
}

#[derive(Clone, Copy)]
struct Slot {
    hash: u32,
    code: i32,
}

const FREE: Slot = Slot { hash: 0, code: ABSENT };

/// An intern table with linear probing and batched lookups.
pub struct Texts {
    /// The texts in order of first occurrence. A text's code is its index.
    pub list: List,
    /// The accepted key sequences of maps, concatenated. Each set of keys has only one accepted order.
    pub maps: rustc_hash::FxHashSet<Vec<u8>>,
    slots: Vec<Slot>,
}

impl Default for Texts {
    fn default() -> Self {
        Texts { list: List::default(), maps: Default::default(), slots: vec![FREE; 64] }
    }
}

impl Texts {
    pub fn code(&mut self, text: &[u8]) -> i32 {
        self.code_of(text, hash(text))
    }

    /// Empties a batch and returns the codes of its texts. An empty text gets ABSENT.
    ///
    /// In a large table each lookup has three cache misses: slot, bounds and bytes. These are prefetched in loops with
    /// independent loads, so that the misses overlap.
    pub fn drain(&mut self, batch: &mut List) -> Vec<i32> {
        let texts = (0..batch.count()).map(|index| batch.get(index));
        let hashes: Vec<u32> = texts.clone().map(hash).collect();
        if self.slots.len() > CACHED_SLOTS_MAX {
            black_box(hashes.iter().fold(0, |all, &hash| all ^ self.slots[self.home(hash)].hash));
            let codes: Vec<i32> = hashes.iter().map(|&hash| self.slots[self.find(hash, |_| true)].code).collect();
            let begins: Vec<usize> = codes.iter().map(|&code| self.list.bounds[code.max(0) as usize]).collect();
            black_box(begins.iter().fold(0, |all, &begin| all ^ self.list.bytes[begin]));
        }
        let codes = texts
            .zip(hashes)
            .map(|(text, hash)| if text.is_empty() { ABSENT } else { self.code_of(text, hash) })
            .collect();
        batch.bytes.clear();
        batch.bounds.truncate(1);
        codes
    }

    fn code_of(&mut self, text: &[u8], hash: u32) -> i32 {
        if 2 * self.list.count() > self.slots.len() {
            self.grow();
        }
        let at = self.find(hash, |code| self.list.get(code) == text);
        if self.slots[at].code == ABSENT {
            self.slots[at] = Slot { hash, code: self.list.count() as i32 };
            self.list.push(text);
        }
        self.slots[at].code
    }

    fn home(&self, hash: u32) -> usize {
        hash as usize & (self.slots.len() - 1)
    }

    /// Returns the matching slot, or the free slot where the text belongs.
    fn find(&self, hash: u32, is_match: impl Fn(usize) -> bool) -> usize {
        let mut at = self.home(hash);
        loop {
            let slot = self.slots[at];
            if slot.code == ABSENT || (slot.hash == hash && is_match(slot.code as usize)) {
                return at;
            }
            at = (at + 1) & (self.slots.len() - 1);
        }
    }

    #[cold]
    fn grow(&mut self) {
        let more = vec![FREE; 2 * self.slots.len()];
        for slot in std::mem::replace(&mut self.slots, more).into_iter().filter(|slot| slot.code != ABSENT) {
            let at = self.find(slot.hash, |_| false);
            self.slots[at] = slot;
        }
    }
}

fn hash(text: &[u8]) -> u32 {
    let mut hasher = FxHasher::default();
    hasher.write(text);
    hasher.finish() as u32
}

/// Splits a JSON array of exactly two items.
pub fn split_pair(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let items = text.strip_prefix(b"[")?.strip_suffix(b"]")?;
    let (mut depth, mut is_quoted, mut is_escaped, mut comma) = (0, false, false, None);
    for (at, byte) in items.iter().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_quoted = !is_quoted,
            _ if is_quoted => is_escaped = *byte == b'\\',
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            b',' if depth == 0 && comma.replace(at).is_some() => return None,
            _ => {}
        }
    }
    comma.map(|at| (&items[..at], &items[at + 1..]))
}
