"""The built-in Raft store, as an implementation for the Raft suite."""

from __future__ import annotations

from typing import Final

from ...impl.consensus.client import StoreClient
from ...impl.consensus.raft.mutants import MASKS, MUTANTS
from ...impl.consensus.raft.operator import RaftOperator
from ...impl.consensus.raft.reference import Raft
from ...impl.node import MS
from ..parameters import LOG_SETTINGS, RAFT_RANGES
from .implementation import Implementation

REFERENCE: Final = Implementation(
    Raft,
    client=StoreClient,
    operator=RaftOperator,
    features=(
        "cas",
        "delete",
        "exactly-once",
        "snapshots",
        "membership",
        "leadership-transfer",
        "partial-partitions",
        "pre-vote",
    ),
    settings={**LOG_SETTINGS, "batch_max": 64, "window": 8, "pre_vote": True, "check_quorum": True},
    ranges={
        "election_max_ns": lambda rng: rng.choice((70, 85, 100)) * MS,  # a narrow range causes repeated split votes
        "sessions_max": lambda rng: rng.choice((1000, 1000, 1000, 16, 2)),
        **RAFT_RANGES,
    },
    mutants=MUTANTS,
    masks=MASKS,
)
