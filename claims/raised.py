"""The exceptions in the runs of a command. They come from the campaigns, so they do not depend on any claim's result."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.run_group import RunGroup
from ..harness.modules import program_of, split_origin
from ..histories.node_error import NodeError
from ..platforms import shell
from ..usercode.ownership import display_path
from .claim import Trials
from .conformance.exceptions import exception_claim
from .registry import Registry
from .results import ExceptionResult


def collect_exceptions(campaigns: Sequence[Campaign], registry: Registry) -> list[ExceptionResult]:
    """Return one result for each system, variant, type of exception and line."""
    found: dict[tuple[str, str, str], ExceptionResult] = {}
    for campaign in campaigns:
        group = campaign.group
        for error, count in (*campaign.totals.errors.values(), *campaign.corpus.errors.values()):
            key = (group.system.name, group.variant, error.site)
            if key in found:
                found[key] = msgspec.structs.replace(found[key], runs=found[key].runs + count.runs)
                continue
            found[key] = ExceptionResult(
                system=group.system.name,
                variant=group.variant,
                type=error.type,
                message=error.message,
                location=error.location,
                node=error.node,
                runs=count.runs,
                seed=count.seed,
                command=_explain_command(error, count.seed, group, registry),
            )
    return list(found.values())


def _explain_command(error: NodeError, seed: int, group: RunGroup, registry: Registry) -> str | None:
    """Return a command that shrinks a run with this exception, or None if no claim of a suite forbids it."""
    claim = exception_claim(registry.claims_of(group.system.name))
    if claim is None or (claim.forbids_only_mistakes and not error.is_mistake):
        return None
    usual = claim.by
    assert isinstance(usual, Trials)
    if dict(group.settings) == dict(usual.settings):
        words = ["run", display_path(group.origin), "--claim", claim.id]
        if group.workload != usual.workload:
            words += ["--workload", group.workload]
    else:
        # No option changes the settings, but `conform` also checks the claim in the runs of other claims.
        words = ["conform", *_suite_arguments(group.origin), "--claim", claim.id, "--claim", group.claims[0]]
    if group.profile != usual.faults:
        words += ["--faults", group.profile]
    if group.nodes and group.nodes != usual.nodes:
        words += ["--nodes", str(group.nodes)]
    if group.mutants:
        words += ["--mutant", "+".join(group.mutants)]
    if group.fences != "strict":
        words += ["--determinism", group.fences]
    if group.beyond_budget:
        words.append("--beyond-budget")
    return shell.join(["upheld", *words, "--seed", str(seed)])


def _suite_arguments(origin: str) -> list[str]:
    """Return the arguments of `upheld conform` that name the suite and the implementation."""
    if program := program_of(origin):
        return [program.suite, "--bin", shell.join(program.command)]
    source, suffix = split_origin(origin)
    name, _, suite = suffix.partition("@")
    return [suite, display_path(source) + name]
