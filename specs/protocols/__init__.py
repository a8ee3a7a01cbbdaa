"""Protocol specifications as transition systems: actions, invariants and liveness properties."""

from .mutations import without
from .protocol import (
    Immutable,
    action,
    eventually,
    eventually_always,
    eventually_once,
    final_states,
    invariant,
    put,
    replace,
    strong_fairness,
    weak_fairness,
)
from .rules import Rules, SpecStep, rules_of, step
from .specification import Specification

__all__ = [
    "Immutable",
    "Rules",
    "SpecStep",
    "Specification",
    "action",
    "eventually",
    "eventually_always",
    "eventually_once",
    "final_states",
    "invariant",
    "put",
    "replace",
    "rules_of",
    "step",
    "strong_fairness",
    "weak_fairness",
    "without",
]
