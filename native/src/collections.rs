//! Matches the elements that reads of a collection returned with the elements that were added.

use rustc_hash::FxHashMap;

/// Returns `convert` of the index in `added` of each element of each result, and the offsets of the results.
///
/// Returns None if an element is None, was never added, was added twice or occurs twice in one result, or if there are
/// 2^32 or more added elements or results. O(added + elements).
pub fn element_indices<Elements: Iterator<Item = Option<i64>>, Output>(
    added: impl Iterator<Item = Option<i64>>,
    results: impl Iterator<Item = Elements>,
    convert: impl Fn(u32) -> Output,
) -> Option<(Vec<Output>, Vec<i64>)> {
    let added = added.collect::<Option<Vec<_>>>()?;
    let lookup = Index::new(&added)?;
    let (mut elements, mut starts) = (Vec::new(), vec![0]);
    let mut last_result = vec![0; added.len()]; // the last result that contained it, from 1
    for (number, result) in (1u32..).zip(results) {
        for element in result {
            let index = lookup.index_of(element?)?;
            if std::mem::replace(&mut last_result[index as usize], number) == number {
                return None;
            }
            elements.push(convert(index));
        }
        starts.push(elements.len() as i64);
    }
    Some((elements, starts))
}

/// Maps distinct integers to their indices.
enum Index {
    /// A direct lookup table by offset from `lowest`, for dense integers. Gaps hold `NOWHERE`.
    Table {
        lowest: i64,
        indices: Vec<u32>,
    },
    Hashed(FxHashMap<i64, u32>),
}

const NOWHERE: u32 = u32::MAX;

impl Index {
    /// Returns None if an integer occurs twice, or if there are 2^32 or more.
    fn new(numbers: &[i64]) -> Option<Self> {
        let last = u32::try_from(numbers.len()).ok().filter(|&count| count < NOWHERE)?;
        let lowest = numbers.iter().copied().min().unwrap_or(0);
        let greatest = numbers.iter().copied().max().unwrap_or(0);
        let placed = numbers.iter().copied().zip(0..last);
        if greatest.abs_diff(lowest) < 8 * u64::from(last) {
            let mut indices = vec![NOWHERE; greatest.abs_diff(lowest) as usize + 1];
            for (number, index) in placed {
                if std::mem::replace(&mut indices[number.abs_diff(lowest) as usize], index) != NOWHERE {
                    return None;
                }
            }
            return Some(Self::Table { lowest, indices });
        }
        let indices: FxHashMap<_, _> = placed.collect();
        (indices.len() == numbers.len()).then_some(Self::Hashed(indices))
    }

    fn index_of(&self, number: i64) -> Option<u32> {
        match self {
            Self::Table { lowest, indices } if number >= *lowest => {
                indices.get(number.abs_diff(*lowest) as usize).copied().filter(|&index| index != NOWHERE)
            }
            Self::Table { .. } => None,
            Self::Hashed(indices) => indices.get(&number).copied(),
        }
    }
}
