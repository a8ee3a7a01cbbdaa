"""Model-based testing: `check_implementation` plays the behaviors of a specification against a driver.

See docs/reference/spec-test.md.
"""

from __future__ import annotations

from .harness.model_based.check import check_implementation
from .harness.model_based.drivers.implementation import Refused
from .harness.model_based.world import SpecTestResult

__all__ = ["Refused", "SpecTestResult", "check_implementation"]
