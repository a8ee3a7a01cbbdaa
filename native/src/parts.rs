//! Strings that were put together, taken apart again.

use rustc_hash::FxHashMap;

/// The codes of the parts of each text, one text after the other, and where each begins, with the end.
///
/// A text that is not made of these parts has its own code alone. None where a part is empty or begins with another one, so
/// that nobody can tell. O(characters * distinct sizes of parts); a text that begins with the one before is read from there.
pub fn split<'a>(
    parts: impl Iterator<Item = (&'a str, i64)>,
    texts: impl Iterator<Item = (&'a str, i64)>,
) -> Option<(Vec<i64>, Vec<i64>)> {
    let parts = Parts::of(parts.map(|(part, code)| (part.as_bytes(), code)).collect())?;
    let (mut elements, mut starts) = (vec![], vec![0]);
    let mut before: (&[u8], usize) = (b"", 0); // a text, and where its parts begin
    for (text, code) in texts {
        let (text, start) = (text.as_bytes(), elements.len());
        let mut at = 0;
        if text.starts_with(before.0) {
            at = before.0.len();
            elements.extend_from_within(before.1..start);
        }
        while let Some((size, code)) = parts.first_of(&text[at..]) {
            elements.push(code);
            at += size;
        }
        if at == text.len() && at > 0 {
            before = (text, start);
        } else {
            elements.truncate(start);
            elements.push(code);
            before = (b"", elements.len());
        }
        starts.push(elements.len() as i64);
    }
    Some((elements, starts))
}

/// By their sizes, the shortest first.
struct Parts<'a>(Vec<OfSize<'a>>);

struct OfSize<'a> {
    size: usize,
    /// The bytes that these parts end with. Mostly that is a separator, and then no other size is looked up than the right one.
    ends: [bool; 256],
    codes: FxHashMap<&'a [u8], i64>,
}

impl<'a> Parts<'a> {
    /// None where one is empty or begins with another one.
    fn of(mut all: Vec<(&'a [u8], i64)>) -> Option<Self> {
        all.sort_by_key(|(part, _)| part.len());
        let mut this = Self(vec![]);
        for same in all.chunk_by(|one, other| one.0.len() == other.0.len()) {
            let mut ends = [false; 256];
            for (part, _) in same {
                ends[usize::from(*part.last()?)] = true;
                if this.first_of(part).is_some() {
                    return None;
                }
            }
            this.0.push(OfSize { size: same[0].0.len(), ends, codes: same.iter().copied().collect() });
        }
        Some(this)
    }

    /// The size and the code of the part that a text begins with.
    fn first_of(&self, text: &[u8]) -> Option<(usize, i64)> {
        let sizes = self.0.iter().take_while(|parts| parts.size <= text.len());
        let mut sizes = sizes.filter(|parts| parts.ends[usize::from(text[parts.size - 1])]);
        sizes.find_map(|parts| Some((parts.size, *parts.codes.get(&text[..parts.size])?)))
    }
}
