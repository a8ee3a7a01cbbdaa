"""The options of a campaign, and its progress reports."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeAlias

import msgspec

from ..plan import Fences
from .executors import Executor, Inline
from .store import Store


class CampaignProgress(msgspec.Struct, frozen=True):
    """A progress report on running campaigns.

    Attributes:
        done, planned: Numbers of runs. `planned` shrinks when all claims of a group are decided early.
        doing: The current activity, in a few words.
        failures: The number of refuting runs so far, by system and variant (`bank as-written`) and then by claim.
        resumed: The number of runs that were read from a results file.
        news: A message to print once, immediately: a failure, or the reason for stopping early.
    """

    done: int
    planned: int
    doing: str
    failures: Mapping[str, Mapping[str, int]] = {}
    resumed: int = 0
    news: str = ""


Report: TypeAlias = Callable[[CampaignProgress], None]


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
        engine: The executor. It is stopped at the end.
        store: Where to save shrunk failures, or None to save nothing.
        time_limit_s: The wall time limit. Claims with too few runs by then are undecided.
        started_s: The Unix time from which the limit counts, or None for the start of the campaign.
        progress: Called periodically with a progress report.
        keeps_going: Whether to run all seeds even after a failure.
        results: With `keeps_going`, the journal file for the result of each seed. An existing one is resumed.
        shrinks: With `keeps_going`, whether to shrink the first failure of each kind at the end.
        share_min: The fraction of runs that must reach `Workload.minimum` for any claim to be upheld.
        counts_states: Whether to measure the coverage of the specification's states. Ignored with `results`.
        is_guided: Whether to use coverage-guided search, which mutates the plans that reach new states.
        accepts_undecided: Whether a claim may be upheld although some runs were undecided or killed, or a kind of fault
            never had an effect. The bound on the failure rate then counts such runs as failures.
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
    engine: Executor = field(default_factory=Inline)
    store: Store | None = None
    time_limit_s: float | None = None
    progress: Report = lambda _: None
    keeps_going: bool = False
    results: Path | None = None
    shrinks: bool = True
    share_min: float = 0.0
    counts_states: bool = False
    is_guided: bool = False
    accepts_undecided: bool = False
    started_s: float | None = None

    def deadline(self, now_s: float) -> float | None:
        """Return the Unix time at which the time limit is reached, or None if there is no limit."""
        return None if self.time_limit_s is None else (self.started_s or now_s) + self.time_limit_s
