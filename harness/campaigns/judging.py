"""Runs a plan and decides a claim on it. A run that is too short for a verdict is repeated with a later end."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Literal, Protocol

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from ..plan import Plan
from ..plan_edits import without_kinds
from ..simulator.kernel import EVENTS_MAX
from ..simulator.run import Run, run_plan
from ..system import System
from .checking import apply_checker
from .properties import Property
from .store import Store
from .suspicions import find_suspicion

EVENTS_FACTOR: Final = 4
"""The factor by which the event limit grows when a run that reached it is repeated."""

EXTENSIONS_MAX: Final = 3
"""How often a run is extended for one claim. A longer run may have new requests that are cut off."""


class Extensions(Protocol):
    """What a judge needs from `tactics.Tactics`, which describes the methods and depends on this module."""

    def extend(self, plan: Plan, verdict: Undecided) -> Plan: ...
    def widen(self, first: Plan, extended: Plan) -> Plan: ...
    def require_memory(self, run: Run) -> None: ...


@dataclass(frozen=True, kw_only=True)
class Judge:
    """Makes the runs of a system, and checks them.

    Attributes:
        system, origin, properties, store, confirms: As in `RunGroup`.
        extensions: Makes the plans of longer runs.
        records_sends: Whether an extension records its messages, which order its violations.
    """

    system: System
    origin: str
    properties: tuple[Property, ...]
    extensions: Extensions
    store: Path | None = None
    confirms: bool = True
    records_sends: bool = False

    def run(self, plan: Plan, *, trace: Literal["notes", "full"] = "notes", records_sends: bool = False) -> Run:
        """Run a plan, and repeat it with a larger event limit if it is cut off."""
        return self.complete(self.run_once(plan, trace=trace, records_sends=records_sends), trace)

    def complete(self, run: Run, trace: Literal["notes", "full"] = "notes") -> Run:
        """Return the run, or its repetition if it was cut off. A plan that was saved from the cut-off run keeps it."""
        self.extensions.require_memory(run)
        if not run.is_cut_off or run.digest == run.plan.expect.digest:
            return run
        return self.run_once(run.plan, trace=trace, events_max=EVENTS_FACTOR * EVENTS_MAX)

    def run_once(self, plan: Plan, **options: Any) -> Run:
        """Run a plan, streaming its history to the store if there is one. The runner reports an unwritable store."""
        if self.store is not None:
            with suppress(OSError), Store(self.store).stream(plan) as history:
                return run_plan(plan, self.system, history=history, **options)
        return run_plan(plan, self.system, **options)

    def decide(self, prop: Property, run: Run, extended: list[Run] | None = None) -> tuple[Run, Verdict]:
        """Return the run and its verdict. If the run was too short to decide, repeat it with a later end.

        `extended` collects the longer runs, so that claims that need the same one share it.
        """
        extended = [] if extended is None else extended
        known_sites = {error.site for error in run.errors}
        first = run
        run, verdict = self._extend_until_decided(prop, run, extended)
        if run is not first and not (isinstance(verdict, Upheld) or is_vacuous(verdict)):
            plan = self.extensions.widen(first.plan, run.plan)
            if plan != run.plan:
                run, verdict = self._extend_until_decided(prop, self._run_extension(plan, extended), extended)
        unseen = [error for error in run.errors if error.is_failure and error.site not in known_sites]
        allows_pass = isinstance(verdict, Upheld) or is_vacuous(verdict)
        if unseen and allows_pass and not run.plan.mutants:  # the claim about exceptions misses them
            reason = f"when the run was extended, {unseen[0].node} raised {unseen[0].site}: {unseen[0].message}"
            return run, Undecided(reason.removesuffix(": "), checker=verdict.checker)
        return run, verdict

    def _extend_until_decided(self, prop: Property, run: Run, extended: list[Run]) -> tuple[Run, Verdict]:
        run, verdict = self.check_confirmed(prop, run, extended)
        for _ in range(EXTENSIONS_MAX):
            if not isinstance(verdict, Undecided) or run.is_cut_off or not verdict.until_ns:
                break
            plan = self.extensions.extend(run.plan, verdict)
            if plan == run.plan:
                break
            run, verdict = self.check_confirmed(prop, self._run_extension(plan, extended), extended)
        return run, verdict

    def check_confirmed(self, prop: Property, run: Run, extended: list[Run]) -> tuple[Run, Verdict]:
        """Return the run and its verdict. If that is a suspicion, return the extension that decides it instead."""
        verdict = self.check(prop, run)
        if not (self.confirms and isinstance(verdict, Undecided) and find_suspicion(verdict)):
            return run, verdict
        longer = self._run_extension(self.extensions.extend(run.plan, verdict), extended)
        return longer, self.check(prop, longer)

    def _run_extension(self, plan: Plan, extended: list[Run]) -> Run:
        if all(each.plan != plan for each in extended):
            extended.append(self.run(plan, records_sends=self.records_sends))
        return next(each for each in extended if each.plan == plan)

    def check(self, prop: Property, run: Run) -> Verdict:
        """Check a run. A refutation is undecided if it also occurs without the mutants or the faults in `blames`."""
        verdict = self.check_without_baseline(prop, run)
        if isinstance(verdict, Refuted) and isinstance(self.check_baseline(prop, run.plan), Refuted):
            return _downgrade(verdict, run.plan.mutants, "refutes")
        return verdict

    def check_baseline(self, prop: Property, plan: Plan) -> Verdict | None:
        """Return the verdict for the plan without its mutants, or None for no mutants or a `sometimes` claim."""
        if not plan.mutants or prop.is_sometimes:
            return None
        return self.check_without_baseline(prop, self.run(replace(plan, mutants=())))

    def check_without_baseline(self, prop: Property, run: Run) -> Verdict:
        """Check a run without comparing it to the unmutated system. A run that was cut off can only refute."""
        verdict = apply_checker(prop.claim, prop.checker, run.evidence)
        if run.is_cut_off and not isinstance(verdict, Refuted):
            return Undecided(run.findings[-1], checker=verdict.checker)
        if isinstance(verdict, Refuted) and prop.blames:
            control = self.run(without_kinds(run.plan, prop.blames))
            if isinstance(apply_checker(prop.claim, prop.checker, control.evidence), Refuted):
                return _downgrade(verdict, sorted(prop.blames), "shows")
        return verdict


def _downgrade(verdict: Refuted, names: Iterable[str], verb: str) -> Undecided:
    """Return the undecided verdict for a refutation that also occurs without the named faults or mutants."""
    return Undecided(f"the same plan {verb} it without {', '.join(names)}, too", checker=verdict.checker)
