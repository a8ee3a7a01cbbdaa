"""Stored mutation testing results: the mutants of its system's reference that each claim kills (refutes).

`benchmarks/stored.py` computes the results and writes one file per system to `kills/`, with a digest of the reference.
If that is stale, only the label changes. The results still rank failures (`vagueness`), so an edit never changes which
failure is shrunk.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Final, TypeAlias

import msgspec
from msgspec.structs import replace

from .claim import Claim
from .digests import implementation_digest
from .registry import BUILT_IN, Registry
lazy from .results import ClaimResult

KILLS: Final = Path(__file__).with_name("kills")

Kills: TypeAlias = Mapping[str, Mapping[str, int]]
"""The number of seeds that a claim needed to kill a mutant, by mutant (with its masks: `a+b`) and claim."""


class StoredKills(msgspec.Struct, frozen=True, kw_only=True):
    """The contents of a file in `kills/`.

    Attributes:
        seeds: Every claim checked every mutant on at most this many seeds, starting at 0.
        seeds_max: The seed limit for a claim whose `must_kill` names the mutant.
        code: The `kills_digest` of the code that was tested.
        kills: The results.
    """

    seeds: int
    seeds_max: int
    code: str
    kills: Kills


@cache
def read_kills(system: str) -> StoredKills | None:
    """Return the stored file of a system, or None if it has none."""
    path = KILLS / f"{system}.json"
    return msgspec.json.decode(path.read_bytes(), type=StoredKills) if path.exists() else None


def kills_of(system: str) -> Kills | None:
    """Return the stored results of a system, stale or not, or None if there are none."""
    stored = read_kills(system)
    return None if stored is None else stored.kills


def killed_by(claim: str, system: str) -> tuple[str, ...] | None:
    """Return the mutants that a claim kills according to the stored results, or None if there are no results."""
    kills = kills_of(system)
    return None if kills is None else tuple(mutant for mutant, claims in kills.items() if claim in claims)


def vagueness(claim: Claim, system: str, mutants: Collection[str]) -> int:
    """Return the rank of a failure of `claim`; the lower it is, the more precisely the failure locates the bug.

    A claim that must kill one of `mutants` has rank 0. Otherwise, a claim that kills few mutants ranks before one that
    kills many, safety before liveness, and required claims before optional ones.
    """
    if not set(claim.must_kill).isdisjoint(mutants):
        return 0
    killed = len(killed_by(claim.id, system) or ())
    return 1 + killed + (0 if claim.kind == "always" else 1_000) + (0 if claim.required else 10_000)


def kills_digest(system: str, registry: Registry) -> str:
    """Return the digest of a built-in reference and its mutants, or "" for any other system."""
    if registry.origin_of(system) not in BUILT_IN:
        return ""
    return implementation_digest([registry.system(system).variant("reference")])


def kills_provenance(system: str, registry: Registry) -> dict[str, Any] | None:
    """Return the seed limits of a system's stored results, whether they are stale, and the command to recompute them."""
    stored = read_kills(system)
    if stored is None:
        return None
    return {
        "seeds": stored.seeds,
        "seeds_max": stored.seeds_max,
        "is_stale": stored.code != kills_digest(system, registry),
        "command": f"python benchmarks/stored.py --only kills {system}",
    }


def with_kills_provenance(rows: Sequence[ClaimResult], registry: Registry) -> list[ClaimResult]:
    """Return the rows, with `stored_kills` (see `kills_provenance`) in the evidence of those that list killed mutants."""
    systems = {row.system for row in rows if row.mutants_killed is not None}
    provenance = {system: kills_provenance(system, registry) for system in systems}
    return [
        row
        if row.mutants_killed is None
        else replace(row, evidence={**row.evidence, "stored_kills": provenance[row.system]})
        for row in rows
    ]
