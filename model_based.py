"""Model-based testing: `check_implementation` plays the behaviors of a specification against a driver."""

from __future__ import annotations

from .harness.model_based.check import check_implementation
from .harness.model_based.drivers.implementation import Refused
from .harness.model_based.world import SpecTestResult

__all__ = ["Refused", "SpecTestResult", "check_implementation"]
