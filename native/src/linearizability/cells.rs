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
    numbers: HashMap<String, u32>,
}

impl Table {
    pub fn new(signatures: Vec<OpSignature>, absent_reads: u32, texts: Vec<Option<String>>) -> Self {
        let numbered = texts.iter().enumerate();
        let numbers = numbered.filter_map(|(number, text)| Some((text.clone()?, number as u32))).collect();
        Table { signatures, absent_reads, texts, numbers }
    }
}

/// The model of one register. Strings created by appends get new codes on demand.
pub struct Cells {
    table: Arc<Table>,
    made: Vec<String>,
    made_numbers: HashMap<String, u32>,
    appended: HashMap<(u32, u32), u32>,
}

impl Cells {
    pub fn new(table: Arc<Table>) -> Self {
        Cells { table, made: Vec::new(), made_numbers: HashMap::new(), appended: HashMap::new() }
    }

    /// Returns the next state and the result, or None if the operation is impossible.
    #[inline]
    fn act(&mut self, state: u32, kind: OpKind) -> Option<(u32, u32)> {
        let held = if state == NULL { self.table.absent_reads } else { state };
        match kind {
            OpKind::Read => Some((state, held)),
            OpKind::Write { value } => Some((value, NULL)),
            OpKind::Cas { old, new } if held == old => Some((new, TRUE)),
            OpKind::Cas { .. } => Some((state, FALSE)),
            OpKind::Append { value } => Some((self.append(held, value)?, NULL)),
            OpKind::Impossible => None,
        }
    }

    fn append(&mut self, held: u32, value: u32) -> Option<u32> {
        if let Some(&known) = self.appended.get(&(held, value)) {
            return Some(known);
        }
        let begun = if held == NULL { "" } else { self.text(held)? };
        let text = [begun, self.text(value)?].concat();
        let number = self.number(text);
        self.appended.insert((held, value), number);
        Some(number)
    }

    fn text(&self, number: u32) -> Option<&str> {
        match self.table.texts.get(number as usize) {
            Some(text) => text.as_deref(),
            None => self.made.get(number as usize - self.table.texts.len()).map(String::as_str),
        }
    }

    fn number(&mut self, text: String) -> u32 {
        if let Some(&number) = self.table.numbers.get(&text).or_else(|| self.made_numbers.get(&text)) {
            return number;
        }
        let number = (self.table.texts.len() + self.made.len()) as u32;
        self.made.push(text.clone());
        self.made_numbers.insert(text, number);
        number
    }
}

impl Model for Cells {
    type Error = Infallible;

    #[inline]
    fn step(&mut self, state: u32, signature: u32, after: &mut Vec<u32>) -> Result<(), Infallible> {
        let OpSignature { kind, result, optional } = self.table.signatures[signature as usize];
        if optional {
            after.push(state);
        }
        if let Some((next, actual)) = self.act(state, kind) {
            if (result == ANY || result == actual) && !(optional && next == state) {
                after.push(next);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(kind: OpKind, result: u32, optional: bool, state: u32) -> Vec<u32> {
        let texts = vec![None, None, None, Some("a".into()), Some("ab".into()), Some("b".into())];
        let signatures = vec![OpSignature { kind, result, optional }];
        let mut cells = Cells::new(Arc::new(Table::new(signatures, NULL, texts)));
        let mut found = Vec::new();
        let Ok(()) = cells.step(state, 0, &mut found);
        found
    }

    #[test]
    fn a_register_returns_its_value() {
        assert_eq!(after(OpKind::Read, 3, false, 3), [3]);
        assert!(after(OpKind::Read, 3, false, 4).is_empty());
        assert_eq!(after(OpKind::Write { value: 4 }, NULL, false, 3), [4]);
        assert_eq!(after(OpKind::Cas { old: 3, new: 4 }, TRUE, false, 3), [4]);
        assert_eq!(after(OpKind::Cas { old: 3, new: 4 }, FALSE, false, 5), [5]);
        assert_eq!(after(OpKind::Cas { old: 3, new: 4 }, ANY, false, 5), [5]);
    }

    #[test]
    fn an_append_finds_the_number_of_the_text_or_makes_one() {
        assert_eq!(after(OpKind::Append { value: 5 }, NULL, false, 3), [4]);
        assert_eq!(after(OpKind::Append { value: 3 }, NULL, false, NULL), [3]);
        assert_eq!(after(OpKind::Append { value: 5 }, NULL, false, 4), [6]);
        assert!(after(OpKind::Append { value: 5 }, NULL, false, TRUE).is_empty());
    }

    #[test]
    fn an_optional_operation_may_leave_the_state_unchanged() {
        assert_eq!(after(OpKind::Write { value: 4 }, ANY, true, 3), [3, 4]);
        assert_eq!(after(OpKind::Write { value: 3 }, ANY, true, 3), [3]);
    }
}
