"""Mutants of the reference catalog. Each breaks one rule, which a claim must detect."""

from __future__ import annotations

from typing import Any

from ...consensus.machine import Outcome
from ...consensus.messages import Write
from ...consensus.raft.election import LEADER
from ...consensus.raft.messages import Entry
from ...consensus.raft.mutants import NeverTimesOut, NoLogFreshnessCheck, NoRetransmission
from ...consensus.service import as_command
from ...mutants import mutants_in
from ...node import NodeId, Outbox, Value
from .client import CatalogClient
from .messages import Consult
from .products import Products
from .reference import Catalog

# --- writes


class ReplicaAccepts(Catalog):
    """A replica appends a write to its own log and acknowledges it."""

    def on_write(self, sender: NodeId, message: Write, out: Outbox) -> None:
        if self.role == LEADER:
            super().on_write(sender, message, out)
            return
        command = as_command(sender, message)
        self.append((Entry(self.term, command),), out)
        self.reply(self.log.last_index, self.term, command, Outcome(), out)


class SilentProducts(Products):
    """A state machine that does not report missing products."""

    def missing_result(self) -> Value:
        return None


class AnswersNil(Catalog):
    """Updating a product that does not exist reports success."""

    machine = SilentProducts


# --- replication


class NoCatchUp(NoRetransmission, Catalog):
    """Each entry is sent only once, so a replica that misses it never gets it."""


class UnorderedApply(Catalog):
    """A replica applies a batch of entries in reverse order."""

    def apply_up_to(self, index: int, out: Outbox) -> None:
        for each in range(index, self.last_applied, -1):
            self.apply(each, self.log[each], out)
        self.last_applied = index


# --- reads


class ReadsAskPrimary(Catalog):
    """Only the primary serves reads."""

    def on_consult(self, sender: NodeId, message: Consult, out: Outbox) -> None:
        if self.role == LEADER:
            super().on_consult(sender, message, out)
        else:
            self.refuse(sender, message.msg_id, out)


class StaleIndexProducts(Products):
    """A state machine that never removes words from its index."""

    def remove_from_index(self, key: Value, product: Any) -> None:
        """Do nothing."""


class StaleIndex(Catalog):
    """A search finds a product by its former names."""

    machine = StaleIndexProducts


class IgnoresBound(Catalog):
    """A replica ignores the staleness bound of a read."""

    def is_fresh(self, max_staleness_ns: int | None) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class FirstReplicaOnly(CatalogClient):
    """All clients read from the same node."""

    def next_replica(self) -> NodeId:
        return self.nodes[0]


# --- promotion


class PromotesBehind(NoLogFreshnessCheck, Catalog):
    """A replica is promoted even if others have more recent logs."""


class NeverPromotes(NeverTimesOut, Catalog):
    """No replica is promoted when the primary fails."""


class KeepsActingAsPrimary(Catalog):
    """A deposed primary keeps acting as the primary in its successor's epoch."""

    def step_down(self, out: Outbox) -> None:
        if self.role != LEADER:
            super().step_down(out)


MUTANTS = mutants_in(globals(), Catalog, CatalogClient)
