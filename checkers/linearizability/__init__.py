"""The linearizability checker. `check.py` has the public class, and `portfolio.py` lists the strategies in order."""

from .check import Linearizable
from .witness import Witness, find_witness_error, is_a_linearization

__all__ = ["Linearizable", "Witness", "find_witness_error", "is_a_linearization"]
