"""Tells whether the sessions of a script have put a session guarantee at risk.

A history that satisfies a stronger model satisfies every session guarantee, even if each session has only one call. That
is true of the history, but says nothing about the system.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator
from typing import Final

from ...checkers.consistency import ConsistencyCheck
from ...checkers.effects import Effects
from ...checkers.grouping import by_session
from ...checkers.sessions.guarantees import MODELS
from ...checkers.verdict import is_vacuous
from ...histories.event import Kind
from ...histories.history import History
from ...specs.consistency.lattice import family

NEEDED_CALLS: Final = {
    "read-your-writes": "updated a key and then read it",
    "monotonic-reads": "read an updated key twice",
    "monotonic-writes": "made two updates",
    "writes-follow-reads": "read an updated key and then made an update",
}
"""What a session must have done before each guarantee constrains anything."""


def why_no_session_at_risk(name: str, check: ConsistencyCheck, effects: Effects) -> str:
    """Return why a pass of a consistency model or family says nothing about its session guarantees, or "".

    A combination of guarantees is at risk if one of them is.
    """
    models = [MODELS[each][0] for each in family(name) if each in MODELS]
    wanted = [each.removesuffix(".weak") for guarantees in models for each in guarantees.names]
    if not wanted:
        return ""
    if not any(each in wanted for each in _guarantees_at_risk(check.history, effects)):
        return describe_missing_calls(wanted[0])
    if name in check.found and is_vacuous(check.found[name]):  # for registers, its own checker knows exactly
        combined = "session.four.local" if "writes-follow-reads" in wanted else "session.three.global"
        return f"nothing was proven: no results of these reads could violate this guarantee alone; check {combined}"
    return ""


def describe_missing_calls(guarantee: str) -> str:
    """Return the reason for a session guarantee that no session has put at risk."""
    return (
        f"nothing was proven: no session {NEEDED_CALLS[guarantee]}; by default each value of `at` has its own "
        'client, so give these calls the same one, as in client="ann"'
    )


def _guarantees_at_risk(history: History, effects: Effects) -> Iterator[str]:
    calls = [each for each in history.operations if each.outcome is Kind.OK]
    all_updated = {key for each in calls for key in effects.of(each).updated}
    for session in by_session(calls):
        updated: set[Hashable] = set()
        observed: set[Hashable] = set()
        for effect in map(effects.of, session):
            if _share_key(effect.observed, updated):
                yield "read-your-writes"
            if _share_key(effect.observed, observed):
                yield "monotonic-reads"
            if effect.updated and updated:
                yield "monotonic-writes"
            if effect.updated and observed:
                yield "writes-follow-reads"
            updated.update(effect.updated)
            observed.update(key for key in effect.observed if _share_key([key], all_updated))


def _share_key(keys: Collection[Hashable], others: set[Hashable]) -> bool:
    """Return whether they have a key in common. The key None stands for all keys."""
    if not keys or not others:
        return False
    return None in keys or None in others or not others.isdisjoint(keys)
