//! Parses a plain event in a Jepsen log. `histories/formats/jepsen/jepsen_log.py` describes the format.

use super::{Event, Field, DEPTH_MAX};
use crate::edn::take_value;

pub enum Message<'a> {
    /// The part of the line that should hold an event.
    Event(&'a [u8]),
    /// A message from another logger.
    Other,
}

/// Classifies a line. Returns None if it must be left to the Python reader.
pub fn message(line: &[u8]) -> Option<Message<'_>> {
    let digits = line.iter().position(|byte| !byte.is_ascii_digit())?;
    if line[0] == b':' || !line[digits].is_ascii() || (digits > 0 && line[digits] <= b' ') {
        return Some(Message::Event(line));
    }
    let logger = memchr::memchr_iter(b'.', line).find_map(|dot| {
        let after = line[dot..].strip_prefix(b".util").or_else(|| line[dot..].strip_prefix(b".print"))?;
        Some((line[..dot].strip_suffix(b"jepsen")?, after))
    });
    match logger {
        None => line.iter().any(u8::is_ascii_graphic).then_some(Message::Other),
        Some(([] | [.., b' ' | b'\t'], after)) => match after.trim_ascii_start() {
            [b':' | b'-', b' ' | b'\t', rest @ ..] => Some(Message::Event(rest.trim_ascii_start())),
            _ => after_gap(after).map(Message::Event),
        },
        Some(_) => None,
    }
}

pub(super) fn read(message: &[u8], event: &mut Event) -> Option<()> {
    let mut rest = message.trim_ascii_end();
    let is_numbered = rest.first()?.is_ascii_digit();
    (is_numbered || rest.starts_with(b":nemesis\t")).then_some(())?;
    event.set(Field::Process, |json| take_value(&mut rest, 0, json).filter(|()| json.len() <= 18))?;
    for field in [Field::Type, Field::Action] {
        rest = after_gap(rest).filter(|rest| rest.starts_with(b":"))?;
        event.set(field, |json| take_value(&mut rest, 0, json))?;
    }
    rest = after_gap(rest)?;
    let is_fail_or_info = is_numbered && matches!(event.get(Field::Type)?, b"\"fail\"" | b"\"info\"");
    let mut whole = |field, mut text: &[u8]| {
        event.set(field, |json| take_value(&mut text, DEPTH_MAX, json).filter(|()| text.is_empty()))
    };
    match (rest.iter().position(|&byte| byte == b'\t'), is_fail_or_info && rest.starts_with(b":")) {
        (None, false) => whole(Field::Value, rest),
        (None, true) => whole(Field::Error, rest),
        (Some(tab), false) => whole(Field::Value, &rest[..tab]).and_then(|()| whole(Field::Error, &rest[tab + 1..])),
        (Some(_), true) => None,
    }
}

/// Skips leading whitespace. Returns None if there is none.
fn after_gap(text: &[u8]) -> Option<&[u8]> {
    text.first()?.is_ascii_whitespace().then(|| text.trim_ascii_start())
}
