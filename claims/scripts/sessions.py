"""Tells whether the sessions of a script have put a session guarantee at risk.

A history that satisfies a stronger model satisfies every session guarantee, even if each session has only one call. That
is true of the history, but says nothing about the system.
"""

from __future__ import annotations

from ...checkers.consistency import ConsistencyCheck
from ...checkers.effects import Effects
from ...checkers.verdict import is_vacuous
from ...specs.consistency.lattice import family
from ..sessions import NEEDED_CALLS, guarantees_at_risk, guarantees_named, why_sessions_too_short


def why_no_session_at_risk(name: str, check: ConsistencyCheck, effects: Effects) -> str:
    """Return why a pass of a consistency model or family says nothing about its session guarantees, or "".

    A combination of guarantees is at risk if one of them is.
    """
    wanted = guarantees_named(family(name))
    if not wanted:
        return ""
    if guarantees_at_risk(check.history, effects).isdisjoint(wanted):
        return why_sessions_too_short(check.history, wanted, effects) or describe_missing_calls(wanted[0])
    model, *others = family(name)
    if not others and model in check.found and is_vacuous(check.found[model]):  # for registers, its checker knows
        combined = "session.four.local" if "writes-follow-reads" in wanted else "session.three.global"
        return f"nothing was proven: no results of these reads could violate this guarantee alone; check {combined}"
    return ""


def describe_missing_calls(guarantee: str) -> str:
    """Return the reason for a session guarantee that no session has put at risk."""
    return (
        f"nothing was proven: no session {NEEDED_CALLS[guarantee]}; by default each value of `at` has its own "
        'client, so give these calls the same one, as in client="ann"'
    )
