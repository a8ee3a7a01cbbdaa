//! Splits strings that were built by appending back into their parts.

use std::cell::OnceCell;

use rustc_hash::FxHashMap;

/// The size of one generation of recent parts, small enough to stay in the CPU cache.
const RECENT_PARTS_MAX: usize = 1 << 11;

type Part<'a> = (&'a [u8], i32);

/// Returns the concatenated part codes of all texts, and the offsets that delimit them.
///
/// A text that cannot be split yields its own code. Returns None if the split is ambiguous because a part is empty or a
/// prefix of another. O(characters * distinct part lengths). A text that extends the previous one reuses its parts.
pub fn split<'a>(
    parts: impl Iterator<Item = (&'a str, i32)>,
    texts: impl Iterator<Item = (&'a str, i32)>,
) -> Option<(Vec<i32>, Vec<i64>)> {
    let all: Vec<Part> = parts.map(|(part, code)| (part.as_bytes(), code)).collect();
    let (mut parts, mut upcoming) = (Parts::of(&all)?, all.iter().peekable());
    let (mut elements, mut starts) = (vec![], vec![0]);
    let mut before: (&[u8], usize) = (b"", 0); // the previous text, and the offset of its parts
    for (text, code) in texts {
        let (text, start) = (text.as_bytes(), elements.len());
        while let Some(&part) = upcoming.next_if(|part| part.1 <= code) {
            parts.remember(part);
        }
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

struct Parts<'a> {
    all: &'a [Part<'a>],
    /// Each part length in ascending order, with the last bytes of such parts. The last byte is usually a separator, so
    /// only the right length is looked up.
    sizes: Vec<(usize, [bool; 256])>,
    /// Two generations of recent parts. Codes follow first occurrence, and a text's new parts were usually just added.
    recent: [FxHashMap<&'a [u8], i32>; 2],
    /// All parts, built on the first miss in `recent`.
    codes: OnceCell<FxHashMap<&'a [u8], i32>>,
}

impl<'a> Parts<'a> {
    /// Returns None if a part is empty or a prefix of another.
    fn of(all: &'a [Part<'a>]) -> Option<Self> {
        let mut sizes: Vec<(usize, [bool; 256])> = vec![];
        for (part, _) in all {
            let at = sizes.binary_search_by_key(&part.len(), |each| each.0).unwrap_or_else(|at| {
                sizes.insert(at, (part.len(), [false; 256]));
                at
            });
            sizes[at].1[usize::from(*part.last()?)] = true;
        }
        let this = Self { all, sizes, recent: Default::default(), codes: OnceCell::new() };
        all.iter().all(|(part, _)| this.first_of(&part[..part.len() - 1]).is_none()).then_some(this)
    }

    fn remember(&mut self, (part, code): Part<'a>) {
        if self.recent[0].len() == RECENT_PARTS_MAX {
            self.recent.swap(0, 1);
            self.recent[0].clear();
        }
        self.recent[0].insert(part, code);
    }

    /// Returns the length and code of the part at the start of `text`.
    fn first_of(&self, text: &[u8]) -> Option<(usize, i32)> {
        let sizes = self.sizes.iter().take_while(|(size, _)| *size <= text.len());
        let mut sizes = sizes.filter(|(size, ends)| ends[usize::from(text[size - 1])]);
        sizes.find_map(|&(size, _)| Some((size, self.code(&text[..size])?)))
    }

    fn code(&self, part: &[u8]) -> Option<i32> {
        let recent = self.recent.iter().find_map(|codes| codes.get(part));
        recent.or_else(|| self.codes.get_or_init(|| self.all.iter().copied().collect()).get(part)).copied()
    }
}
