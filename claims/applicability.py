"""Decides which claims apply to an implementation, for campaigns and scripts alike.

A claim that needs a feature says so itself. Whether the nodes record the notes that a claim needs is shown by the first
runs of its campaign.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Final

import msgspec

from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.notes import FOLLOWER_COMMITS
from ..harness.campaigns.requirements import find_shortfalls
from ..histories.text import counted
from .claim import Claim, Trials
from .conformance.suite import SuiteClaim, tier_of
from .registry import Registry

NOTES_UNKNOWN: Final = (
    "its notes may be missing because the first runs were killed or had a known failure; fix that first"
)

EVENTS: Final = {
    "leads": "became leader",
    "term": "entered a term",
    "voted": "voted",
    "appended": "appended an entry",
    "committed": "committed an entry",
    FOLLOWER_COMMITS: "committed an entry as a follower",
    "applied": "applied an entry",
    "acknowledged": "acknowledged a write",
    "reported_match": "saw a follower's log match",
    "installed": "installed a snapshot",
    "configured": "adopted a configuration",
    "restored": "restored its state",
    "proposed": "proposed a value",
    "promised": "promised a ballot",
    "accepted": "accepted a value",
    "decided": "decided a value",
    "posted": "posted a message",
    "delivered": "delivered a message",
    "stored": "stored a value",
    "serves": "served a shard",
    "prepared": "prepared a transaction",
    "concluded": "concluded a transaction",
}
"""The event behind each kind of note. If several are missing, the first is the likely cause of the others."""


class NotApplicable(msgspec.Struct, frozen=True, kw_only=True):
    """A claim that was not tested.

    Attributes:
        id: The id of the claim.
        statement: The claim, in one sentence.
        tier: `black-box` or `white-box`.
        reason: What would enable it.
        missing_notes: The kinds of note that it needs and that no node recorded.
        is_undecided: Whether the claim might apply, because killed runs or known failures may have hidden its notes.
        observed: What the runs never showed, or "" if the claim does not apply for another reason.
    """

    id: str
    statement: str
    tier: str
    reason: str
    missing_notes: tuple[str, ...] = ()
    is_undecided: bool = False
    observed: str = ""


def claims_about_runs(registry: Registry, system: str, variant: str, among: Sequence[Claim] = ()) -> list[Claim]:
    """Return the claims that runs of a variant test, out of `among` or else out of all claims of the system."""
    claims = [claim for claim in among or registry.claims_of(system) if registry.is_about(claim, variant)]
    return [claim for claim in claims if isinstance(claim.by, Trials) and claim.by.system == system]


def applies_to(claim: Claim, nodes: int | None, faults: str | None = None) -> bool:
    """Return whether a claim applies to runs with this cluster size and these faults. None stands for the claim's own.

    A claim about a single node does not apply to five, nor a claim about fault-free runs to runs with faults.
    """
    assert isinstance(claim.by, Trials)
    is_calm = claim.by.faults == "calm" and faults not in {None, "calm"}
    return not is_calm and nodes in {None, claim.by.nodes or nodes}


def why_not_applicable(claim: Claim) -> str:
    """Return what would enable a claim that is known not to apply before any run, such as a feature, or else ""."""
    return claim.not_applicable if isinstance(claim, SuiteClaim) else ""


def find_not_applicable(claims: Sequence[Claim], campaigns: Sequence[Campaign]) -> dict[str, NotApplicable]:
    """Return the claims that do not apply, by id. A campaign that was stopped early rules out none for lack of notes."""
    found = {}
    for claim in claims:
        untested = partial(NotApplicable, id=claim.id, statement=claim.statement, tier=tier_of(claim))
        if reason := why_not_applicable(claim):
            found[claim.id] = untested(reason=reason)
        for campaign in campaigns:
            if isinstance(claim, SuiteClaim) and claim.without_runs and _has_only_vacuous_runs(claim, campaign):
                found[claim.id] = untested(reason=claim.without_runs)
            missing = campaign.notes.absent.get(claim.id)
            if not missing or campaign.has_failed(claim.id):
                continue
            shortfalls = find_shortfalls(campaign.properties[claim.id], campaign)
            if any(each.kind == "notes" and not each.is_accepted for each in shortfalls):
                found[claim.id] = untested(reason=NOTES_UNKNOWN, is_undecided=True)
            else:
                describe = (isinstance(claim, SuiteClaim) and claim.describe_missing) or describe_missing
                observed = _describe_observed(missing, campaign, campaigns)
                found[claim.id] = untested(reason=describe(missing), missing_notes=missing, observed=observed)
    return found


def _has_only_vacuous_runs(claim: Claim, campaign: Campaign) -> bool:
    tally = campaign.totals.tallies.get(claim.id)
    if tally is None or campaign.has_failed(claim.id):
        return False
    return bool(tally.vacuous.runs) and not (tally.runs or tally.undecided.runs)


def _describe_observed(missing: Sequence[str], campaign: Campaign, campaigns: Sequence[Campaign]) -> str:
    """Say which event no run showed, or return "" if the missing notes appeared after the wait for them."""
    absent = [kind for kind in missing if kind not in campaign.notes.recorded]
    if not absent:
        return ""
    # The campaigns of one implementation share their notes.
    runs = counted(sum(each.totals.taken for each in campaigns if each.group.origin == campaign.group.origin), "run")
    if not campaign.notes.recorded:
        return f"no node recorded anything in {runs}"
    for kind, event in EVENTS.items():
        if kind in absent:
            return f"no node {event} in {runs}, or none reported it"
    return f"no node recorded the note `{absent[0]}` in {runs}"


def describe_missing(kinds: Iterable[str]) -> str:
    """Return the remedy for missing notes, or "" if none is missing."""
    names = [f"`{kind}`" for kind in dict.fromkeys(kinds)]
    return f"record the note{'s' * (len(names) > 1)} {', '.join(names)}" if names else ""
