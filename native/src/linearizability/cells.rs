//! The native model of registers and key-value maps. A state is the code of a value.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;

use super::Model;

/// The value of an absent key.
pub const NULL: u32 = 0;
pub const FALSE: u32 = 1;
pub const TRUE: u32 = 2;
/// A result that matches anything.
pub const ANY: u32 = u32::MAX;

/// An operation on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpKind {
    Read,
    Write {
        value: u32,
    },
    Cas {
        old: u32,
        new: u32,
    },
    Append {
        value: u32,
    },
    /// An operation that no register supports.
    Impossible,
}

/// An operation signature: its kind, its result, and whether it may also have had no effect.
#[derive(Clone, Copy, Debug)]
pub struct OpSignature {
    pub kind: OpKind,
    pub result: u32,
    pub optional: bool,
}

/// The data shared by all registers of a history.
pub struct Table {
    pub signatures: Vec<OpSignature>,
    /// The value that a read of an absent key returns.
    pub absent_reads: u32,
    /// The text of each string value. Only needed if the history has appends.
    pub texts: Vec<Option<String>>,
    codes: HashMap<String, u32>,
}

impl Table {
    pub fn new(signatures: Vec<OpSignature>, absent_reads: u32, texts: Vec<Option<String>>) -> Self {
        let indexed = texts.iter().enumerate();
        let codes = indexed.filter_map(|(code, text)| Some((text.clone()?, code as u32))).collect();
        Table { signatures, absent_reads, texts, codes }
    }
}

/// The model of one register. Strings created by appends get new codes on demand.
pub struct Cells {
    table: Arc<Table>,
    created: Vec<String>,
    created_codes: HashMap<String, u32>,
    appended: HashMap<(u32, u32), u32>,
}

impl Cells {
    pub fn new(table: Arc<Table>) -> Self {
        Cells { table, created: Vec::new(), created_codes: HashMap::new(), appended: HashMap::new() }
    }

    /// Returns the next state and the result, or None if the operation is impossible.
    #[inline]
    fn apply(&mut self, state: u32, kind: OpKind) -> Option<(u32, u32)> {
        let current = if state == NULL { self.table.absent_reads } else { state };
        match kind {
            OpKind::Read => Some((state, current)),
            OpKind::Write { value } => Some((value, NULL)),
            OpKind::Cas { old, new } if current == old => Some((new, TRUE)),
            OpKind::Cas { .. } => Some((state, FALSE)),
            OpKind::Append { value } => Some((self.append(current, value)?, NULL)),
            OpKind::Impossible => None,
        }
    }

    fn append(&mut self, current: u32, value: u32) -> Option<u32> {
        if let Some(&cached) = self.appended.get(&(current, value)) {
            return Some(cached);
        }
        let prefix = if current == NULL { "" } else { self.text(current)? };
        let text = [prefix, self.text(value)?].concat();
        let code = self.intern(text);
        self.appended.insert((current, value), code);
        Some(code)
    }

    fn text(&self, code: u32) -> Option<&str> {
        match self.table.texts.get(code as usize) {
            Some(text) => text.as_deref(),
            None => self.created.get(code as usize - self.table.texts.len()).map(String::as_str),
        }
    }

    fn intern(&mut self, text: String) -> u32 {
        if let Some(&code) = self.table.codes.get(&text).or_else(|| self.created_codes.get(&text)) {
            return code;
        }
        let code = (self.table.texts.len() + self.created.len()) as u32;
        self.created.push(text.clone());
        self.created_codes.insert(text, code);
        code
    }
}

impl Model for Cells {
    type Error = Infallible;

    #[inline]
    fn step(&mut self, state: u32, signature: u32, successors: &mut Vec<u32>) -> Result<(), Infallible> {
        let OpSignature { kind, result, optional } = self.table.signatures[signature as usize];
        if optional {
            successors.push(state);
        }
        if let Some((next, actual)) = self.apply(state, kind)
            && (result == ANY || result == actual)
            && !(optional && next == state)
        {
            successors.push(next);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn successors(kind: OpKind, result: u32, optional: bool, state: u32) -> Vec<u32> {
        let texts = vec![None, None, None, Some("a".into()), Some("ab".into()), Some("b".into())];
        let signatures = vec![OpSignature { kind, result, optional }];
        let mut cells = Cells::new(Arc::new(Table::new(signatures, NULL, texts)));
        let mut states = Vec::new();
        let Ok(()) = cells.step(state, 0, &mut states);
        states
    }

    #[test]
    fn a_register_returns_its_value() {
        assert_eq!(successors(OpKind::Read, 3, false, 3), [3]);
        assert!(successors(OpKind::Read, 3, false, 4).is_empty());
        assert_eq!(successors(OpKind::Write { value: 4 }, NULL, false, 3), [4]);
        assert_eq!(successors(OpKind::Cas { old: 3, new: 4 }, TRUE, false, 3), [4]);
        assert_eq!(successors(OpKind::Cas { old: 3, new: 4 }, FALSE, false, 5), [5]);
        assert_eq!(successors(OpKind::Cas { old: 3, new: 4 }, ANY, false, 5), [5]);
    }

    #[test]
    fn an_append_finds_the_number_of_the_text_or_makes_one() {
        assert_eq!(successors(OpKind::Append { value: 5 }, NULL, false, 3), [4]);
        assert_eq!(successors(OpKind::Append { value: 3 }, NULL, false, NULL), [3]);
        assert_eq!(successors(OpKind::Append { value: 5 }, NULL, false, 4), [6]);
        assert!(successors(OpKind::Append { value: 5 }, NULL, false, TRUE).is_empty());
    }

    #[test]
    fn an_optional_operation_may_leave_the_state_unchanged() {
        assert_eq!(successors(OpKind::Write { value: 4 }, ANY, true, 3), [3, 4]);
        assert_eq!(successors(OpKind::Write { value: 3 }, ANY, true, 3), [3]);
    }
}
