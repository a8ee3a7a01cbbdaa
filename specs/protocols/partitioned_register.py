"""A replicated register under a partition (Gilbert and Lynch, Brewer's Conjecture, 2002).

This is the part that `consistent-register` and `available-register` share. They differ only in whether a node without a
majority serves requests. A value is the number of its write, and an operation is one step on all nodes within reach.
"""

from __future__ import annotations

from itertools import combinations

from .protocol import Immutable, action, replace


class Response(Immutable):
    """A node's response: the value that it wrote or read, or None if it refused the request."""

    node: int
    value: int | None


class State(Immutable):
    """The nodes' values, the last value written, the nodes cut off from node 0, and the last step's response."""

    copies: tuple[int, ...]
    written: int = 0
    cut: frozenset[int] = frozenset()
    response: Response | None = None

    @property
    def is_refused(self) -> bool:
        return self.response is not None and self.response.value is None

    @property
    def is_stale(self) -> bool:
        return self.response is not None and self.response.value not in {None, self.written}


class PartitionedRegister:
    """Clients read and write at any node, while the network splits in two and heals."""

    def __init__(self, nodes: int = 4, writes: int = 2) -> None:
        self.nodes, self.writes = range(nodes), writes
        self.cuts = [frozenset(cut) for size in range(1, nodes) for cut in combinations(self.nodes[1:], size)]

    def initial(self) -> State:
        return State(copies=(0,) * len(self.nodes))

    def side_of(self, state: State, node: int) -> list[int]:
        """Return the nodes that `node` can reach, including itself."""
        return [other for other in self.nodes if (other in state.cut) == (node in state.cut)]

    def has_majority(self, state: State, node: int) -> bool:
        return 2 * len(self.side_of(state, node)) > len(self.nodes)

    def may_serve(self, state: State, node: int) -> bool:
        """Return whether the node serves requests. This is the choice between consistency and availability."""
        raise NotImplementedError

    @action("cuts")
    def partition(self, state: State, cut: frozenset[int]) -> State | None:
        """The network splits in two."""
        return None if state.cut else replace(state, cut=cut, response=None)

    @action()
    def heal(self, state: State) -> State | None:
        """The partition ends."""
        return replace(state, cut=frozenset(), response=None) if state.cut else None

    @action("nodes")
    def write(self, state: State, node: int) -> State | None:
        """A node writes the next value to all nodes that it can reach."""
        if state.written == self.writes or not self.may_serve(state, node):
            return None
        value, targets = state.written + 1, self.write_targets(state, node)
        copies = tuple(value if each in targets else state.copies[each] for each in self.nodes)
        return replace(state, copies=copies, written=value, response=Response(node, value))

    def write_targets(self, state: State, node: int) -> list[int]:
        return self.side_of(state, node)

    @action("nodes")
    def read(self, state: State, node: int) -> State | None:
        """A node returns the latest value among the nodes that it can reach."""
        if not self.may_serve(state, node):
            return None
        return replace(state, response=Response(node, self.latest_value(state, node)))

    def latest_value(self, state: State, node: int) -> int:
        return max(state.copies[each] for each in self.side_of(state, node))

    @action("nodes")
    def refuse(self, state: State, node: int) -> State | None:
        """A node rejects a request, or lets it time out."""
        return None if self.may_serve(state, node) else replace(state, response=Response(node, None))
