"""Conflict-driven order repair, for cells and deques with more concurrent clients than the search can handle.

The operations start in completion order and are replayed. If one is not possible, the object returns a *clause*:
constraints "a before b" that the current order violates, and of which every linearization satisfies at least one. The
solver applies one constraint and records it as a *precedence*. If precedences and real time rule out all constraints,
it learns a clause and backtracks, as a SAT solver does (Marques-Silva and Sakallah, "GRASP", 1999). A conflict that
depends on no decision refutes the history.

Precondition: the model describes its operations as facts. The module `facts` defines facts, cells and joins.

Cost: exponential in the worst case, and bounded by a step limit. The search branches over all concurrent operations,
whereas order repair only considers those that conflict.

It applies to registers, `kv`, `lossy-map`, `multi-register`, `lru-cache` and `set`, where reads of a whole set are fast
for up to 64 distinct elements. It applies to `deque`, `bounded-queue`, `blocking-queue`, `relaxed-queue`, `bag`,
`queue` and `stack` if the object starts empty and no element is added twice.
"""

from .strategy import confirm_proof, repair_objects, repair_orders

__all__ = ("confirm_proof", "repair_objects", "repair_orders")
