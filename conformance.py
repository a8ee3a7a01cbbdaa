"""What an implementation needs for a conformance suite: `Implementation`, client protocols and typed notes."""

from __future__ import annotations

from .claims.conformance.implementation import Implementation
from .impl.conformance.primary_backup import GetLocal, PrimaryBackupClient, PrimaryBackupNotes
from .impl.conformance.raft import Join, Leave, RaftNotes
from .impl.conformance.store import Cas, Delete, Get, KeyValueClient, Put, Redirect, Result
from .impl.conformance.versions import QuorumNotes, StoreNotes, Version
from .impl.node import MS, SECOND

__all__ = [
    "MS",
    "SECOND",
    "Cas",
    "Delete",
    "Get",
    "GetLocal",
    "Implementation",
    "Join",
    "KeyValueClient",
    "Leave",
    "PrimaryBackupClient",
    "PrimaryBackupNotes",
    "Put",
    "QuorumNotes",
    "RaftNotes",
    "Redirect",
    "Result",
    "StoreNotes",
    "Version",
]
