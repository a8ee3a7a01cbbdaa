"""What an implementation needs for a conformance suite: `Implementation`, client protocols and typed notes."""

from __future__ import annotations

from .claims.conformance.implementation import Implementation
from .impl.conformance.available import PinnedClient
from .impl.conformance.broadcast import Broadcast, BroadcastClient, BroadcastNotes, ReadDelivered
from .impl.conformance.crdts.adapter import (
    CounterAdapter,
    CrdtAdapter,
    ListAdapter,
    MapAdapter,
    MultiValueRegisterAdapter,
    RegisterAdapter,
    SetAdapter,
    TextAdapter,
)
from .impl.conformance.log.core import LogCore
from .impl.conformance.log.outbox import LogOutbox
from .impl.conformance.log.reports import SavedLog
from .impl.conformance.partitioning import Locate, Partitioner
from .impl.conformance.paxos import Learn, MultiPaxosNotes, PaxosNotes, Propose, ProposerClient
from .impl.conformance.primary_backup import GetLocal, PrimaryBackupClient, PrimaryBackupNotes
from .impl.conformance.raft import Join, Leave, RaftNotes, TransferLeadership
from .impl.conformance.sharding import MoveShard, ShardClient, ShardGet, ShardNotes, ShardPut
from .impl.conformance.store import Cas, Delete, Get, KeyValueClient, Put, Redirect, Result
from .impl.conformance.transactions import CommitNotes, Transact, TransactClient
from .impl.conformance.versions import QuorumNotes, StoreNotes, Version
from .impl.node import MS, SECOND

__all__ = [
    "MS",
    "SECOND",
    "Broadcast",
    "BroadcastClient",
    "BroadcastNotes",
    "Cas",
    "CommitNotes",
    "CounterAdapter",
    "CrdtAdapter",
    "Delete",
    "Get",
    "GetLocal",
    "Implementation",
    "Join",
    "KeyValueClient",
    "Learn",
    "Leave",
    "ListAdapter",
    "Locate",
    "LogCore",
    "LogOutbox",
    "MapAdapter",
    "MoveShard",
    "MultiPaxosNotes",
    "MultiValueRegisterAdapter",
    "Partitioner",
    "PaxosNotes",
    "PinnedClient",
    "PrimaryBackupClient",
    "PrimaryBackupNotes",
    "Propose",
    "ProposerClient",
    "Put",
    "QuorumNotes",
    "RaftNotes",
    "ReadDelivered",
    "Redirect",
    "RegisterAdapter",
    "Result",
    "SavedLog",
    "SetAdapter",
    "ShardClient",
    "ShardGet",
    "ShardNotes",
    "ShardPut",
    "StoreNotes",
    "TextAdapter",
    "Transact",
    "TransactClient",
    "TransferLeadership",
    "Version",
]
