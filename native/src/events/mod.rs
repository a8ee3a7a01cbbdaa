//! Parses lines of plain events into columns. Any other line is left to the Python readers.
//!
//! A plain event has only the standard fields, whose values are integers, strings, null, booleans or lists of these. In
//! JSON the value may also be a flat map. In every notation, a value is normalized to the JSON that Python would write,
//! so that equal values have equal text.

use std::ops::Range;

mod json;
mod log;
pub mod pairing;
pub mod texts;

use crate::edn;
use texts::{List, Texts, BATCH_SIZE};

pub const ABSENT: i32 = -1;
const NO_TIME: i64 = i64::MIN;
/// The maximum nesting of a value, enough for a transaction that reads lists.
const DEPTH_MAX: usize = 3;
const VALUES: usize = 4;
const INVOKE: u8 = 0;
const OK: u8 = 1;
const FAIL: u8 = 2;
const INFO: u8 = 3;

#[derive(Clone, Copy)]
pub enum Notation {
    Json,
    /// An item of a JSON array, with its comma.
    JsonItem,
    Edn,
    Log,
}

#[derive(Clone, Copy)]
enum Field {
    Process,
    Type,
    Action,
    Key,
    Value,
    Session,
    Node,
    Error,
    Time,
    Index,
    Answer,
}

impl Field {
    fn from_name(name: &[u8]) -> Option<Field> {
        Some(match name {
            b"process" => Field::Process,
            b"type" => Field::Type,
            b"f" => Field::Action,
            b"key" => Field::Key,
            b"value" => Field::Value,
            b"session" => Field::Session,
            b"node" => Field::Node,
            b"error" => Field::Error,
            b"time" => Field::Time,
            b"index" => Field::Index,
            b"upheld/answer" => Field::Answer,
            _ => return None,
        })
    }
}

/// The fields of one line: their concatenated JSON values, and the range of each.
#[derive(Default)]
struct Event {
    json: Vec<u8>,
    fields: [Range<usize>; 11],
}

impl Event {
    /// Sets a field to the JSON that `read` writes. Returns None if the field was already set.
    fn set(&mut self, field: Field, read: impl FnOnce(&mut Vec<u8>) -> Option<()>) -> Option<()> {
        let begin = self.json.len();
        read(&mut self.json)?;
        std::mem::replace(&mut self.fields[field as usize], begin..self.json.len()).is_empty().then_some(())
    }

    fn get(&self, field: Field) -> Option<&[u8]> {
        Some(&self.json[self.fields[field as usize].clone()]).filter(|text| !text.is_empty())
    }

    fn unless_null(&self, field: Field) -> Option<&[u8]> {
        self.get(field).filter(|text| text[0] != b'n')
    }

    /// Returns NO_TIME if the field is missing or null, and None if it is not a number.
    fn number(&self, field: Field) -> Option<i64> {
        match self.unless_null(field) {
            None => Some(NO_TIME),
            Some([b'-', digits @ ..]) => Some(-natural(digits)?),
            Some(digits) => natural(digits),
        }
    }

    fn read_edn(&mut self, line: &[u8]) -> Option<()> {
        let line = line.trim_ascii_start();
        let mut rest = edn::after_space(line.strip_prefix(b"{").or_else(|| line.strip_prefix(edn::RECORD))?);
        while let Some(after) = rest.strip_prefix(b":") {
            let name = edn::word(after)?;
            rest = edn::after_space(&after[name.len()..]);
            self.set(Field::from_name(name)?, |json| edn::take_value(&mut rest, DEPTH_MAX, json))?;
            rest = edn::after_space(rest);
        }
        edn::after_space(rest.strip_prefix(b"}")?).is_empty().then_some(())
    }
}

/// Parses decimal digits. The caller guarantees that the number fits into 63 bits.
fn natural(digits: &[u8]) -> Option<i64> {
    digits.iter().try_fold(0, |sum, digit| digit.is_ascii_digit().then(|| 10 * sum + i64::from(digit - b'0')))
}

#[derive(Default)]
pub struct Columns {
    /// The codes of processes, actions, sessions and nodes.
    pub names: [Vec<i32>; 4],
    pub keys: Vec<i32>,
    pub values: Vec<i32>,
    pub kinds: Vec<u8>,
    pub times: Vec<i64>,
    pub lines: Vec<i64>,
    /// The `index` field, only of the events that have one.
    pub indices: Vec<i64>,
    pub rows_with_errors: Vec<usize>,
    /// The errors as comma-separated JSON.
    pub errors: Vec<u8>,
}

pub struct Reader<'a> {
    pub notation: Notation,
    /// Whether `upheld/answer` turns an event into an ok with that value, as in Jepsen's formats.
    pub has_result_field: bool,
    /// Whether a failed cas counts as an ok with the result false.
    pub failed_cas_is_ok: bool,
    /// The intern tables for processes, actions, sessions, nodes, and keys and values.
    pub tables: [&'a mut Texts; 5],
    pub columns: Columns,
    /// Alternating keys and values that have not been interned yet.
    pub uninterned: List,
}

impl Reader<'_> {
    /// Reads up to the first line that is not plain or not terminated. Returns the number of bytes and lines read.
    pub fn read(&mut self, text: &[u8], first: i64) -> (usize, i64) {
        let (mut begin, mut number, mut event) = (0, first, Event::default());
        for end in memchr::memchr_iter(b'\n', text) {
            let line = &text[begin..end];
            if self.line(line.strip_suffix(b"\r").unwrap_or(line), number, &mut event).is_none() {
                break;
            }
            (begin, number) = (end + 1, number + 1);
            if self.uninterned.count() >= BATCH_SIZE {
                self.intern_batch();
            }
        }
        self.intern_batch();
        (begin, number - first)
    }

    fn intern_batch(&mut self) {
        let codes = self.tables[VALUES].drain(&mut self.uninterned);
        self.columns.keys.extend(codes.iter().step_by(2));
        self.columns.values.extend(codes.iter().skip(1).step_by(2));
    }

    fn line(&mut self, line: &[u8], number: i64, event: &mut Event) -> Option<()> {
        if !line.is_ascii() {
            std::str::from_utf8(line).ok()?;
        }
        event.json.clear();
        event.fields = Default::default();
        match self.notation {
            Notation::Json => json::read(line, event, &self.tables[VALUES].maps)?,
            Notation::JsonItem => json::read(line.strip_suffix(b",")?, event, &self.tables[VALUES].maps)?,
            Notation::Edn => event.read_edn(line)?,
            Notation::Log => match log::message(line)? {
                log::Message::Event(message) => log::read(message, event)?,
                log::Message::Other => return Some(()),
            },
        }
        self.add(event, number)
    }

    /// Appends an event to the columns. Returns None and appends nothing if a field needs the Python reader.
    fn add(&mut self, event: &Event, line: i64) -> Option<()> {
        let is_string = |text: &[u8]| text[0] == b'"';
        let is_name = |text: &[u8]| matches!(text[0], b'"' | b'-' | b'0'..=b'9');
        let process = event.get(Field::Process).filter(|text| is_name(text))?;
        let action = event.get(Field::Action).filter(|text| is_string(text) && text.is_ascii())?;
        let [key, session, node, error] =
            [Field::Key, Field::Session, Field::Node, Field::Error].map(|field| event.unless_null(field));
        let (time, index) = (event.number(Field::Time)?, event.number(Field::Index)?);
        (session.is_none_or(is_name) && node.is_none_or(is_string)).then_some(())?;
        let kind = match event.get(Field::Type)? {
            b"\"invoke\"" => INVOKE,
            b"\"ok\"" => OK,
            b"\"fail\"" => FAIL,
            b"\"info\"" => INFO,
            _ => return None,
        };
        let (kind, value) = if let Some(answer) = event.get(Field::Answer) {
            self.has_result_field.then_some((OK, Some(answer)))?
        } else if self.failed_cas_is_ok && kind == FAIL && action == b"\"cas\"" {
            error.is_none().then_some((OK, Some(&b"false"[..])))?
        } else {
            (kind, event.get(Field::Value))
        };

        let columns = &mut self.columns;
        for (at, name) in [Some(process), Some(action), session, node].into_iter().enumerate() {
            columns.names[at].push(name.map_or(ABSENT, |name| self.tables[at].code(name)));
        }
        self.uninterned.push(key.unwrap_or_default());
        self.uninterned.push(value.unwrap_or_default());
        if let Some(error) = error {
            columns.errors.extend(columns.rows_with_errors.last().map(|_| b','));
            columns.errors.extend_from_slice(error);
            columns.rows_with_errors.push(columns.kinds.len());
        }
        if index != NO_TIME {
            columns.indices.push(index);
        }
        columns.kinds.push(kind);
        columns.times.push(time);
        columns.lines.push(line);
        Some(())
    }
}
