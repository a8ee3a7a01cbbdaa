"""The network between the nodes: their addresses, the placeholders that name them, and its faults."""

from __future__ import annotations

import threading
from abc import abstractmethod
from collections.abc import Callable, Collection, Mapping
from itertools import permutations
from pathlib import Path
from typing import NamedTuple, TypeAlias

from ...checkers.advice import Advice
from ..commands.placeholders import Placeholders
from ..plan import Fault
from ..simulator.rules import PartitionRule
from .node import LiveNode

Links: TypeAlias = frozenset[tuple[str, str]]
"""A set of (sender, receiver) pairs."""


class Effect(NamedTuple):
    """What a fault did.

    Attributes:
        fired: Whether it affected a process, a file, traffic or a clock reading.
        detail: What it did, or why it had no effect, as a phrase.
        is_contradicted: Whether `detail` is evidence that the fault did not do what it should.
        remedy: What to do if it is contradicted.
        was_all_synced: Whether a power loss had no effect because the servers had synced everything. They passed its test.
        lost_files: The files whose unsynced data a power loss discarded.
        kept_files: The files and directories with changes that may be unsynced, and that it could not undo.
        doubt: Why it may not have tested any write, even if it fired.
    """

    fired: bool
    detail: str = ""
    is_contradicted: bool = False
    remedy: str = ""
    was_all_synced: bool = False
    lost_files: tuple[str, ...] = ()
    kept_files: tuple[str, ...] = ()
    doubt: str = ""


EndFault: TypeAlias = Callable[[], Effect]
"""Ends a fault."""


def affected_links(fault: Fault, nodes: Collection[str]) -> Links:
    """Return the links that a partition cuts or, for another fault, those to and from its nodes."""
    links = permutations(nodes, 2)
    if fault.fault == "partition":
        rule = PartitionRule(fault, nodes)
        return frozenset(link for link in links if rule.hits(*link))
    return frozenset(link for link in links if not set(link).isdisjoint(fault.nodes))


class ServerNetwork(Placeholders):
    """The ports and addresses of the nodes, each allocated on first use.

    Attributes:
        bypasses: A phrase for each link that was seen to be out of reach of the faults.
        bypass_remedy: What to do about traffic that crosses a partition.
    """

    bypass_remedy: Advice

    def __init__(self, nodes: Mapping[str, LiveNode]) -> None:
        super().__init__(nodes, Path.cwd())
        self.bypasses: list[str] = []
        self._nodes, self._lock = nodes, threading.RLock()

    @abstractmethod
    def why_unsupported(self, name: str, /) -> str:
        """Return why the network cannot inject this kind of fault or mode of a partition, or "" if it can."""

    @abstractmethod
    def inject(self, fault: Fault, /) -> EndFault:
        """Begin a partition, delay, reset or loss."""

    def notes(self) -> list[str]:
        """Return what a user should know about the network's own behavior so far."""
        return []

    def ports_of(self, node: str) -> set[int]:
        """Return the ports that lead to the main port of `node`."""
        return {self.port(node)}

    def folder(self, node: str, /) -> str:
        return self._nodes[node].host.folder

    def fill(self, node: str, text: str) -> str:
        with self._lock:
            return super().fill(node, text)
