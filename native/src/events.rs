//! Events in JSON as columns. Each distinct value is kept once, as the text that it is: Python makes a value of it.

use std::fmt;

use rustc_hash::FxHashMap;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// Where an event does not have a field.
const ABSENT: i32 = -1;
const NO_NUMBER: i64 = i64::MIN;

/// The table of each field that has codes: process, type, f, key, value, session, node and error.
const TABLES: [usize; 8] = [0, 1, 2, 3, 3, 4, 5, 6];
const VALUE: usize = 4;

/// Distinct texts, in the order in which they were met.
#[derive(Default)]
pub struct Texts<'a> {
    codes: FxHashMap<&'a str, i32>,
    met: Vec<&'a str>,
}

impl<'a> Texts<'a> {
    fn code(&mut self, text: &'a str) -> i32 {
        *self.codes.entry(text).or_insert_with(|| {
            self.met.push(text);
            self.met.len() as i32 - 1
        })
    }

    pub fn as_array(&self) -> String {
        format!("[{}]", self.met.join(","))
    }
}

#[derive(Default)]
pub struct Events<'a> {
    pub tables: [Texts<'a>; 7],
    pub codes: [Vec<i32>; 8],
    /// Times and indices.
    pub numbers: [Vec<i64>; 2],
    /// The field that makes an event ok with its value, where there is one.
    answer: Option<&'a str>,
}

impl<'a> Events<'a> {
    pub fn new(answer: Option<&'a str>) -> Self {
        Events { answer, ..Events::default() }
    }

    /// With the events of a JSON array; None where one lacks a field, has a strange one, or is no JSON.
    pub fn with_array(mut self, text: &'a str) -> Option<Self> {
        let mut json = serde_json::Deserializer::from_str(text);
        json.deserialize_seq(&mut self).and_then(|()| json.end()).ok()?;
        Some(self)
    }

    /// The same for lines that hold one each.
    pub fn with_lines(mut self, lines: impl Iterator<Item = Option<&'a str>>) -> Option<Self> {
        for line in lines {
            let mut json = serde_json::Deserializer::from_str(line?);
            json.deserialize_map(&mut self).and_then(|()| json.end()).ok()?;
        }
        Some(self)
    }
}

impl<'a> serde::de::DeserializeSeed<'a> for &mut Events<'a> {
    type Value = ();

    fn deserialize<D: Deserializer<'a>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_map(self)
    }
}

impl<'a> Visitor<'a> for &mut Events<'a> {
    type Value = ();

    fn expecting(&self, to: &mut fmt::Formatter) -> fmt::Result {
        to.write_str("events")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut events: A) -> Result<(), A::Error> {
        while events.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'a>>(self, mut fields: A) -> Result<(), A::Error> {
        let (mut texts, mut numbers, mut answer) = ([None; 8], [None; 2], None);
        while let Some(name) = fields.next_key::<&str>()? {
            let field = match name {
                "process" => 0,
                "type" => 1,
                "f" => 2,
                "key" => 3,
                "value" => VALUE,
                "session" => 5,
                "node" => 6,
                "error" => 7,
                "time" | "index" => {
                    numbers[usize::from(name == "index")] = fields.next_value::<Option<i64>>()?;
                    continue;
                }
                _ if Some(name) == self.answer => {
                    answer = Some(fields.next_value::<&RawValue>()?.get());
                    continue;
                }
                _ => return Err(Error::custom("a strange field")),
            };
            let text = fields.next_value::<&RawValue>()?.get();
            texts[field] = (field == VALUE || text != "null").then_some(text);
        }
        if texts[..3].contains(&None) || numbers.contains(&Some(NO_NUMBER)) {
            return Err(Error::custom("no plain event"));
        }
        if let Some(answer) = answer {
            if !matches!((texts[1], answer), (Some("\"ok\"" | "\"fail\""), "true" | "false" | "null")) {
                return Err(Error::custom("no plain answer"));
            }
            (texts[1], texts[VALUE]) = (Some("\"ok\""), Some(answer));
        }
        for (field, text) in texts.into_iter().enumerate() {
            self.codes[field].push(text.map_or(ABSENT, |text| self.tables[TABLES[field]].code(text)));
        }
        for (column, number) in self.numbers.iter_mut().zip(numbers) {
            column.push(number.unwrap_or(NO_NUMBER));
        }
        Ok(())
    }
}
