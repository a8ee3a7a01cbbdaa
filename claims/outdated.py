"""Applies the rule for outdated failures (`harness.campaigns.outdated`) to a replay of nodes or of a service."""

from __future__ import annotations

from collections.abc import Callable, Collection

from msgspec.structs import replace

from ..harness.campaigns.outdated import Outdated, explain_if_outdated
from ..harness.campaigns.source import digest_origin
from ..harness.campaigns.toolchain import find_origin_changes
from ..harness.plan import PREPARED_FOLDERS, Plan
from ..harness.services.host import ServiceHost
from ..harness.services.versions import names_file
from ..platforms import shell
from .claim import Trials
from .nearby import group_of
from .registry import Registry
from .replay import ReplayResult
from .run_coverage import list_run_words


def mark_if_outdated(
    result: ReplayResult, registry: Registry, accept: Collection[str], search: Callable[[], str]
) -> ReplayResult:
    """Return the result, undecided if it may pass only by accident. `search` returns the command that searches again."""
    plan = result.run.plan
    if result.verdict != "upheld" or result.expected in {"", result.digest} or result.witnessed:
        return result
    origin = registry.origin_of(plan.system)
    toolchain_changes = find_origin_changes(plan.expect.toolchain, origin)
    host = registry.system(plan.system).variant(plan.variant).host
    if plan.python and isinstance(host, ServiceHost) and not plan.expect.is_outdated:
        # The prepared folders follow from the code, so a change of them says nothing more.
        versions = {name: each for name, each in plan.python.versions.items() if name != PREPARED_FOLDERS}
        if host.describe_code_changes({name: each for name, each in versions.items() if names_file(name)}):
            return result  # an executable loads other code than it did
        toolchain_changes += host.describe_code_changes(versions)
    reason = explain_if_outdated(plan.expect, digest_origin(origin), accept, toolchain_changes)
    return replace(result, outdated=Outdated(reason, search())) if reason else result


def search_command(plan: Plan, registry: Registry) -> str:
    """Return the command that searches for the failure of a plan, or "" if no campaign found it."""
    claim = next((registry.claims[name] for name in plan.expect.anomaly if name in registry.claims), None)
    if claim is None or not isinstance(claim.by, Trials):
        return ""
    words = list_run_words(claim, group_of(plan, claim.id, registry), registry)
    return shell.join([*words, "--seed", str(plan.original_seed)])
