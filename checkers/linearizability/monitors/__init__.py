"""Linearizability without a search, for objects whose answers tell what came after what.

Each algorithm has a module of its name here, which is the definition of the one in `native/src/monitors/`: both find the same
order, the same core, or leave the same histories open. Such a module has

- `METHOD`: how it decides, in words for whoever reads the verdict;
- `DEEDS`: what can be done to its object, by the words that a model uses in `acts_as`; see `operations.Deed`;
- `RULE`, where a core is no history by itself: what it breaks, in words;
- `ADDS_UP`, where an answer rests on all that was done before, so that a few operations alone would tell another story;
- `decide(operations)`: an `Order`, a `Core`, or None where it does not apply.

It stands in the table `ALGORITHMS`, likewise the native one in `native/src/monitors/mod.rs`, and `native/difftest/` holds that one against
brute force.
"""

from .algorithms import ALGORITHMS
from .settled import Settled, settled

__all__ = ["ALGORITHMS", "Settled", "settled"]
