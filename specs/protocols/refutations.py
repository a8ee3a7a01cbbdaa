"""The recorded searches that refute the mutants of the built-in protocols, from `specs/counts.toml`."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from .registry import PROTOCOL_MODULES, specification
from .specification import Specification

COUNTS_PATH: Final = Path(__file__).parents[1] / "counts.toml"


@dataclass(frozen=True, kw_only=True)
class Refutation:
    """A search that refutes a mutant.

    Attributes:
        bounds: The value of every bound.
        start: The name of the starting state, or "" for the initial state.
        invariant: The violated invariant, or "refines".
        steps: The length of a shortest counterexample, after the start.
        states: The number of states in which the same search upholds the original, or None if they are too many.
    """

    bounds: Mapping[str, int]
    start: str
    invariant: str
    steps: int
    states: int | None


def refutations_of(spec: Specification) -> dict[str, Refutation]:
    """Return the recorded refutation of each mutant. A protocol that is not built in has none."""
    if spec.name not in PROTOCOL_MODULES or spec is not specification(spec.name):
        return {}
    tables = tomllib.loads(COUNTS_PATH.read_text(encoding="utf-8"))
    counts = [each for each in tables["counts"] if each["protocol"] == spec.name]
    refutations = {}
    for entry in (each for each in tables["broken"] if each["protocol"] == spec.name):
        bounds, start = entry.get("bounds", spec.bounds), entry.get("start", "")
        states = next(
            (each["states"] for each in counts if (each["bounds"], each.get("start", "")) == (bounds, start)), None
        )
        refutations[entry["variant"]] = Refutation(
            bounds=bounds, start=start, invariant=entry["invariant"], steps=entry["steps"], states=states
        )
    return refutations
