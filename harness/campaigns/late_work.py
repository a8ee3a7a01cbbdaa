"""Tells work that is late from work that is lost, for a service's `eventually`.

A failure at the usual deadline is only *overdue*, because a retry may come much later. Its plan is repeated with the
*long wait*, which ends as soon as the function holds. Otherwise it costs as much as dozens of runs, so it is rationed:

- Workers check seeds without it. The runner then repeats an overdue seed, unless an earlier seed has confirmed that
  failure and none was merely late. This depends only on earlier seeds, and so not on the executor or on a resume.
- A command that saves only its first failure shrinks a run of trials before that. If the result fails after the long
  wait, in an assertion about one of its calls, it stands for the seed's run.
- The shrinker's candidates do without it, and only the result is confirmed.

A reported failure has the long wait in its plan, so its replay waits as long.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Verdict
from ...impl.node import SECOND
from ..plan import Plan

LONG_WAIT: Final = "long_wait"
"""The setting with which `eventually` has `LONG_WAIT_NS` after the last call."""

LONG_WAIT_NS: Final = 600 * SECOND

LONG_WAIT_TIMEOUT_FACTOR: Final = 6
"""The timeout of a job that may include the long wait, as a multiple of that of a run."""

OVERDUE: Final = "is_overdue"
"""The key in the evidence of a refutation that the long wait must confirm."""

LATE: Final = "late"
"""A diagnostic, and the code of its coverage entry. The fact is the name of a function that needed the long wait."""


def is_overdue(verdict: Verdict) -> bool:
    """Return whether a verdict is a refutation that may be about work that is only late."""
    return isinstance(verdict, Refuted) and OVERDUE in verdict.evidence


def with_long_wait(plan: Plan) -> Plan:
    """Return a plan whose run is the same up to the usual deadline, and then waits on."""
    return replace(plan, settings={**plan.settings, LONG_WAIT: True})


def without_long_wait(plan: Plan) -> Plan:
    """Return the plan with the usual deadline."""
    return replace(plan, settings={name: value for name, value in plan.settings.items() if name != LONG_WAIT})
