"""An order is repaired until it explains every answer: for cells and rows with more clients than a search can take.

Operations stand in the order of their ends, and are played. Where one is not possible, its object names *remedies*: pairs that stand
the wrong way round, of which one is the right way round in every linearization. One of them is applied, and settled as a
*precedence*. Where precedences and real time exclude them all, a *lesson* is learnt and the last choice is taken back, as solvers of
satisfiability do it (Marques-Silva and Sakallah, "GRASP", 1999). Where no choice is to blame, there is no order.

A search tries what may come next, and so pays for all clients that are open. This looks only at those who are in each other's way.
"""

from .evidence import counter_example, in_turn
from .facts import FormFacts, facts_of
from .replay import follows
from .solver import Repaired, repair

__all__ = ("FormFacts", "Repaired", "counter_example", "facts_of", "follows", "in_turn", "repair")
