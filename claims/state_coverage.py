"""State coverage of the specification that a system is claimed to refine."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.checking import MAPPING_ADVICE
from ..harness.campaigns.options import Options
from ..harness.campaigns.run_group import RunGroup
from ..histories.errors import UsageError
from ..histories.evidence import Evidence
from ..usercode.blame import blaming
from .claim import Claim, Trials
from .groups import claim_at
from .registry import Registry
lazy from ..checkers.traces.mapping import TraceMapping, get_from_evidence
lazy from ..checkers.traces.note_events import notes
lazy from ..checkers.traces.reached import Arrival, StatesReached, find_arrivals, states_reached
lazy from ..checkers.traces.refines import mappings_of, reading


def with_state_coverage(group: RunGroup, registry: Registry, options: Options) -> RunGroup:
    """Return the group, set up to record specification states if they are needed and the system has a specification.

    Raises:
        UsageError: Coverage-guided search was requested without a specification, or together with `--keep-going`.
    """
    claim = refinement_claim(registry, group.system.name, group.variant)
    if options.is_guided and options.keeps_going:
        raise UsageError("--guide (coverage-guided search) cannot be combined with --keep-going; omit one of them")
    if options.is_guided and claim is None:
        raise UsageError(
            f"--guide spec: no claim checks {group.system.name} {group.variant} against a specification; omit --guide"
        )
    if claim is None or options.results or not (options.is_guided or options.counts_states):
        return group
    states = partial(_states, registry.origin_of_claim(claim.id), claim.id)
    return replace(group, states=states, is_guided=options.is_guided)


def state_coverage(campaigns: Sequence[Campaign], registry: Registry) -> StatesReached | None:
    """Return the specification states that the campaigns of one system reached, or None if none were recorded."""
    reached = {state for campaign in campaigns for state in campaign.search.visits}
    group = campaigns[0].group
    claim = refinement_claim(registry, group.system.name, group.variant)
    mapping = _mapping_of(claim) if claim and reached else None
    return None if mapping is None else states_reached(mapping.protocol, reached)


def refinement_claim(registry: Registry, system: str, variant: str) -> Claim | None:
    """Return the claim that checks a variant against a specification, if there is one."""
    claims = registry.claims_of(system)
    return next((claim for claim in claims if _mapping_of(claim) and registry.is_about(claim, variant)), None)


def _mapping_of(claim: Claim) -> TraceMapping | None:
    return next(iter(mappings_of(claim.by.checker)), None) if isinstance(claim.by, Trials) else None


def _states(origin: str, name: str, evidence: Evidence) -> list[Arrival]:
    """Return the specification states of a run, using the trace mapping of a claim. Works in any process.

    Positions are converted to note indices, because a trace has no header line. A mapping's own log has no notes.
    """
    mapping = _mapping_of(claim_at(origin, name))
    assert mapping is not None, f"{name} had a trace mapping when it was first loaded"
    subject = f"the trace mapping of {name} (seed {evidence.history.header.seed})"
    from_evidence = get_from_evidence(mapping)
    with (
        blaming(subject, MAPPING_ADVICE),
        reading(from_evidence(evidence) if from_evidence else notes(evidence.trace)) as events,
    ):
        arrivals = find_arrivals(mapping, events)
    return [each._replace(place=each.place - 1 if each.place and not from_evidence else None) for each in arrivals]
