"""How runs are made, as `upheld verify` and `upheld run` are told, and how they tell how far they have come."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeAlias

import msgspec

from ..plan import Fences
from .engines import Engine, Inline
from .store import Store


class CampaignProgress(msgspec.Struct, frozen=True):
    """How far campaigns have come.

    Attributes:
        done, planned: runs; the plan may be cut short when every claim of a group has its verdict.
        doing: what is being worked on, in a few words.
        failures: how many runs have refuted each claim so far; claims that none has are left out.
        resumed: how many of the runs were made before, by a campaign that this one goes on with.
        news: what somebody wants to know at once, told once: that something failed, or why it ends before its time.
    """

    done: int
    planned: int
    doing: str
    failures: Mapping[str, int] = {}
    resumed: int = 0
    news: str = ""


Report: TypeAlias = Callable[[CampaignProgress], None]


@dataclass(frozen=True, kw_only=True)
class Options:
    """How runs are made, and how many: whatever puts a system to the test is told so.

    Attributes:
        variant: which way to build the system.
        mutants: what to break, by the names of mutants of that variant.
        workload, faults, nodes: in place of those that the claims name.
        beyond_budget: whether faults may go beyond what the system declares to survive.
        fences: `strict`, or `virtual` for code that has clocks and dice of its own (`harness.guards`).
        runs: how many; None takes the numbers of each variant.
        seed: the first of every run group.
        engine: does the work, and is stopped in the end.
        store: where minimal failures are kept; None keeps nothing.
        budget_s: stops early after this many seconds of wall time; claims that have too few runs are then undecided.
        progress: is told now and then.
        keeps_going: whether all runs are made, whatever fails.
        results: the file that then gets what came of each seed (`journal`), and that is gone on with when it is there.
        minimises: whether the first of each kind of failure is then made minimal in the end.
        share_min: which share of runs has to complete the minimum of the workload while faults act, for anything to be
            upheld.
        counts_states: whether it is told which states of its specification the runs of a system came through; not with `results`.
        is_guided: whether plans that reach new ones are varied further.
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
    engine: Engine = field(default_factory=Inline)
    store: Store | None = None
    budget_s: float | None = None
    progress: Report = lambda _: None
    keeps_going: bool = False
    results: Path | None = None
    minimises: bool = True
    share_min: float = 0.0
    counts_states: bool = False
    is_guided: bool = False
