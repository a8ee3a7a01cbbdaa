"""Monitors: specialized linearizability algorithms for objects whose results reveal the order of operations.

Preconditions:

- `register`, `cas-register` or a key of `kv`: written values are unique, or real-time order mostly identifies the write
  that was read. Appends are not mixed with `cas`.
- `queue`, `stack`, `bag` or `priority-queue`: no element is added twice, and pending removals leave little ambiguity.
- An append-only list or a grow-only set: most elements are added once.
- `log`: it starts empty, and no entry is null. Pending appends are matched with the offsets that no append returned.
- `counter` or fetch-and-increment: every increment is 1.
- `mutex` or `semaphore`: an acquire succeeds or blocks.

Each monitor is a module here, and is the reference for its Rust version in `native/src/monitors/`. Both return the same
order or the same *core* (a set of operations that suffices to refute the history), and leave the same histories
undecided. A monitor module defines:

- `METHOD`: a description of the algorithm, for the verdict.
- `OP_KINDS`: the operations of its object, keyed by the names that a model uses in `acts_as`. See `operations.OpKind`.
- `RULE`: a description of the violated rule, if a core is not a self-contained history.
- `IS_CUMULATIVE`: true if a result depends on all earlier operations, so that a small core would be misleading by itself.
- `decide(operations)`: returns a `Linearization`, a `Core`, or None if the monitor does not apply.

Monitors are registered in `ALGORITHMS` and in `native/src/monitors/mod.rs`.
"""

from .run import MonitorRun, run_monitor
lazy from .algorithms import ALGORITHMS  # it imports every monitor

__all__ = ["ALGORITHMS", "MonitorRun", "run_monitor"]
