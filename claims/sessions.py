"""Tells which session guarantees a history has put at risk, and what was lost when the sessions of its clients ended.

A client that is killed after a timeout forgets its token or its node, so its next call begins a new session.
A guarantee says nothing about two calls in different sessions.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator
from typing import Final

from ..checkers.coverage import add_entries
from ..checkers.effects import REGISTER_EFFECTS, Effects
from ..checkers.grouping import group_by
from ..checkers.sessions.guarantees import MODELS
from ..checkers.verdict import Undecided, Upheld, Verdict, finding_fields, is_vacuous
from ..histories.coverage import CoverageEntry
from ..histories.event import Kind, Operation
from ..histories.history import History
from ..histories.session_names import client_of_session
from ..specs.consistency.lattice import involves_causality

NEEDED_CALLS: Final = {
    "read-your-writes": "updated a key and then read it",
    "monotonic-reads": "read an updated key twice",
    "monotonic-writes": "made two updates",
    "writes-follow-reads": "read an updated key and then made an update",
}
"""What a session must have done before each guarantee constrains anything."""

SESSIONS_ENDED: Final = CoverageEntry(
    kind="caveat",
    name="a client that was killed began a new session; no guarantee was checked across the kill",
    treatment="interpreted",
    count=1,
)


def guarantees_named(models: Iterable[str]) -> list[str]:
    """Return the guarantees of those consistency models that consist of session guarantees."""
    combinations = [MODELS[each][0] for each in models if each in MODELS]
    return [each.removesuffix(".weak") for guarantees in combinations for each in guarantees.names]


def account_for_ended_sessions(
    verdict: Verdict, history: History, models: Collection[str], effects: Effects = REGISTER_EFFECTS
) -> Verdict:
    """Return the verdict on these models with a caveat if a session ended, or vacuous if that left nothing to check."""
    wanted = guarantees_named(models)
    if not wanted and involves_causality(models):
        wanted = list(NEEDED_CALLS)
    has_ended = any(client_of_session(each) != each for each in history.columns.sessions)
    if not wanted or not has_ended or not (isinstance(verdict, Upheld) or is_vacuous(verdict)):
        return verdict
    if reason := why_sessions_too_short(history, wanted, effects):
        verdict = Undecided(reason, is_vacuous=True, **finding_fields(verdict))
    return add_entries(verdict, [SESSIONS_ENDED])


def why_sessions_too_short(history: History, wanted: Collection[str], effects: Effects = REGISTER_EFFECTS) -> str:
    """Return a reason if the clients put one of these guarantees at risk, but none of their sessions did, or else ""."""
    if not guarantees_at_risk(history, effects).isdisjoint(wanted):
        return ""
    by_client = guarantees_at_risk(history, effects, across_sessions=True)
    guarantee = next((each for each in wanted if each in by_client), None)
    if guarantee is None:
        return ""
    return (
        f"nothing was proven: no session {NEEDED_CALLS[guarantee]}\n"
        "A client is killed after a timeout, which ends its session\nAllow a longer timeout"
    )


def guarantees_at_risk(history: History, effects: Effects, *, across_sessions: bool = False) -> set[str]:
    """Return the guarantees that constrain some call of a session or, with `across_sessions`, of a client."""
    calls = [each for each in history.operations if each.outcome is Kind.OK]
    all_updated = {key for each in calls for key in effects.of(each).updated}
    sequences = group_by(calls, lambda each: client_of_session(each.session) if across_sessions else each.session)
    return {name for sequence in sequences.values() for name in _find_at_risk(sequence, effects, all_updated)}


def _find_at_risk(session: Iterable[Operation], effects: Effects, all_updated: set[Hashable]) -> Iterator[str]:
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
