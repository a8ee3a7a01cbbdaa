"""The options and the progress reporting that `upheld verify` and `upheld run` share."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass
from time import monotonic, time
from typing import TYPE_CHECKING, Annotated, Any, Final, cast, get_args

from .options import STORE, StoreOption, parse_seconds, parse_size
from .output import Output, one_of, print_error
from .parameters import Option

if TYPE_CHECKING:
    from ..harness.campaigns.options import CampaignProgress, Options, Report
    from .progress import ProgressLine


NAMED_MAX: Final = 3
"""Maximum number of variants, and of claims per variant, that the progress line names."""


@dataclass(frozen=True, kw_only=True)
class CampaignOptions:
    """The command-line options that both commands accept."""

    jobs: Annotated[int | None, Option("--jobs", "-j", min=1, help="Worker processes. Default: one per core.")] = None
    executor: Annotated[
        str,
        Option(
            "--executor",
            "--engine",
            help="Where runs execute: local (worker processes), dask (a cluster) or inline (this process).",
        ),
    ] = "local"
    scheduler: Annotated[
        str | None,
        Option("--scheduler", metavar="ADDRESS", help="Dask scheduler to use. Default: start a local cluster."),
    ] = None
    memory: Annotated[
        str, Option("--memory", metavar="SIZE", help="Memory limit per worker; a run that exceeds it is killed.")
    ] = "4G"
    run_timeout: Annotated[
        str, Option("--run-timeout", metavar="DURATION", help="Wall time per run; a run that exceeds it is killed.")
    ] = "120s"
    time_limit: Annotated[
        str | None,
        Option("--time-limit", "--budget", metavar="DURATION", help="Stop after this wall time, such as 2m."),
    ] = None
    determinism: Annotated[
        str,
        Option(
            "--determinism",
            "--fences",
            metavar="MODE",
            help="If a node uses the system clock or RNG: fail (strict) or simulate the call (virtual).",
        ),
    ] = "strict"
    accept_undecided: Annotated[
        bool,
        Option(
            "--accept-undecided",
            help="Uphold a claim although a fault never had an effect, or some runs were undecided or killed. "
            "The failure rate counts such runs as failures.",
        ),
    ] = False
    details: Annotated[bool, Option("--details", help="Show the evidence for each claim, and run statistics.")] = False
    store: StoreOption = STORE

    def to_options(self, output: Output, progress_line: ProgressLine, **extra: Any) -> Options:
        """Return the runner's options, including the command-specific ones in `extra`.

        Raises:
            UsageError: An option has an invalid value.
        """
        from ..harness.campaigns.executors import create_executor
        from ..harness.campaigns.options import Options
        from ..harness.campaigns.store import Store
        from ..harness.plan import Fences

        return Options(
            engine=create_executor(
                self.executor,
                jobs=self.jobs or _cores(),
                scheduler=self.scheduler,
                memory_max=parse_size(self.memory, "--memory"),
                hang_s=cast("float", parse_seconds(self.run_timeout, "--run-timeout")),
            ),
            seed=output.seed or 0,
            fences=cast("Fences", one_of("--determinism", self.determinism, get_args(Fences))),
            store=Store(self.store),
            time_limit_s=parse_seconds(self.time_limit, "--time-limit"),
            started_s=time(),
            progress=progress_reporter(progress_line),
            accepts_undecided=self.accept_undecided,
            **extra,
        )


def _cores() -> int:
    """Return the number of cores that this process may use."""
    return (len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()) or 1


def progress_reporter(line: ProgressLine) -> Report:
    """Return a callback that shows the run count, the rate and the refuted claims on the progress line.

    The rate excludes runs that were resumed from a results file.
    """
    started = monotonic()

    def report(progress: CampaignProgress) -> None:
        if progress.news:
            line.clear()
            print_error(progress.news, prefix="note")
        rate = (progress.done - progress.resumed) / max(monotonic() - started, 0.001)
        parts = [f"{progress.done:,} of {progress.planned:,} runs"] if progress.planned else []
        parts += [f"{rate:,.0f}/s"] if progress.done < progress.planned else []
        parts += [f"now {progress.doing}" if parts else progress.doing] if progress.doing else []
        line.text = ", ".join(parts) + _format_refuted(progress.failures)

    return report


def _format_refuted(failures: Mapping[str, Mapping[str, int]]) -> str:
    """List refuted claims after the system and variant that violated them, so truncation cannot separate the two."""
    parts = []
    for subject, claims in list(failures.items())[:NAMED_MAX]:
        names = [claim if runs == 1 else f"{claim} in {runs:,} runs" for claim, runs in sorted(claims.items())]
        parts.append(f"{subject} ({', '.join(names) if len(names) <= NAMED_MAX else f'{len(names)} claims'})")
    parts += [f"and {len(failures) - NAMED_MAX} more"] if len(failures) > NAMED_MAX else []
    return f"; refuted so far: {', '.join(parts)}" if parts else ""
