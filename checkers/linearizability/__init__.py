"""The linearizability checker. `check.py` has the public class, and `portfolio.py` lists the strategies in order."""

from .check import Linearizable
from .witness import Witness, fault_in, is_a_linearization

__all__ = ["Linearizable", "Witness", "fault_in", "is_a_linearization"]
