"""Builds the system and the claim for which the origin `file.py:NAME` or `module:NAME` of a service stands."""

from __future__ import annotations

import re
from functools import cache, partial
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from ...checkers.assessment import Question, is_eventual
from ...checkers.inference.named_checkers import NAMED_CHECKERS, SET_CHECKERS
from ...harness.campaigns.features import RuleFeature
from ...harness.clients.client import with_initial_value
from ...harness.clients.evidence_rules import Rule, rules_for
from ...harness.modules import import_plugin, resolve_model, split_origin
from ...harness.services.campaign.tactics import ServiceTactics
from ...harness.services.description.definition import DEFAULT_ACTION, Service, cluster_of
from ...harness.services.description.properties import properties_of
from ...harness.services.plans.faults import fault_kinds
from ...harness.services.plans.planner import WORKLOAD, Planner
from ...harness.traits import SERVICE_TRAITS, TRAITS_ATTRIBUTE
from ...harness.transactions import is_about_isolation
from ...histories.errors import UsageError, no_such
from ...histories.event import MISSING
from ...histories.evidence import Evidence
from ...histories.values import freeze
from ...specs.model import Model, model_name
from ...specs.objects import ElementSet, KeyValue
from ...specs.workloads import Workload, workload_for
from ...usercode.ownership import display_path
from ..claim import Claim, Trials
from .checker import ServiceChecker
from .finding import service_names
from .hints import hints_for
from .properties import EVIDENCE_RULES
from .steps import STRUCK

STEPS_MAX: Final = 200_000
"""The step limit for checking one run. It is low, because another run is cheaper than a long search."""


@cache
def service_module(origin: str) -> ModuleType:
    """Return a module with the `SYSTEM` and the `CLAIMS` of a service, or raise `UsageError`."""
    source, suffix = split_origin(origin)
    defining, attribute = import_plugin(source), suffix.removeprefix(":")
    service = getattr(defining, attribute, None)
    if not isinstance(service, Service):
        raise no_such("service", attribute, service_names(defining), of=display_path(source))
    stem = Path(source).stem if source.endswith(".py") else source.rpartition(".")[2]
    module = ModuleType(origin)
    try:
        vars(module).update(_build(service, _kebab(f"{stem}-{attribute}"), origin))
    except UsageError as error:
        raise UsageError(f"{display_path(origin)}: {error}") from error
    return module


def _build(service: Service, name: str, origin: str) -> dict[str, object]:
    profile = ",".join(service.faults) or "calm"
    fault_kinds(service, profile)
    if service.model is None:
        model, actions = None, frozenset(service.actions if service.perform else [DEFAULT_ACTION])
        level = "properties" if properties_of(service) else "invariant"
        checker, properties, has_final_writes = ServiceChecker(service), [], False
    elif isinstance(service.model, str) and service.model in SET_CHECKERS:
        level = service.model
        workload = _set_workload(service, level)
        model, actions = workload.model, workload.actions
        checker = ServiceChecker(service, Question(model=level, steps_max=STEPS_MAX), workload)
        has_final_writes = False  # as with eventual consistency
        properties = [f"the service passes the checker {level}"]
    else:
        model = _model_of(service, service.model)
        question = Question(model=model, consistency=service.consistency, steps_max=STEPS_MAX)
        workload = _workload_of(service, model, question)
        level = service.consistency or ("strict-serializable" if is_about_isolation(question) else "linearizable")
        checker, actions = ServiceChecker(service, question, workload), workload.actions
        has_final_writes = service.must_recover and not is_eventual(question)  # that needs a quiet final phase
        properties = [f"the service behaves as the model {model_name(model)} ({level})"]
    named = set() if isinstance(service.must_finish, bool) else {*service.must_finish} - {"all"}
    if actions and (unknown := named - actions):
        raise no_such("action", min(unknown), sorted(actions), of="the service")
    claim = Claim(
        id=f"{name}.{_kebab(level)}",
        statement=_statement(service, properties),
        by=Trials(checker, system=name, workload=WORKLOAD, faults=profile, hints=hints_for(service)),
        antecedent=checker.count_at_risk,
        features=(*_features_of(checker.workload), *(EVIDENCE_RULES if properties_of(service) else ()), STRUCK),
        variants=("reference",),
    )
    planner = Planner(
        service,
        ServiceTactics,
        name=name,
        reference=origin,
        model=model,
        actions=actions,
        has_final_writes=has_final_writes,
        question=checker.question,
    )
    return {"SYSTEM": planner.system, "CLAIMS": (claim,), TRAITS_ATTRIBUTE: SERVICE_TRAITS}


def _workload_of(service: Service, model: Model[Any], question: Question) -> Workload:
    if is_about_isolation(question) and "txn" not in model.actions:
        raise UsageError('an isolation level needs transactions; pass model="list-append" or model="rw-register"')
    is_plain_store = type(model) is KeyValue and service.workload is None and not cluster_of(service)
    workload = workload_for(model, service.actions or (("get", "put") if is_plain_store else None))
    if workload.initial_read is not None:
        raise UsageError(f"the model {model_name(model)} needs its initial value; pass `initial`")
    return workload


def _set_workload(service: Service, checker: str) -> Workload:
    """Return the workload for one of `SET_CHECKERS`: that of a set, with only the checker's actions."""
    named = NAMED_CHECKERS[checker]
    for option in ("consistency", "initial"):
        if getattr(service, option) is not None:
            raise UsageError(f"the checker {checker} takes no `{option}`; omit it, or use {named.substitute}")
    if unknown := set(service.actions).difference(named.actions):
        raise no_such("action", min(unknown), named.actions, of=f"the checker {checker}")
    return workload_for(ElementSet(), service.actions or named.actions)


def _features_of(workload: Workload | None) -> tuple[RuleFeature, ...]:
    """Return the rules for the clients' evidence as features, which a campaign adds up and waits for."""
    if workload is None:
        return ()
    return tuple(
        RuleFeature(
            name=rule.name,
            uses=partial(_meets, rule),
            reason=rule.reason,
            remedy=rule.remedy,
            is_essential=rule.is_essential,
        )
        for rule in rules_for(workload.model, workload)
    )


def _meets(rule: Rule, evidence: Evidence) -> bool | None:
    """Return whether a run meets the rule, or None if none of its calls could have."""
    measured = rule.measure(list(evidence.history.operations))
    return measured.is_met if measured.is_met or measured.tried else None


def _statement(service: Service, properties: list[str]) -> str:
    properties = [*properties, *(f"`{each.name}` {each.option} holds" for each in properties_of(service))]
    if service.invariant:
        properties = [*properties, "its invariant holds" if properties else "the service's invariant holds"]
    properties = [*properties, "no assertion fails"]
    if service.must_finish:
        properties = [*properties, "its calls finish"]
    text = f"{', '.join(properties)}, and {'it recovers from faults' if service.must_recover else 'its nodes restart'}."
    return text[0].upper() + text[1:]


def _model_of(service: Service, model: Model[Any] | str) -> Model[Any]:
    initial = MISSING if service.initial is None else freeze(service.initial)
    return with_initial_value(resolve_model(model), initial)


def _kebab(text: str) -> str:
    return re.sub(r"[\W_]+", "-", text.lower()).strip("-")
