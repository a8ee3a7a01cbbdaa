"""The register under a partition that chooses availability (AP): every node serves requests, and reads may be stale.

The mutant `consistent` makes the other choice. Its counterexample, a refused request, is one half of the CAP theorem, and
`consistent-register` has the other.
"""

from __future__ import annotations

from typing import Final

from .partitioned_register import PartitionedRegister, State
from .protocol import invariant
from .specification import Specification


class AvailableRegister(PartitionedRegister):
    """Both sides of a partition serve requests."""

    def may_serve(self, state: State, node: int) -> bool:  # noqa: ARG002
        return True

    @invariant
    def requests_are_served(self, state: State) -> bool:
        """Availability: no node refuses a request."""
        return not state.is_refused

    @invariant
    def stale_only_in_partition(self, state: State) -> bool:
        """Without a partition, every read returns the last value written."""
        return bool(state.cut) or not state.is_stale


class Consistent(AvailableRegister):
    """Only the side with a majority serves requests, as in `consistent-register`."""

    def may_serve(self, state: State, node: int) -> bool:
        return self.has_majority(state, node)


class ReadsLocally(AvailableRegister):
    """A node returns its own value without asking the others."""

    def latest_value(self, state: State, node: int) -> int:
        return state.copies[node]


SPEC: Final = Specification(
    name="available-register",
    protocol=AvailableRegister,
    broken={"consistent": Consistent, "reads-locally": ReadsLocally},
    minimums={"nodes": 1},
)
