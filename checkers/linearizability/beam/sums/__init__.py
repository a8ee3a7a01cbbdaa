"""An order for counters and balances.

Only updates are chosen, one after the other. An operation that adds nothing is answered as soon as the sums are what it needs. A guess
is the better, the more reads its updates have answered, the sooner these were due, and the fewer of them are pending.
"""

from .beam import sweep_sums
from .ledger import Postings, are_small

__all__ = ("Postings", "are_small", "sweep_sums")
