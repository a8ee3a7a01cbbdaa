//! Parses a plain event in JSON.

use rustc_hash::FxHashSet;

use super::{Event, Field, DEPTH_MAX};
use crate::edn::is_plain_number;

pub(super) fn read(line: &[u8], event: &mut Event, maps: &FxHashSet<Vec<u8>>) -> Option<()> {
    let mut rest = Rest(line);
    rest.expect(b'{')?;
    loop {
        rest.expect(b'"')?;
        let field = Field::from_name(rest.take_while(|byte| byte != b'"'))?;
        rest.expect(b'"')?;
        rest.expect(b':')?;
        if matches!(field, Field::Value) && rest.peek()? == b'{' {
            event.set(field, |json| rest.map(maps, json))?;
        } else {
            event.set(field, |json| rest.value(DEPTH_MAX, json))?;
        }
        if rest.expect(b',').is_none() {
            rest.expect(b'}')?;
            return rest.peek().is_none().then_some(());
        }
    }
}

struct Rest<'a>(&'a [u8]);

impl<'a> Rest<'a> {
    fn take(&mut self, length: usize) -> &'a [u8] {
        let taken;
        (taken, self.0) = self.0.split_at(length);
        taken
    }

    fn take_while(&mut self, is_wanted: impl Fn(u8) -> bool) -> &'a [u8] {
        self.take(self.0.iter().position(|&byte| !is_wanted(byte)).unwrap_or(self.0.len()))
    }

    /// Skips whitespace and returns the next byte.
    fn peek(&mut self) -> Option<u8> {
        while let [b' ' | b'\t', rest @ ..] = self.0 {
            self.0 = rest;
        }
        self.0.first().copied()
    }

    fn expect(&mut self, sign: u8) -> Option<()> {
        (self.peek()? == sign).then(|| self.0 = &self.0[1..])
    }

    fn value(&mut self, depth: usize, json: &mut Vec<u8>) -> Option<()> {
        match self.peek()? {
            b'"' => self.string(json),
            b'[' => self.array(depth.checked_sub(1)?, json),
            _ => {
                let word = self.take_while(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'-'));
                json.extend_from_slice(word);
                (is_plain_number(word) || matches!(word, b"null" | b"true" | b"false")).then_some(())
            }
        }
    }

    fn array(&mut self, depth: usize, json: &mut Vec<u8>) -> Option<()> {
        json.extend_from_slice(self.take(1));
        if self.peek()? != b']' {
            self.value(depth, json)?;
            while self.expect(b',').is_some() {
                json.push(b',');
                self.value(depth, json)?;
            }
        }
        json.push(b']');
        self.expect(b']')
    }

    /// Reads a flat map whose sequence of keys is in `known`.
    fn map(&mut self, known: &FxHashSet<Vec<u8>>, json: &mut Vec<u8>) -> Option<()> {
        let mut names = Vec::with_capacity(64);
        while names.is_empty() || self.peek()? == b',' {
            json.extend_from_slice(self.take(1));
            let begin = (self.peek()? == b'"').then_some(json.len())?;
            self.string(json)?;
            names.extend_from_slice(&json[begin..]);
            self.expect(b':')?;
            json.push(b':');
            self.value(0, json)?;
        }
        json.push(b'}');
        self.expect(b'}').filter(|()| known.contains(&names))
    }

    fn string(&mut self, json: &mut Vec<u8>) -> Option<()> {
        let mut start = 1; // after the opening quote
        loop {
            let end = start + self.0[start..].iter().position(|&byte| byte == b'"' || byte == b'\\' || byte < b' ')?;
            if self.0[end] == b'"' {
                json.extend_from_slice(self.take(end + 1));
                return Some(());
            }
            json.extend_from_slice(self.take(end));
            self.escape(json)?;
            start = 0;
        }
    }

    /// Copies an escape sequence in its normal form.
    fn escape(&mut self, json: &mut Vec<u8>) -> Option<()> {
        match self.0 {
            [b'\\', b'"' | b'\\' | b'b' | b'f' | b'n' | b'r' | b't', ..] => json.extend_from_slice(self.take(2)),
            [b'\\', b'/', ..] => json.push(self.take(2)[1]),
            _ => {
                let character = char::decode_utf16(std::iter::from_fn(|| self.code_unit())).next()?.ok()?;
                match character {
                    '\x08' | '\t' | '\n' | '\x0c' | '\r' => json.extend([b'\\', b"btnvfr"[character as usize - 8]]),
                    '\0'..' ' => json.extend(format!("\\u{:04x}", character as u8).bytes()),
                    '"' | '\\' => json.extend([b'\\', character as u8]),
                    _ => json.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
                }
            }
        }
        Some(())
    }

    /// Reads `\uXXXX`.
    fn code_unit(&mut self) -> Option<u16> {
        let digits;
        (digits, self.0) = self.0.strip_prefix(b"\\u")?.split_at_checked(4)?;
        digits.iter().try_fold(0, |unit, &digit| Some(unit * 16 + char::from(digit).to_digit(16)? as u16))
    }
}
