"""The register under a partition that chooses consistency (CP): a node without a majority refuses requests.

The mutant `available` makes the other choice. Its counterexample, a stale read, is one half of the CAP theorem, and
`available-register` has the other.
"""

from __future__ import annotations

from typing import Final

from .mutations import without
from .partitioned_register import PartitionedRegister, Response, State
from .protocol import invariant
from .specification import Specification


class ConsistentRegister(PartitionedRegister):
    """Only the side with a majority serves requests."""

    def may_serve(self, state: State, node: int) -> bool:
        return self.has_majority(state, node)

    @invariant
    def reads_are_fresh(self, state: State) -> bool:
        """Consistency: every read returns the last value written."""
        return not state.is_stale

    @invariant
    def majority_is_served(self, state: State) -> bool:
        """A node that can reach a majority refuses no request."""
        return not any(state.response == Response(node, None) and self.has_majority(state, node) for node in self.nodes)


class HalfIsMajority(ConsistentRegister):
    """Half of the nodes count as a majority."""

    def has_majority(self, state: State, node: int) -> bool:
        return 2 * len(self.side_of(state, node)) >= len(self.nodes)


class WaitsForAll(ConsistentRegister):
    """A node refuses requests unless it can reach all nodes."""

    def may_serve(self, state: State, node: int) -> bool:  # noqa: ARG002
        return not state.cut


class WritesLocally(ConsistentRegister):
    """A node acknowledges a write that no other node has."""

    def write_targets(self, state: State, node: int) -> list[int]:  # noqa: ARG002
        return [node]


class ReadsLocally(ConsistentRegister):
    """A node returns its own value without asking the others."""

    def latest_value(self, state: State, node: int) -> int:
        return state.copies[node]


SPEC: Final = Specification(
    name="consistent-register",
    protocol=ConsistentRegister,
    broken={
        "available": without(
            ConsistentRegister, "may_serve", "Both sides of a partition serve requests, as in `available-register`."
        ),
        "half-is-majority": HalfIsMajority,
        "waits-for-all": WaitsForAll,
        "writes-locally": WritesLocally,
        "reads-locally": ReadsLocally,
    },
    minimums={"nodes": 1},
)
