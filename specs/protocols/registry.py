"""The protocols that upheld knows by name, each imported when somebody asks for it."""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import Final

from ...histories.errors import no_such
from .specification import Specification

HOMES: Final[Mapping[str, str]] = {
    "atomic-commit": "atomic_commit",
    "two-phase": "two_phase",
    "paxos": "paxos",
    "multi-paxos": "multi_paxos",
    "raft-election": "raft_election",
    "raft": "raft",
    "raft-log": "raft_log",
    "raft-store": "raft_store",
    "raft-members": "raft_members",
    "primary-backup": "primary_backup",
    "quorum-register": "quorum_register",
    "causal-broadcast": "causal_broadcast",
    "add-wins-set": "add_wins_set",
}
"""The module of each."""


def specification(name: str) -> Specification:
    """The specification of that name.

    Raises:
        UsageError: there is none; the text names those that are near.
    """
    if name not in HOMES:
        raise no_such("protocol", name, HOMES)
    found: Specification = import_module(f".{HOMES[name]}", __package__).SPEC
    return found
