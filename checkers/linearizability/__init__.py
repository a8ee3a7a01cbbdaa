"""The linearizability checker. `check.py` is its entry point, and `portfolio.py` lists the strategies in order."""

from .check import LinearizabilityCheck
from .witness import Witness, find_witness_error, is_a_linearization

__all__ = ["LinearizabilityCheck", "Witness", "find_witness_error", "is_a_linearization"]
