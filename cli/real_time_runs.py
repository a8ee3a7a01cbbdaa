"""What `live` and `sql` share: the report of each run, and the summary."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import mkdtemp
from typing import Any, TypeAlias

lazy from rich.console import RenderableType

from ..histories.acceptance import CLIENT_GAPS, Gap
from ..usercode.stopping import RunControl
from .accepting import note_unknown_accepts
from .output import Output, print_error
from .shared_options import SharedOptions
from .status import Status
lazy from ..checkers.verdict import most_severe_name
lazy from ..harness.campaigns.seed_loop import SeedLoop
lazy from ..harness.campaigns.store import Store
lazy from ..histories.text import counted
lazy from ..reports.text import StyledLine, tally
lazy from ..reports.verdicts import render_verdict_briefly
lazy from ..usercode.ownership import display_path


@dataclass(frozen=True)
class RunReport:
    """A checked run, ready to print.

    Attributes:
        subject: What was tested, such as `3 servers`.
        fields: The JSON of the run.
        verdict: The fields of its most severe verdict.
        render: Renders the whole result under the given subject.
    """

    subject: str
    fields: Mapping[str, Any]
    verdict: Mapping[str, Any]
    render: Callable[[str], RenderableType]

    def print(self, output: Output) -> Status:
        """Print this run as the result of the command, and return the exit status."""
        output.show(lambda: self.render(self.subject))
        return output.conclude(self.fields["verdict"], self.fields)


RunOnce: TypeAlias = Callable[[Path, int, Callable[[str], None], RunControl], RunReport | None]
"""A picklable function of (store, seed, warn, control). It returns None if it was stopped without a verdict."""


def run_seeds(
    output: Output, shared: SharedOptions, system: str, run: RunOnce, activity: str, gaps: Iterable[Gap]
) -> Status:
    """Make a run for each seed, print the results, and return the exit status.

    Args:
        output: The output, the first seed and the time limit.
        shared: The other shared options.
        system: The folder of the store that holds the runs.
        run: Makes one run.
        activity: The progress message of a single run.
        gaps: What a run can leave unchecked, besides the gaps of its clients.
    """
    control, runs, first = output.control, shared.runs or 1, output.seed or 0
    seeds, store = range(first, first + runs), _writable_store(shared.store, system, control)
    reports: dict[int, RunReport] = {}

    def add(result: tuple[int, RunReport]) -> bool:
        seed, report = result
        reports[seed], folder, has_failed = report, report.fields["folder"], report.fields["verdict"] == "refuted"
        if runs > 1:
            output.show(lambda: render_verdict_briefly(f"seed {seed} ({system}/{folder.name})", report.verdict))
            line.text = f"{len(reports)} of {runs} runs done"
            if has_failed:
                control.notify(f"seed {seed} was refuted; the run is saved in {display_path(folder)}")
        return bool(has_failed)

    jobs = min(shared.jobs or 1, runs)
    warn = print_error if jobs > 1 else output.print_error
    with output.progress(activity) as line:
        loop = SeedLoop(seeds, add, control, shared.keep_going, enforces_limit=False)
        loop.run_each_once(partial(_run_seed, run, store, warn), jobs, warn)
    note_unknown_accepts(output, shared.accept, (each.verdict for each in reports.values()), (*CLIENT_GAPS, *gaps))
    return reports[first].print(output) if runs == 1 and reports else _print_summary(output, reports, runs)


def _run_seed(
    run: RunOnce, store: Path, warn: Callable[[str], None], seed: int, control: RunControl
) -> tuple[int, RunReport] | None:
    report = run(store, seed, warn, control)
    return (seed, report) if report else None


def _writable_store(store: Path, system: str, control: RunControl) -> Path:
    """Return the store, or a new temporary one if it cannot be written. A run needs a folder while it is recorded."""
    with control.saving(store):
        Store(store).require_writable([system])
        return store
    temporary = Path(mkdtemp(prefix="upheld-"))
    temporary.chmod(0o711)  # servers may run as another user
    control.notify(f"cannot write to {store}, so the runs are saved in {temporary}")
    return temporary


def _print_summary(output: Output, reports: Mapping[int, RunReport], runs: int) -> Status:
    """Print the first of the most severe results in full, unless all are upheld, and then the totals."""
    outcomes = {seed: reports[seed].fields["verdict"] for seed in sorted(reports)}
    outcome, reason = most_severe_name(outcomes.values()), output.control.reason
    if reports and outcome != "upheld":
        worst = next(seed for seed in outcomes if outcomes[seed] == outcome)
        output.show(lambda: reports[worst].render(f"seed {worst}"))
    totals = f"{len(reports):,} of " * (len(reports) < runs) + counted(runs, "run")
    lines = [f"{totals}: {tally(list(outcomes.values()))}" if reports else f"{totals} checked"]
    lines += [f"{'stopped' if outcome == 'refuted' else 'undecided'}: {reason}"] if reason else []
    for text in lines:
        output.show(partial(StyledLine, (text, "bold")))
    return output.conclude(outcome, {"runs": [{**reports[seed].fields, "seed": seed} for seed in outcomes]})
