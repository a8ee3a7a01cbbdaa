"""Selects the claims that a script checks.

`applicability` decides which claims apply, as it does for a campaign. A campaign then draws the faults and settings that
each claim asks for. A script has already chosen them, so it also leaves out the claims that assume others.
"""

from __future__ import annotations

from ...harness.faults import kinds_of
from ...harness.plan import Plan
from ...harness.system import System
from ...histories.errors import UsageError
from ..applicability import applies_to, claims_about_runs, why_not_applicable
from ..claim import Claim, Trials, ids_matching
from ..conformance.exceptions import exception_claim
from ..registry import Registry
from .arguments import campaign_settings


def select_claims(name: str, plan: Plan, registry: Registry) -> list[Claim]:
    """Return the claims with this name or, for "", those that hold under all usual faults. Raise `UsageError` for none."""
    system = registry.system(plan.system)
    general = [
        claim
        for claim in claims_about_runs(registry, plan.system, plan.variant)
        if claim.kind != "sometimes" and applies_to(claim, plan.nodes) and _allows_usual_faults(claim, plan, system)
    ]
    if not name:
        if selected := [claim for claim in general if claim.required and not why_not_applicable(claim)]:
            return selected
        raise UsageError(f'{plan.system} has no safety claims; name a consistency model, as in check("linearizable")')
    safety = [each for each in registry.claims_of(plan.system) if each.kind == "always" and isinstance(each.by, Trials)]
    claims = {claim.id: claim for claim in (*safety, *general)}
    named = [claims[each] for each in ids_matching(name, claims)]
    if fitting := [claim for claim in named if not _unmet_needs(claim, plan)]:
        return fitting
    if named:
        raise UsageError(f"{named[0].id} needs a cluster with {' and '.join(_unmet_needs(named[0], plan))}")
    raise UsageError(
        f"{name!r} is neither a consistency model, such as linearizable, sequential, causal or serializable (see "
        f"`upheld list consistency`), nor a claim that a script can check: {', '.join(claims) or 'there is none'}"
    )


def suggest_claims(plan: Plan, registry: Registry) -> list[str]:
    """Return the ids of the claims that a check without names could uphold."""
    try:
        claims = select_claims("", plan, registry)
    except UsageError:
        return []
    system = registry.system(plan.system)
    return [claim.id for claim in claims if not untested_settings(claim, plan, system) and not exception_claim([claim])]


def _allows_usual_faults(claim: Claim, plan: Plan, system: System) -> bool:
    by = claim.by
    assert isinstance(by, Trials)
    if by.faults == "storm" or system.variant(plan.variant).is_service:
        return True
    # A claim with its own workload or with fewer faults assumes something, such as a node that stays reachable.
    main_workload = next(iter(system.variant(plan.variant).workloads), "")
    tolerated = system.budget.faults & {"crash", "partition"}
    return by.workload == main_workload and tolerated.issubset(kinds_of(by.faults))


def _unmet_needs(claim: Claim, plan: Plan) -> list[str]:
    """Return the size and the settings that a claim fixes and a script lacks, as arguments of the cluster."""
    assert isinstance(claim.by, Trials)
    needs = []
    if not applies_to(claim, plan.nodes):
        needs.append(f"nodes={claim.by.nodes}")
    settings = {name: value for name, value in claim.by.settings.items() if plan.settings.get(name) != value}
    if settings:
        needs.append(f"settings={settings}")
    return needs


def untested_settings(claim: Claim, plan: Plan, system: System) -> list[str]:
    """Return the settings of a script that the campaigns of a claim do not use, as in `r=1`."""
    assert isinstance(claim.by, Trials)
    fixed = {name: [value] for name, value in claim.by.settings.items()}
    used = {**campaign_settings(system, plan.variant, plan.nodes), **fixed}
    return [f"{name}={plan.settings.get(name)!r}" for name in used if plan.settings.get(name) not in used[name]]
