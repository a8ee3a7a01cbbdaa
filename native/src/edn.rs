//! Converts a plain subset of EDN to JSON.
//!
//! The subset has maps, vectors, lists, keywords, integers, strings without escapes, nil, true and false. Anything
//! else, including malformed or incomplete input, is left to the Python reader.

const DEPTH_MAX: usize = 16;
const KEYS_MAX: usize = 32;
pub const RECORD: &[u8] = b"#jepsen.history.Op{";

/// Returns a JSON array of all forms in `text`, or None if one of them is not plain.
pub fn as_json(text: &str) -> Option<String> {
    let mut json = Vec::with_capacity(text.len() + 16);
    let mut reader = Reader { text: text.as_bytes(), at: 0, json: &mut json, takes_maps: true };
    reader.json.push(b'[');
    let mut separator = None;
    while reader.skip_space() {
        reader.json.extend(separator);
        reader.value(DEPTH_MAX)?;
        separator = Some(b',');
    }
    reader.json.push(b']');
    String::from_utf8(json).ok()
}

/// Consumes the first value of `text` and writes it as JSON. Returns None if it is not plain or contains a map.
pub fn take_value(text: &mut &[u8], depth: usize, json: &mut Vec<u8>) -> Option<()> {
    let mut reader = Reader { text, at: 0, json, takes_maps: false };
    reader.value(depth)?;
    *text = &text[reader.at..];
    Some(())
}

pub fn after_space(mut text: &[u8]) -> &[u8] {
    while let [b' ' | b',' | b'\n' | b'\r' | b'\t', rest @ ..] = text {
        text = rest;
    }
    text
}

/// Returns the token at the start of `text`, if it is followed by whitespace, a bracket or the end.
#[inline]
pub fn word(text: &[u8]) -> Option<&[u8]> {
    let length = text.iter().position(|&byte| !IN_WORDS[usize::from(byte)]).unwrap_or(text.len());
    let ends = matches!(
        text.get(length),
        None | Some(b' ' | b',' | b'\n' | b'\r' | b'\t' | b']' | b')' | b'}' | b'[' | b'(' | b'{')
    );
    (length > 0 && ends).then(|| &text[..length])
}

/// Returns whether `word` is a canonically written integer that safely fits into 64 bits.
#[inline]
pub fn is_plain_number(word: &[u8]) -> bool {
    match word.strip_prefix(b"-").unwrap_or(word) {
        [first @ b'1'..=b'9', rest @ ..] => {
            rest.len() + usize::from(*first == b'9') <= 18 && rest.iter().all(u8::is_ascii_digit)
        }
        _ => word == b"0",
    }
}

struct Reader<'a> {
    text: &'a [u8],
    at: usize,
    json: &'a mut Vec<u8>,
    takes_maps: bool,
}

impl<'a> Reader<'a> {
    /// Skips whitespace and returns whether any input is left.
    fn skip_space(&mut self) -> bool {
        self.at = self.text.len() - after_space(&self.text[self.at..]).len();
        self.at < self.text.len()
    }

    fn value(&mut self, depth: usize) -> Option<()> {
        match self.text.get(self.at)? {
            b'#' if self.text[self.at..].starts_with(RECORD) => {
                self.at += RECORD.len() - 1;
                self.value(depth)
            }
            b'{' if self.takes_maps => self.map(depth.checked_sub(1)?),
            b'[' => self.array(depth.checked_sub(1)?, b']'),
            b'(' => self.array(depth.checked_sub(1)?, b')'),
            b'"' => self.string(),
            b':' => self.keyword(),
            _ => self.word(),
        }
    }

    fn array(&mut self, depth: usize, end: u8) -> Option<()> {
        self.at += 1;
        self.json.push(b'[');
        let mut separator = None;
        while self.skip_space() {
            if self.text[self.at] == end {
                self.at += 1;
                self.json.push(b']');
                return Some(());
            }
            self.json.extend(separator);
            self.value(depth)?;
            separator = Some(b',');
        }
        None
    }

    fn map(&mut self, depth: usize) -> Option<()> {
        self.at += 1;
        self.json.push(b'{');
        let mut names: Vec<&'a [u8]> = Vec::with_capacity(8);
        while self.skip_space() {
            if self.text[self.at] == b'}' {
                self.at += 1;
                self.json.push(b'}');
                return Some(());
            }
            if !names.is_empty() {
                self.json.push(b',');
            }
            let name = self.name()?;
            if names.len() == KEYS_MAX || names.contains(&name) {
                return None;
            }
            names.push(name);
            self.json.push(b':');
            if !self.skip_space() {
                return None;
            }
            self.value(depth)?;
        }
        None
    }

    /// Reads a map key: a keyword, string or integer, each of which becomes a JSON string.
    fn name(&mut self) -> Option<&'a [u8]> {
        let begin = self.at;
        match self.text[begin] {
            b':' => self.keyword()?,
            b'"' => self.string()?,
            _ => {
                self.json.push(b'"');
                self.integer()?;
                self.json.push(b'"');
                return Some(&self.text[begin..self.at]);
            }
        }
        let end = self.at - usize::from(self.text[begin] == b'"');
        Some(&self.text[begin + 1..end])
    }

    fn keyword(&mut self) -> Option<()> {
        self.at += 1;
        let word = self.take_word()?;
        self.json.push(b'"');
        self.json.extend(word);
        self.json.push(b'"');
        Some(())
    }

    fn string(&mut self) -> Option<()> {
        let length = self.text[self.at + 1..].iter().position(|&byte| byte == b'"' || byte == b'\\' || byte < b' ')?;
        let end = self.at + 1 + length;
        if self.text[end] != b'"' {
            return None;
        }
        self.json.extend(&self.text[self.at..=end]);
        self.at = end + 1;
        Some(())
    }

    fn word(&mut self) -> Option<()> {
        let begin = self.at;
        if !self.text[begin].is_ascii_alphabetic() {
            return self.integer();
        }
        let literal: &[u8] = match self.take_word()? {
            b"nil" => b"null",
            b"true" => b"true",
            b"false" => b"false",
            _ => return None,
        };
        self.json.extend(literal);
        Some(())
    }

    fn integer(&mut self) -> Option<()> {
        let word = self.take_word()?;
        self.json.extend(word);
        is_plain_number(word).then_some(())
    }

    fn take_word(&mut self) -> Option<&'a [u8]> {
        word(&self.text[self.at..]).inspect(|word| self.at += word.len())
    }
}

static IN_WORDS: [bool; 256] = {
    let (mut table, mut byte) = ([false; 256], 0_u8);
    while byte.is_ascii() {
        table[byte as usize] = byte.is_ascii_alphanumeric()
            || matches!(byte, b'-' | b'_' | b'?' | b'!' | b'*' | b'+' | b'/' | b'.' | b'<' | b'>' | b'=');
        byte += 1;
    }
    table
};

#[cfg(test)]
mod tests {
    use super::as_json;

    #[test]
    fn plain_forms_become_json() {
        let text = "{:type :invoke, :value [\"a b\" nil -3 (true)]}\n#jepsen.history.Op{:f :read 7 {}}";
        let json = r#"[{"type":"invoke","value":["a b",null,-3,[true]]},{"f":"read","7":{}}]"#;
        assert_eq!(as_json(text).as_deref(), Some(json));
    }

    #[test]
    fn other_forms_are_left_to_python() {
        for text in ["{:a", "{:a}", "#{1}", "1.5", "007", "\"\\n\"", "a", "#_ 1", "; no", "{:a 1 \"a\" 2}", "]", "\\a"]
        {
            assert_eq!(as_json(text), None, "{text}");
        }
    }
}
