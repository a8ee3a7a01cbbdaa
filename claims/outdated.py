"""Applies the rule for outdated failures (`harness.campaigns.outdated`) to a replay of nodes or of a service."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Collection, Iterable
from platform import python_version

from msgspec.structs import replace

from ..checkers.verdict import Refuted
from ..harness.campaigns.outdated import Outdated, explain_if_outdated
from ..harness.campaigns.source import ExecutableHost, digest_own_code
from ..harness.campaigns.toolchain import has_platform_changed
from ..harness.old_plans import with_sessions_of_format_1
from ..harness.plan import Plan
from ..harness.services.versions import BESIDE_DESCRIPTION
from ..platforms import shell
from .claim import Claim, Trials
from .nearby import group_of
from .registry import Registry
from .replay import ReplayResult
from .run_coverage import list_run_words
from .scripts.checking import recheck_script


def mark_if_outdated(
    result: ReplayResult,
    registry: Registry,
    claims: Iterable[Claim],
    accept: Collection[str],
    search: Callable[[], str],
) -> ReplayResult:
    """Return the result of an exact replay, marked if it must not pass. `search` returns the command to print.

    `claims` includes those that the replay has checked. The registry lacks the ones that only a scope defines.
    """
    plan = result.run.plan
    if result.verdict == "refuted" or result.witnessed or result.expected in {"", result.digest}:
        return result
    origin = registry.origin_of(plan.system)
    has_other_platform = has_platform_changed(plan.expect.toolchain, origin)
    host = registry.system(plan.system).variant(plan.variant).host
    if plan.python and isinstance(host, ExecutableHost) and not plan.expect.is_outdated:
        versions = plan.python.versions
        loaded = {name: digest for name, digest in versions.items() if name.startswith(BESIDE_DESCRIPTION)}
        if host.describe_code_changes(loaded):
            return result  # an executable has loaded these files of the user's
        has_other_platform |= versions.get("python", python_version()) != python_version()
    expect = plan.expect
    if not expect.code and not expect.is_outdated:  # a run of format 1
        expect = replace(expect, is_outdated=_fails_across_sessions(result, registry, claims))
    reason = explain_if_outdated(expect, digest_own_code(origin), accept, has_other_platform=has_other_platform)
    return replace(result, outdated=Outdated(reason, search())) if reason else result


def _fails_across_sessions(result: ReplayResult, registry: Registry, claims: Iterable[Claim]) -> bool:
    """Return whether the replay shows no failure only because a replaced client now begins a new session."""
    run = result.run
    evidence = replace(run.evidence, history=with_sessions_of_format_1(run.evidence.history))
    if run.plan.script:
        verdicts = recheck_script(dataclasses.replace(run, evidence=evidence), registry)
        return any(isinstance(each, Refuted) for each in verdicts.values())
    methods = [claim.by for claim in claims if claim.id in result.lost_claims]
    return any(isinstance(each, Trials) and isinstance(each.checker(evidence), Refuted) for each in methods)


def search_command(plan: Plan, registry: Registry) -> str:
    """Return the command that searches for the failure of a plan, or "" if no campaign found it."""
    claim = next((registry.claims[name] for name in plan.expect.anomaly if name in registry.claims), None)
    if claim is None or not isinstance(claim.by, Trials):
        return ""
    words = list_run_words(claim, group_of(plan, claim.id, registry), registry)
    return shell.join([*words, "--seed", str(plan.original_seed)])
