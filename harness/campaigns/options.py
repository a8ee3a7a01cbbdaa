"""The options of a campaign, and its progress reports."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import SystemRandom
from typing import Any, Final, Protocol, TypeAlias

import msgspec

from ...histories.acceptance import is_accepted
from ...histories.errors import UsageError
from ...histories.text import as_names
from ...usercode.stopping import RunControl
from ..fault_names import split_faults
from ..faults import ALL_FAULTS
from ..plan import Fences
from .executors import Executor, Inline
from .previews import Preview
from .store import Store


class HistorySink(Protocol):
    """The runner's view of `history_folder.HistoryFolder`, whose module depends on this one."""

    error: str

    def add(self, finished: Any) -> None:
        """Keep the history of a `FinishedRun`."""

    def finish(self) -> None:
        """Write the remaining histories."""


class CampaignProgress(msgspec.Struct, frozen=True):
    """A progress report on running campaigns.

    Attributes:
        done, planned: Numbers of runs. `planned` shrinks when all claims of a group are decided early.
        doing: The current activity, in a few words.
        failures: The number of refuting runs so far, by system and variant (`bank as-written`) and then by claim.
            It has only the claims that affect the exit status.
        resumed: The number of runs that were read from a results file.
    """

    done: int
    planned: int
    doing: str
    failures: Mapping[str, Mapping[str, int]] = {}
    resumed: int = 0


Report: TypeAlias = Callable[[CampaignProgress], None]

RANDOM_SEED_LIMIT: Final = 2 * 10**9


def choose_seed(given: int | None, *, is_timed: bool) -> int:
    """Return the first seed. By default it is 0, but random for a timed search, so that each one tries other plans."""
    if given is not None:
        return given
    return SystemRandom().randrange(RANDOM_SEED_LIMIT) if is_timed else 0


@dataclass(frozen=True, kw_only=True)
class Options:
    """The options for testing a system in the simulator.

    Attributes:
        variant: The implementation to run.
        mutants: The names of the mutants to apply to that variant.
        workload, faults, nodes: Overrides for the values that the claims specify.
        beyond_budget: Whether to inject faults outside the system's fault budget.
        fences: The determinism guard: `strict`, or `virtual` for code that uses the system clock or RNG.
        runs: The number of runs, or None for each variant's default.
        seed: The first seed of every run group.
        search_s: The wall time to spend on seeds, or None. `runs` is then the number of conclusive runs that a pass needs.
        engine: The executor. It is stopped at the end.
        store: Where to save shrunk failures, or None to save nothing.
        histories: Where to keep the history of every run, or None to keep none.
        control: The time limit, and the receiver of announcements. The caller enters it, and reports the results inside
            it. With None, an interrupt or an unwritable store raises an exception in place of the results.
        progress: Called periodically with a progress report.
        show_preview: Called with a shrunk failure of slow runs before it is confirmed, and with None to withdraw it.
        keeps_going: Whether to keep checking a claim after its first failure.
        results: With `keeps_going`, the journal file for the result of each seed. An existing one is resumed.
        shrinks: With `keeps_going`, whether to save and shrink the distinct failures.
        exits_first: Whether to stop at the first distinct failure that is not known.
        known: The ids of the known failures, or glob patterns. Their runs count for no claim.
        tries_saved: Whether to try the failures in the store before the first seed.
        share_min: The fraction of runs that must reach `Workload.minimum` for any claim to be upheld.
        counts_states: Whether to measure the coverage of the specification's states. Ignored with `results`.
        records_lines: Whether to find the lines of the user's nodes that no run executes.
        is_guided: Whether to use coverage-guided search, which mutates the plans that reach new states.
        accept: What does not keep a claim from being upheld: `undecided` runs, `killed` runs, a kind of fault that never
            had an effect, an action or feature that never worked, a `panic` of native code, or `all`.
            The bound on the failure rate then counts undecided and killed runs as failures.
        accepts_undecided: The same as `accept=["all"]`.

    Raises:
        UsageError: The options contradict each other.
    """

    variant: str = "reference"
    mutants: Sequence[str] = ()
    workload: str | None = None
    faults: str | None = None
    nodes: int | None = None
    beyond_budget: bool = False
    fences: Fences = "strict"
    runs: int | None = None
    seed: int = 0
    search_s: float | None = None
    engine: Executor = field(default_factory=Inline)
    store: Store | None = None
    histories: HistorySink | None = None
    control: RunControl | None = None
    progress: Report = lambda _: None
    show_preview: Callable[[Preview | None], None] | None = None
    keeps_going: bool = False
    results: Path | None = None
    shrinks: bool = True
    exits_first: bool = False
    known: Collection[str] = ()
    tries_saved: bool = False
    share_min: float = 0.0
    counts_states: bool = False
    records_lines: bool = False
    is_guided: bool = False
    accept: Collection[str] = ()
    accepts_undecided: bool = False

    def __post_init__(self) -> None:
        if self.exits_first and self.keeps_going:
            raise UsageError("pass either --exitfirst or --keep-going, not both")
        if self.search_s == 0:
            raise UsageError("the time to search for must be more than 0; use a value such as 90s or 1h")
        if self.search_s and self.results:
            raise UsageError("--results needs a fixed number of seeds; pass --runs in place of --search-for")
        for name in self.known:
            if ":" not in name and "*" not in name:
                example = f"{name.rpartition('.')[2]}:*"
                raise UsageError(f"{name!r} is not the id of a failure; copy one from the output, or write {example!r}")
        object.__setattr__(self, "accept", as_names(self.accept))
        if self.faults is not None:
            object.__setattr__(self, "faults", ",".join(split_faults(self.faults, ALL_FAULTS)))

    def accepts(self, gap: str) -> bool:
        """Return whether the user accepts a gap: `KIND:NAME`, a kind of fault, or the name of a gap of the runs."""
        kind, colon, name = gap.partition(":")
        if not colon:
            kind, name = "fault" if gap in ALL_FAULTS else "run", gap
        return self.accepts_undecided or is_accepted(kind, name, self.accept)
