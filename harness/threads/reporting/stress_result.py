"""The result of `stress`, and of a replay."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from msgspec.structs import replace

from ....checkers.verdict import Refuted, Upheld, Verdict
from ....histories.errors import UsageError
from ....histories.history import History
from ....usercode.naming import source_of
from ..plan import StressPlan
from ..testbed import CheckedRun, Testbed
from .interleaving import Interleaving
from .regression import write_test
from .rows import Row


@dataclass(frozen=True, kw_only=True)
class StressResult:
    """The result of `stress`.

    Attributes:
        verdict: Refuted if a run failed, with a brief interleaving at the end of the explanation. Otherwise upheld, or
            undecided if the runs prove nothing.
        runs: The number of runs made.
        failed_runs: How many of them failed. It is at most 1 without `keep_going`.
        history: The history of the shrunk failure, or None if no run failed.
        plan: The plan that reproduces the failure, or None if no run failed. If the verdict is undecided, the failure
            is a run that hung or could not be confirmed.
        folder: The folder in which the failure is saved, or None if it is not.
        replay: The command that replays the failure, or "" if there is none.
        calls: A description of each action or method that the runs could call.
        interleaving: The calls, source lines and switches of the failure, in order.
        import_paths: The project's folders from which a replay imports modules.
    """

    verdict: Verdict
    runs: int
    failed_runs: int = 0
    history: History | None = None
    plan: StressPlan | None = None
    folder: Path | None = None
    replay: str = ""
    calls: Mapping[str, str] = field(default_factory=dict)
    interleaving: Sequence[Row] = field(default=(), repr=False)
    import_paths: Sequence[Path] = ()

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)

    def as_test(self, *, factory: object = None) -> str:
        """Return the source of a pytest module that fails for as long as the calls of this failure can fail.

        Args:
            factory: An importable factory, or its location, to use instead of the one that was tested.

        Raises:
            UsageError: No run failed, or a test could not import the object or build its arguments.
        """
        if self.plan is None or isinstance(self.verdict, Upheld):
            raise UsageError("no run failed, so there is no regression test to write")
        plan = self.plan if factory is None else replace(self.plan, factory=source_of(factory))
        if not plan.factory:
            raise UsageError("a test cannot import a local factory; define one at module level, and pass factory=")
        verdict = self.verdict
        lines = verdict.anomaly.explanation if isinstance(verdict, Refuted) else verdict.reason.splitlines()
        return write_test(plan, lines, self.import_paths, self.folder)


def result_of(checked: CheckedRun, verdict: Verdict, testbed: Testbed, runs: int) -> StressResult:
    """Return a result with the plan and history of a run and, if it failed, its interleaving."""
    rows = Interleaving(checked, testbed).full() if checked.verdict is not None else ()
    history = testbed.oracle.history(checked.run)
    failed_runs = int(isinstance(verdict, Refuted))
    return StressResult(
        verdict=verdict,
        runs=runs,
        failed_runs=failed_runs,
        history=history,
        plan=checked.plan,
        interleaving=tuple(rows),
    )
