"""The scopes of the built-in systems."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from . import raft_scopes, transaction_scopes
from .scope import Scope

SCOPES: Final[Mapping[str, tuple[Scope, ...]]] = {
    "transactions": transaction_scopes.SCOPES,
    "raft-kv": raft_scopes.SCOPES,
}
