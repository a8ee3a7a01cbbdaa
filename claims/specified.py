"""The specification that a system is claimed to refine, and which of its states runs come through."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from ..checkers.traces.logs import notes
from ..checkers.traces.mapping import LogMap
from ..checkers.traces.reached import Arrival, StatesReached, came_through, states_reached
from ..checkers.traces.refines import Refines
from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.options import Options
from ..harness.campaigns.run_group import RunGroup
from ..histories.errors import UsageError
from ..histories.evidence import Evidence
from .claim import Claim, Trials
from .groups import claim_at
from .registry import Registry


def observed(group: RunGroup, registry: Registry, options: Options) -> RunGroup:
    """The group, whose runs tell their states if these are wanted and its system has a specification.

    Raises:
        UsageError: runs are to be guided, and there is nothing to guide them by, or all seeds are to be judged.
    """
    claim = refining(registry, group.system.name, group.variant)
    if options.is_guided and options.keeps_going:
        raise UsageError("--guide chooses plans, and --keep-going judges those of all seeds; leave one of them out")
    if options.is_guided and claim is None:
        raise UsageError(
            f"--guide spec: no claim holds {group.system.name} {group.variant} against a specification; run it without"
        )
    if claim is None or options.results or not (options.is_guided or options.counts_states):
        return group
    states = partial(_states, registry.origin_of_claim(claim.id), claim.id)
    return replace(group, states=states, is_guided=options.is_guided)


def reached_by(campaigns: Sequence[Campaign], registry: Registry) -> StatesReached | None:
    """What the runs of one system came through; None where nobody looked."""
    reached = {state for campaign in campaigns for state in campaign.guide.visits}
    group = campaigns[0].group
    claim = refining(registry, group.system.name, group.variant)
    mapping = _map_of(claim) if claim and reached else None
    return None if mapping is None else states_reached(mapping.protocol, reached)


def refining(registry: Registry, system: str, variant: str) -> Claim | None:
    """The claim that holds a variant of a system against a specification, if there is one."""
    claims = registry.claims_of(system)
    return next((claim for claim in claims if _map_of(claim) and registry.is_about(claim, variant)), None)


def _map_of(claim: Claim) -> LogMap | None:
    return claim.by.judge.mapping if isinstance(claim.by, Trials) and isinstance(claim.by.judge, Refines) else None


def _states(origin: str, name: str, evidence: Evidence) -> list[Arrival]:
    """The states of a run, by the map of that claim; in any process. Places are those of notes: a trace has no header."""
    mapping = _map_of(claim_at(origin, name))
    assert mapping is not None, f"{name} had a map when it was loaded first"
    arrivals = came_through(mapping, notes(evidence.trace))
    return [each._replace(place=each.place - 1 if each.place else None) for each in arrivals]
