"""The scopes of the built-in systems. Each system has its own module, so that its digest covers no other system."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from . import raft_scopes, transaction_scopes
from .scope import Scope

SCOPE_MODULES: Final = {"transactions": transaction_scopes, "raft-kv": raft_scopes}

SCOPES: Final[Mapping[str, tuple[Scope, ...]]] = {system: module.SCOPES for system, module in SCOPE_MODULES.items()}
