"""The built-in Raft store, as an implementation for the Raft suite."""

from __future__ import annotations

from typing import Final

from ...impl.consensus.client import StoreClient
from ...impl.consensus.raft.mutants import MASKS, MUTANTS
from ...impl.consensus.raft.operator import RaftOperator
from ...impl.consensus.raft.reference import Raft
from ..parameters import LOG_SETTINGS
from .implementation import Implementation

REFERENCE: Final = Implementation(
    Raft,
    client=StoreClient,
    operator=RaftOperator,
    features=("cas", "delete", "exactly-once", "snapshots", "membership"),
    settings={name: value for name, value in LOG_SETTINGS.items() if name != "snapshot_every"},
    ranges={"batch_max": lambda rng: rng.choice((64, 64, 1))},
    mutants=MUTANTS,
    masks=MASKS,
)
