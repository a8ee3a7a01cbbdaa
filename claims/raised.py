"""The exceptions in the runs of a command. They come from the campaigns, so they do not depend on any claim's result."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.run_group import RunGroup
from ..histories.node_error import NodeError
from ..platforms import shell
from ..usercode.ownership import display_path
from .claim import Trials
from .conformance.exceptions import exception_claim
from .registry import Registry
from .results import ExceptionResult
from .run_coverage import list_group_options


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
    """Return a command that searches for this exception and shrinks its run, or None if there is none."""
    claim = exception_claim(registry.claims_of(group.system.name))
    if claim is None or (claim.forbids_only_mistakes and not error.is_mistake):
        return None
    assert isinstance(claim.by, Trials)
    if dict(group.settings) != dict(claim.by.settings):  # No option changes the settings.
        return None
    start = ["upheld", "run", display_path(group.origin), "--claim", claim.id]
    return shell.join([*start, *list_group_options(group, claim.by), "--seed", str(seed)])
