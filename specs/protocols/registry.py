"""The built-in protocols by name. Each is imported on demand.

See docs/reference/spec.md.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import Final

from ...histories.errors import no_such
from .specification import Specification

PROTOCOL_MODULES: Final[Mapping[str, str]] = {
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
    "consistent-register": "consistent_register",
    "available-register": "available_register",
    "last-writer-wins": "last_writer_wins",
    "shard-move": "shard_move",
}
"""The module of each built-in protocol."""


def specification(name: str) -> Specification:
    """Return the built-in specification `name`, or raise `UsageError`."""
    if name not in PROTOCOL_MODULES:
        raise no_such("protocol", name, PROTOCOL_MODULES)
    spec: Specification = import_module(f".{PROTOCOL_MODULES[name]}", __package__).SPEC
    return spec


def protocol_name(protocol: type) -> str:
    """Return the name of a built-in protocol, or the class name of any other."""
    names = {f"{__package__}.{module}": name for name, module in PROTOCOL_MODULES.items()}
    return names.get(protocol.__module__, protocol.__name__)
