"""The inputs that determine the results of a campaign, in a form that lets two campaigns be compared."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from ..harness.campaigns.run_group import RunGroup
from ..harness.campaigns.source import code_digest, load_user_code
from .registry import Registry

GROUP_FIELDS: Final = (
    "variant",
    "mutants",
    "workload",
    "profile",
    "nodes",
    "beyond_budget",
    "fences",
    "settings",
    "claims",
)
"""The fields that determine the runs of a group, besides its system."""


def provenance(groups: Sequence[RunGroup], registry: Registry, seeds: range) -> dict[str, Any]:
    """Return the seeds, run groups and code digest of a campaign as JSON values.

    Raises:
        UsageError: A file has changed since it was imported, so that workers would run other code than this process.
    """
    origins = [group.origin for group in groups]
    origins += [registry.origin_of_claim(claim) for group in groups for claim in group.claims]
    load_user_code(origins).require_unchanged()
    described = list(map(_group, groups))
    return {"seed": seeds.start, "runs": len(seeds), "groups": described, "code": code_digest(origins)}


def _group(group: RunGroup) -> dict[str, Any]:
    """Describe a group without any paths of this machine."""
    return {"system": group.system.name, **{name: getattr(group, name) for name in GROUP_FIELDS}}
