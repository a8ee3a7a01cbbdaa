//! Strings that were put together, taken apart again.

use std::cell::OnceCell;

use rustc_hash::FxHashMap;

/// So many parts are recent ones at least; they stay in the processor's cache.
const RECENT: usize = 1 << 11;

type Part<'a> = (&'a [u8], i32);

/// The codes of the parts of each text, one text after the other, and where each begins, with the end.
///
/// A text that is not made of these parts has its own code alone. None where a part is empty or begins with another one, so
/// that nobody can tell. O(characters * distinct sizes of parts); a text that begins with the one before is read from there.
pub fn split<'a>(
    parts: impl Iterator<Item = (&'a str, i32)>,
    texts: impl Iterator<Item = (&'a str, i32)>,
) -> Option<(Vec<i32>, Vec<i64>)> {
    let all: Vec<Part> = parts.map(|(part, code)| (part.as_bytes(), code)).collect();
    let (mut parts, mut coming) = (Parts::of(&all)?, all.iter().peekable());
    let (mut elements, mut starts) = (vec![], vec![0]);
    let mut before: (&[u8], usize) = (b"", 0); // a text, and where its parts begin
    for (text, code) in texts {
        let (text, start) = (text.as_bytes(), elements.len());
        while let Some(&part) = coming.next_if(|part| part.1 <= code) {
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
    /// Each size, the shortest first, with the bytes that such parts end with. Mostly that is a separator, and then no other size is
    /// looked up than the right one.
    sizes: Vec<(usize, [bool; 256])>,
    /// The latest, and those before them. Codes are given as values come up, and what is new in a text was mostly added just before.
    recent: [FxHashMap<&'a [u8], i32>; 2],
    /// Of all; made when one is looked for that is not recent.
    codes: OnceCell<FxHashMap<&'a [u8], i32>>,
}

impl<'a> Parts<'a> {
    /// None where one is empty or begins with another one.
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
        if self.recent[0].len() == RECENT {
            self.recent.swap(0, 1);
            self.recent[0].clear();
        }
        self.recent[0].insert(part, code);
    }

    /// The size and the code of the part that a text begins with.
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
