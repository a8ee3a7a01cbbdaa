"""The trace note shared by all bank variants."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...node import Outbox


def note_balances(balances: Mapping[Any, int], out: Outbox) -> None:
    """Record this node's current balances in the trace."""
    accounts = {account: balances[account] for account in sorted(balances)}
    out.note("state", ", ".join(f"{account} {balance}" for account, balance in accounts.items()), accounts)
