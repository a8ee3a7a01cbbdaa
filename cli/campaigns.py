"""What `upheld verify` and `upheld run` have in common: who works, for how long, and what is told meanwhile."""

from __future__ import annotations

import os
from dataclasses import dataclass
from time import monotonic
from typing import TYPE_CHECKING, Annotated, Any, Final, cast, get_args

from .options import STORE, StoreOption, seconds, size
from .output import Output, complain, one_of
from .parameters import Option

if TYPE_CHECKING:
    from ..harness.campaigns.options import CampaignProgress, Options, Report
    from .progress import ProgressLine


NAMED_MAX: Final = 3
"""So many claims that have failed are named meanwhile; of more, it is told how many they are."""


@dataclass(frozen=True, kw_only=True)
class CampaignOptions:
    """The options of both commands, as the command line gives them."""

    jobs: Annotated[int | None, Option("--jobs", "-j", min=1, help="Processes; by default one per core.")] = None
    engine: Annotated[
        str,
        Option("--engine", help="What does the work: local (processes), dask (a cluster) or inline (this one)."),
    ] = "local"
    scheduler: Annotated[
        str | None,
        Option("--scheduler", metavar="ADDRESS", help="Of a dask cluster; without it one is started here."),
    ] = None
    memory: Annotated[
        str, Option("--memory", metavar="4G", help="What a process may hold; a seed that needs more is lost.")
    ] = "4G"
    budget: Annotated[str | None, Option(metavar="2m", help="Stop early after this time.")] = None
    fences: Annotated[
        str,
        Option(
            "--fences",
            help="What becomes of a node that reads a clock or rolls dice of its own: strict (caught) or virtual "
            "(answered).",
        ),
    ] = "strict"
    details: Annotated[
        bool, Option("--details", help="Each claim with its evidence, and what the runs were worth.")
    ] = False
    store: StoreOption = STORE

    def told(self, output: Output, line: ProgressLine, **more: Any) -> Options:
        """All that a runner is told; `more` is what one command alone can say.

        Raises:
            UsageError: an option has no such value.
        """
        from ..harness.campaigns.engines import engine
        from ..harness.campaigns.options import Options
        from ..harness.campaigns.store import Store
        from ..harness.plan import Fences

        return Options(
            engine=engine(
                self.engine,
                jobs=self.jobs or _cores(),
                scheduler=self.scheduler,
                memory_max=size(self.memory, "--memory"),
            ),
            seed=output.seed or 0,
            fences=cast("Fences", one_of("--fences", self.fences, get_args(Fences))),
            store=Store(self.store),
            budget_s=seconds(self.budget, "--budget"),
            progress=reporting(line),
            **more,
        )


def _cores() -> int:
    """How many this process may use."""
    return (len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()) or 1


def reporting(line: ProgressLine) -> Report:
    """What tells that line how far a campaign has come, how fast it goes, and what has failed.

    The pace is that of the runs that were made since then: those that a file of results had before do not count.
    """
    begun = monotonic()

    def report(progress: CampaignProgress) -> None:
        if progress.news:
            line.clear()
            complain(progress.news)
        pace = (progress.done - progress.resumed) / max(monotonic() - begun, 0.001)
        told = [f"{progress.done:,} of {progress.planned:,} runs"]
        told += [f"{pace:,.0f}/s"] if progress.done < progress.planned else []
        failures = sorted(progress.failures.items())
        named = [f"{claim} refuted in {count:,}" for claim, count in failures]
        told += named if len(named) <= NAMED_MAX else [f"{len(named)} claims refuted"]
        doing = " ".join(word for word in progress.doing.split() if "=" not in word)  # settings are for --details
        line.told = f"{doing}: {', '.join(told)}"

    return report
