//! Matches the elements that reads of a collection returned with the elements that were added.

use rustc_hash::FxHashMap;

/// Returns `convert` of the index in `added` of each element of each result, and the offsets of the results.
///
/// Returns None if an element is None, was never added, was added twice or occurs twice in one result, or if there are
/// 2^32 or more added elements or results. O(added + elements).
pub fn places<Elements: Iterator<Item = Option<i64>>, Output>(
    added: impl Iterator<Item = Option<i64>>,
    results: impl Iterator<Item = Elements>,
    convert: impl Fn(u32) -> Output,
) -> Option<(Vec<Output>, Vec<i64>)> {
    let added = added.collect::<Option<Vec<_>>>()?;
    let index = Index::new(&added)?;
    let (mut elements, mut starts) = (Vec::new(), vec![0]);
    let mut last_result = vec![0; added.len()]; // the last result that contained it, from 1
    for (number, result) in (1u32..).zip(results) {
        for element in result {
            let place = index.place(element?)?;
            if std::mem::replace(&mut last_result[place as usize], number) == number {
                return None;
            }
            elements.push(convert(place));
        }
        starts.push(elements.len() as i64);
    }
    Some((elements, starts))
}

/// Maps distinct integers to their indices.
enum Index {
    /// A direct lookup table by offset from `least`, for dense integers. Gaps hold `NOWHERE`.
    Table {
        least: i64,
        places: Vec<u32>,
    },
    Hashed(FxHashMap<i64, u32>),
}

const NOWHERE: u32 = u32::MAX;

impl Index {
    /// Returns None if an integer occurs twice, or if there are 2^32 or more.
    fn new(numbers: &[i64]) -> Option<Self> {
        let last = u32::try_from(numbers.len()).ok().filter(|&count| count < NOWHERE)?;
        let least = numbers.iter().copied().min().unwrap_or(0);
        let greatest = numbers.iter().copied().max().unwrap_or(0);
        let placed = numbers.iter().copied().zip(0..last);
        if greatest.abs_diff(least) < 8 * u64::from(last) {
            let mut places = vec![NOWHERE; greatest.abs_diff(least) as usize + 1];
            for (number, place) in placed {
                if std::mem::replace(&mut places[number.abs_diff(least) as usize], place) != NOWHERE {
                    return None;
                }
            }
            return Some(Self::Table { least, places });
        }
        let places: FxHashMap<_, _> = placed.collect();
        (places.len() == numbers.len()).then_some(Self::Hashed(places))
    }

    fn place(&self, number: i64) -> Option<u32> {
        match self {
            Self::Table { least, places } if number >= *least => {
                places.get(number.abs_diff(*least) as usize).copied().filter(|&place| place != NOWHERE)
            }
            Self::Table { .. } => None,
            Self::Hashed(places) => places.get(&number).copied(),
        }
    }
}
