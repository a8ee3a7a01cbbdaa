"""What each kind of fault does to messages and to nodes, for checkers whose rule depends on it.

The table has every kind that a world records in a history. Any other kind is unknown: it may have lost messages or
halted a node, or it may have done nothing. A checker can therefore neither excuse a violation with it, nor refute on
the assumption that it was harmless; see `checkers.runs.unknown_faults`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, Literal, NamedTuple


class FaultTraits(NamedTuple):
    """The effects of a kind of fault while it is active.

    Attributes:
        messages: The worst that the network does to a message. A `delivered` one may be late or duplicated, and a
            `held` one may wait until the fault ends. Messages to a node that is down are lost in any case.
        node: The state of its targets. A node that is `paused` keeps its memory, and one that is `down` does not.
            With `may-crash`, only the trace says whether and for how long the node is down.
        is_passive: Whether it only changes what other faults do. Such a kind is drawn after them, need not fire and
            excuses nothing. An operation that overlaps no other fault does not count as one under faults.
    """

    messages: Literal["delivered", "held", "lost", "unknown"]
    node: Literal["running", "slow", "slow-disk", "may-crash", "paused", "down", "unknown"]
    is_passive: bool = False

    @property
    def halts(self) -> bool:
        """Whether its targets are known to process nothing."""
        return self.node in {"paused", "down"}


UNKNOWN: Final = FaultTraits(messages="unknown", node="unknown")

TRAITS: Final[Mapping[str, FaultTraits]] = {
    "loss": FaultTraits(messages="lost", node="running"),
    "duplication": FaultTraits(messages="delivered", node="running"),
    "delay": FaultTraits(messages="delivered", node="running"),
    "reordering": FaultTraits(messages="delivered", node="running"),
    "heavy-tail": FaultTraits(messages="delivered", node="running"),
    "bandwidth": FaultTraits(messages="held", node="running"),
    "queue": FaultTraits(messages="lost", node="running"),
    "partition": FaultTraits(messages="lost", node="running"),
    "service-partition": FaultTraits(messages="lost", node="running"),
    "crash": FaultTraits(messages="delivered", node="down"),
    "crash-loop": FaultTraits(messages="delivered", node="down"),
    "pause": FaultTraits(messages="delivered", node="paused"),
    "slow-node": FaultTraits(messages="delivered", node="slow"),
    "delivery-after-restart": FaultTraits(messages="delivered", node="running", is_passive=True),
    "join": FaultTraits(messages="delivered", node="running"),
    "leave": FaultTraits(messages="delivered", node="may-crash"),
    "leadership-transfer": FaultTraits(messages="delivered", node="running"),
    "wipe": FaultTraits(messages="delivered", node="may-crash"),
    "rollback": FaultTraits(messages="delivered", node="may-crash"),
    "torn": FaultTraits(messages="delivered", node="running"),
    "fsync-error": FaultTraits(messages="delivered", node="may-crash"),
    "disk-full": FaultTraits(messages="delivered", node="may-crash"),
    "disk-slow": FaultTraits(messages="delivered", node="slow-disk"),
    "read-error": FaultTraits(messages="delivered", node="may-crash"),
    "rot": FaultTraits(messages="delivered", node="running"),
    "clock-offset": FaultTraits(messages="delivered", node="running"),
    "clock-drift": FaultTraits(messages="delivered", node="running"),
    "clock-step": FaultTraits(messages="delivered", node="running"),
    "clock-strobe": FaultTraits(messages="delivered", node="running"),
    "reply-lost": FaultTraits(messages="lost", node="running"),
    "reply-held": FaultTraits(messages="held", node="running"),
    # The simulator records a permanent crash under this name.
    "forsake": FaultTraits(messages="delivered", node="down"),
    # Only real servers record the remaining kinds.
    "reset": FaultTraits(messages="lost", node="running"),
    # Other tools record these names without an end, which must not excuse the node from then on. The `restart` of a
    # service also lets the node run until it exits.
    "power-loss": FaultTraits(messages="delivered", node="unknown"),
    "truncate": FaultTraits(messages="delivered", node="unknown"),
    "bit-flip": FaultTraits(messages="delivered", node="unknown"),
    "restart": FaultTraits(messages="delivered", node="unknown"),
}


def traits_of(kind: str) -> FaultTraits:
    """Return the traits of a kind of fault, or `UNKNOWN` if the table does not have it."""
    return TRAITS.get(kind, UNKNOWN)
