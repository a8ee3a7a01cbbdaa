"""Protocol specifications as transition systems: actions, invariants and liveness properties."""

from .protocol import Immutable, action, eventually, invariant, put, replace
from .rules import Rules, SpecStep, rules_of, step
from .specification import Specification

__all__ = [
    "Immutable",
    "Rules",
    "SpecStep",
    "Specification",
    "action",
    "eventually",
    "invariant",
    "put",
    "replace",
    "rules_of",
    "step",
]
