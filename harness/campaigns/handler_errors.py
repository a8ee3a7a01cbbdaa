"""The rule for when an exception in a handler ends the command as the user's error.

A programming error crashes the node like any exception, and a crash is often within the fault budget, so the claims
would be upheld without testing the intended code. It is therefore reported at once, except where it is an expected
result: in a mutant, in a conformance suite (which has the claim `no_exceptions`), and if a claim refutes it.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from ...checkers.verdict import Refuted, RunChecker
from ...histories.errors import UpheldError
from ...histories.evidence import Evidence
from ...histories.node_error import NodeError
from ..plan import Plan
from ..simulator.node_errors import first_programming_error
from ..simulator.run import Run
from ..traits import SystemTraits
from .checking import apply_checker


def expects_errors(plan: Plan, traits: SystemTraits) -> bool:
    """Return whether programming errors are mere crashes in runs of `plan`."""
    return bool(plan.mutants or traits.has_exception_claim)


def find_fatal_error(run: Run, traits: SystemTraits, checkers: Iterable[RunChecker] = ()) -> NodeError | None:
    """Return the exception in `run` that must end the command, or None. `checkers` are those of the run's claims."""
    error = first_programming_error(run.errors)
    if error is None or expects_errors(run.plan, traits):
        return None
    return None if any(_refutes_exceptions(checker, run.evidence) for checker in checkers) else error


def _refutes_exceptions(checker: RunChecker, evidence: Evidence) -> bool:
    """Return whether `checker` refutes the run because of its `exceptions`."""
    try:
        return isinstance(apply_checker("", checker, evidence), Refuted) and not isinstance(
            apply_checker("", checker, replace(evidence, exceptions=(), raised=())), Refuted
        )
    except UpheldError:  # probably a consequence of the exception, which is reported instead
        return False
