//! Searches independent subhistories in parallel. Each goes to the next free thread.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use super::{search, Model, SearchResult, Subhistory};

/// The minimum number of operations that justifies another thread.
const OPERATIONS_PER_THREAD_MIN: usize = 20_000;
/// The time that the calling thread sleeps between polls while it waits for the others.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The error with which a worker stops after an interrupt.
pub struct Stopped;

/// Wraps an infallible model so that its search can fail with `Stopped`.
struct Stoppable<M>(M);

impl<M: Model<Error = Infallible>> Model for Stoppable<M> {
    type Error = Stopped;

    #[inline]
    fn step(&mut self, state: u32, signature: u32, successors: &mut Vec<u32>) -> Result<(), Stopped> {
        self.0.step(state, signature, successors).map_err(|never| match never {})
    }
}

/// Searches each subhistory from the state `start`, and returns the results in order.
pub fn search_all<M: Model<Error = Infallible>, E>(
    subhistories: &[Subhistory],
    pure: &[bool],
    start: u32,
    make_model: impl Fn() -> M + Sync,
    poll: impl FnMut() -> Result<(), E>,
) -> Result<Vec<SearchResult>, E> {
    let operations = subhistories.iter().map(|subhistory| subhistory.signature.len()).sum();
    in_parallel(
        subhistories,
        operations,
        |subhistory, poll| search(subhistory, pure, &mut Stoppable(make_model()), &[start], poll),
        poll,
    )
}

/// Applies `decide` to each subhistory and returns the results in order. `operations` is their total size.
///
/// `poll` is called periodically on the calling thread. If it fails, all threads stop.
pub fn in_parallel<S: Sync, T: Send, E>(
    subhistories: &[S],
    operations: usize,
    decide: impl Fn(&S, &mut dyn FnMut() -> Result<(), Stopped>) -> Result<T, Stopped> + Sync,
    mut poll: impl FnMut() -> Result<(), E>,
) -> Result<Vec<T>, E> {
    let threads = match subhistories.len().min(1 + operations / OPERATIONS_PER_THREAD_MIN) {
        0 | 1 => 1,
        wanted => wanted.min(thread::available_parallelism().map_or(1, usize::from)),
    };
    let (next, stopped) = (AtomicUsize::new(0), AtomicBool::new(false));
    let work = |poll: &mut dyn FnMut() -> Result<(), Stopped>| {
        let mut results = Vec::new();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(subhistory) = subhistories.get(at) else { break };
            match decide(subhistory, poll) {
                Ok(each) => results.push((at, each)),
                Err(Stopped) => break,
            }
        }
        results
    };
    let mut failure = None;
    let mut results = thread::scope(|scope| {
        let worker = || work(&mut || if stopped.load(Ordering::Relaxed) { Err(Stopped) } else { Ok(()) });
        let workers: Vec<_> = (1..threads).map(|_| scope.spawn(worker)).collect();
        let mut poll_or_stop = || match poll() {
            Ok(()) => Ok(()),
            Err(error) => {
                failure = Some(error);
                stopped.store(true, Ordering::Relaxed);
                Err(Stopped)
            }
        };
        let mut results = work(&mut poll_or_stop);
        while !workers.iter().all(|worker| worker.is_finished()) && poll_or_stop().is_ok() {
            thread::sleep(POLL_INTERVAL);
        }
        for worker in workers {
            results.extend(worker.join().expect("a search does not panic"));
        }
        results
    });
    if let Some(error) = failure {
        return Err(error);
    }
    results.sort_unstable_by_key(|(at, _)| *at);
    Ok(results.into_iter().map(|(_, each)| each).collect())
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::Arc;

    use super::super::cells::{OpKind, OpSignature, Table, ANY, NULL};
    use super::super::{Cells, SearchResult, Subhistory, NEVER};
    use super::*;

    const WRITE: u32 = 0;
    const READ: u32 = 1;
    const READ_NOTHING: u32 = 2;
    const PENDING_WRITE: u32 = 3;
    const VALUE: u32 = 3;

    fn table() -> Arc<Table> {
        let signature = |kind, result| OpSignature { kind, result, optional: false };
        let write = OpKind::Write { value: VALUE };
        let signatures = [(write, NULL), (OpKind::Read, VALUE), (OpKind::Read, NULL), (write, ANY)];
        Arc::new(Table::new(signatures.map(|(kind, result)| signature(kind, result)).to_vec(), NULL, Vec::new()))
    }

    fn subhistory(operations: &[(u32, i64, i64)], steps_max: u64) -> Subhistory {
        Subhistory {
            signature: operations.iter().map(|each| each.0).collect(),
            began: operations.iter().map(|each| each.1).collect(),
            ended: operations.iter().map(|each| each.2).collect(),
            steps_max,
        }
    }

    fn search(subhistories: &[Subhistory]) -> Vec<SearchResult> {
        let pure = [false, true, true, false];
        let results = search_all(subhistories, &pure, NULL, || Cells::new(table()), || Ok::<(), Infallible>(()));
        let Ok(results) = results;
        results
    }

    #[test]
    fn a_read_of_what_was_written_before_it_has_an_order() {
        let results = search(&[subhistory(&[(WRITE, 0, 1), (READ, 2, 3)], 100)]);
        assert_eq!(
            results,
            [SearchResult { order: Some(vec![0, 1]), steps: 3, stuck: None, decided: true, stuck_states: vec![] }]
        );
    }

    #[test]
    fn a_stale_read_is_stuck_and_a_pending_write_may_explain_it() {
        let stale = search(&[subhistory(&[(WRITE, 0, 1), (READ_NOTHING, 2, 3)], 100)]);
        assert_eq!((stale[0].stuck, stale[0].decided, &stale[0].stuck_states), (Some(1), true, &vec![VALUE]));
        let late = search(&[subhistory(&[(PENDING_WRITE, 0, NEVER), (READ_NOTHING, 2, 3), (READ, 4, 5)], 100)]);
        assert_eq!(late[0].order, Some(vec![1, 0, 2]));
    }

    #[test]
    fn the_step_limit_leaves_the_history_undecided() {
        let results = search(&[subhistory(&[(WRITE, 0, 1), (READ, 2, 3)], 2)]);
        assert_eq!(
            (&results[0].order, results[0].steps, results[0].stuck, results[0].decided),
            (&None, 2, Some(1), false)
        );
    }

    #[test]
    fn more_operations_may_be_open_than_a_word_has_bits() {
        for width in [64, 65, 256, 257, 1000] {
            let wide: Vec<_> = (0..width).map(|at| (if at % 2 == 0 { WRITE } else { READ }, at, width + at)).collect();
            assert_eq!(search(&[subhistory(&wide, 100_000)])[0].order.as_ref().map(Vec::len), Some(width as usize));
        }
    }

    #[test]
    fn subhistories_searched_in_parallel_keep_their_order() {
        let long = |read| {
            let operations: Vec<_> =
                (0..5000).map(|at| (if at == 0 { WRITE } else { read }, 2 * at, 2 * at + 1)).collect();
            subhistory(&operations, 1_000_000)
        };
        let subhistories: Vec<_> = (0..20).map(|at| long(if at % 3 == 0 { READ_NOTHING } else { READ })).collect();
        let refuted: Vec<_> = search(&subhistories).iter().map(|results| results.order.is_none()).collect();
        assert_eq!(refuted, (0..20).map(|at| at % 3 == 0).collect::<Vec<_>>());
    }

    #[test]
    fn a_poll_that_fails_stops_everything() {
        let operations: Vec<_> =
            (0..50_000).map(|at| (if at == 0 { WRITE } else { READ }, 2 * at, 2 * at + 1)).collect();
        let subhistories: Vec<_> = (0..4).map(|_| subhistory(&operations, 1_000_000)).collect();
        let pure = [false, true, true, false];
        assert_eq!(search_all(&subhistories, &pure, NULL, || Cells::new(table()), || Err("enough")), Err("enough"));
    }
}
