"""Grouping of claims into run groups. Claims with the same system, workload, faults, settings and size share runs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Final

from ..checkers.verdict import Verdict
from ..harness.campaigns.checking import require_verdict
from ..harness.campaigns.options import Options
from ..harness.campaigns.properties import Property
from ..harness.campaigns.run_group import ForbiddenExceptions, RunGroup
from ..harness.campaigns.source import user_sources
from ..harness.modules import names_built_in, names_service
from ..harness.plan import Plan, read_plan
from ..harness.simulator.checks import check_definition
from ..harness.simulator.run import Run
from ..harness.system import System
from ..usercode.blame import blaming
from .claim import Claim, Examination, Trials
from .conformance.exceptions import exception_claim
from .conformance.suite import SuiteClaim, needed_notes, needs_requests
from .digests import PACKAGE_PATH
from .registry import Module, Registry, load
from .stored_kills import vagueness
lazy from ..harness.platform_support import Feature, require_platform
lazy from ..harness.services.plans.faults import list_named
lazy from .services.localhost import require_declared_addresses
lazy from .services.properties import require_working_queries

CORPUS: Final = PACKAGE_PATH / "histories" / "corpus"
"""The regression corpus: shrunk failing plans by system."""


def run_groups(
    claims: Iterable[Claim], registry: Registry, options: Options, everywhere: Sequence[str] = ()
) -> list[RunGroup]:
    """Return the run groups of these claims for one variant, ordered by their first claims.

    The claims `everywhere` can also be refuted by the runs of the other groups.
    """
    members: dict[tuple[Any, ...], list[str]] = {}
    for claim in claims:
        if isinstance(by := claim.by, Trials):
            setup = {
                "workload": options.workload or by.workload,
                "profile": options.faults or by.faults,
                "settings": tuple(sorted(by.settings.items())),
                "nodes": options.nodes or by.nodes,
            }
            members.setdefault((by.system, *setup.items()), []).append(claim.id)
    groups = []
    for (system, *fields), names in members.items():
        auxiliary = tuple(each for each in everywhere if each not in names)
        groups.append(_group(registry, system, [*names, *auxiliary], options, auxiliary=auxiliary, **dict(fields)))
    return groups


def _group(registry: Registry, name: str, claims: Sequence[str], options: Options, **setup: Any) -> RunGroup:
    origin = registry.origin_of(name)
    if names_service(origin):
        require_platform(Feature.SERVICES)
    origins = tuple((registry.origin_of_claim(claim), claim) for claim in claims)
    loader = partial(_load_group, origin, origins, tuple(options.mutants))
    system, properties = loader()
    check_definition(system, options.variant)
    records_lines = options.records_lines and system.variant(options.variant).records_lines
    module = load(origin)
    is_chosen = bool(options.faults) or not (module.traits.follows_budget or names_built_in(origin))
    return RunGroup(
        system=system,
        properties=properties,
        origin=origin,
        traits=module.traits,
        forbidden_exceptions=_choose_forbidden_exceptions(module, claims, options),
        load=loader,
        variant=options.variant,
        mutants=tuple(options.mutants),
        named_faults=list_named(setup["profile"]) if is_chosen else (),
        beyond_budget=options.beyond_budget,
        fences=options.fences,
        first_seed=options.seed,
        returns_histories=options.histories is not None,
        validate_run=partial(_validate_service_run, accepts_localhost=options.accepts("localhost")),
        store=options.store.root if options.store else None,
        records_lines=records_lines and not names_service(origin) and bool(user_sources(origin)),
        **setup,
    )


def _validate_service_run(group: RunGroup, run: Run, *, accepts_localhost: bool) -> None:
    if not run.is_service:  # the checks below import the machines of services
        return
    if not accepts_localhost:
        require_declared_addresses(group, run)
    require_working_queries(group, run)


def _choose_forbidden_exceptions(module: Module, claims: Sequence[str], options: Options) -> ForbiddenExceptions:
    """Return the exceptions that prevent a pass of a group with these claims."""
    if options.mutants:
        return "none"
    if not module.traits.has_exception_claim:
        return "panics"
    claim = exception_claim(module.claims)
    if claim is None or claim.id in claims:
        return "none"
    return "mistakes" if claim.forbids_only_mistakes else "all"


def _load_group(
    origin: str, claims: Sequence[tuple[str, str]], mutants: Sequence[str]
) -> tuple[System, tuple[Property, ...]]:
    """Load a system and the properties of claims given as (module, id). Works in any process."""
    system = load(origin).system
    assert system is not None, f"{origin} exported a system when it was loaded first"
    return system, tuple(_property(claim_at(claim_origin, name), system.name, mutants) for claim_origin, name in claims)


def claim_at(origin: str, name: str) -> Claim:
    """Return the claim with this id from the module `origin`."""
    return next(claim for claim in load(origin).claims if claim.id == name)


def _property(claim: Claim, system: str, mutants: Sequence[str]) -> Property:
    assert isinstance(claim.by, Trials), f"{claim.id} must be tested by runs"
    return Property(
        claim=claim.id,
        checker=claim.by.checker,
        antecedent=claim.antecedent,
        features=claim.features,
        blames=claim.by.blames,
        is_sometimes=claim.kind == "sometimes",
        is_eventually=claim.kind == "eventually",
        nodes=claim.by.nodes,
        hints=claim.by.hints,
        vagueness=vagueness(claim, system, mutants),
        notes=needed_notes(claim),
        needs_requests=needs_requests(claim),
        needs_only_one_run=isinstance(claim, SuiteClaim) and bool(claim.without_runs),
        is_required=claim.required,
        is_composite=claim.is_composite,
    )


def examine(origin: str, name: str, variant: str, mutants: Sequence[str], _seed: int) -> Verdict:
    """Return the verdict of an `Examination`. Runs in a worker."""
    by = claim_at(origin, name).by
    assert isinstance(by, Examination), f"{name} must be an examination"
    with blaming(f"the examination of {name}", "it is called with a variant's name and the names of its mutants"):
        verdict = by.examine(variant, mutants)
    return require_verdict(verdict, f"the examination of {name}")


def find_corpus_plans(groups: Sequence[RunGroup]) -> Iterator[list[Plan]]:
    """Yield the corpus plans of each group.

    The plans of the group's own variant come first, because their failures need no further shrinking.
    """
    corpus = {name: _corpus(name) for name in dict.fromkeys(group.system.name for group in groups)}
    for group in groups:
        plans = [plan for plan in corpus[group.system.name] if _applies_to(plan, group)]
        plans.sort(key=lambda plan: plan.variant != group.variant)
        yield plans


def _corpus(system: str) -> tuple[Plan, ...]:
    return tuple(read_plan(path) for path in sorted((CORPUS / system).rglob("*.plan.json")))


def _applies_to(plan: Plan, group: RunGroup) -> bool:
    """Return whether a corpus plan is rerun for this group.

    The group must check a claim that the plan was saved for. A plan is rerun for its own variant and for the reference.
    Plans shrunk for a mutant are skipped, because they may end before a correct system has recovered.
    """
    is_checked = not set(group.claims).isdisjoint(plan.claims)
    return is_checked and not plan.mutants and group.variant in {"reference", plan.variant}
