"""Recovers `is_sometimes` for the verdicts that were saved without it, without running the user's code.

If the kind of a claim cannot be recovered, its witness counts as a failure.
"""

from __future__ import annotations

import ast
import warnings
from pathlib import Path
from typing import Final

import msgspec

_EARLIER_BUILT_IN: Final = {
    "catalog": ("catalog.stale_reads", "catalog.failover_async_loses"),
    "chat": ("chat.concurrent_order",),
    "crdts": ("eventual.no_bound",),
    "directory": ("directory.spof",),
    "feed": ("cap.availability_stale", "feed.loses_with_disk", "feed.differs"),
    "orders": ("orders.hot_spot",),
    "paxos": ("paxos.duel",),
    "profiles": ("profiles.lww_loses", "profiles.skew"),
    "raft-kv": ("consensus.may_not_decide", "raft.partial_connectivity"),
    "transactions": ("txn.blocking",),
    "txn-rc": ("txn.rc.lost_update", "txn.rc.read_skew", "txn.rc.write_skew"),
    "txn-si": ("txn.si.write_skew", "txn.si.stale_snapshot"),
}
"""The built-in *sometimes* claims of the releases that did not save `is_sometimes`. A new claim needs no entry."""


class _PlanOrigin(msgspec.Struct):
    system: str
    module: str = ""


def infer_sometimes(plan_file: Path, *, reads_source: bool) -> tuple[str, ...]:
    """Return the known *sometimes* claims about the system of a plan that an earlier release saved.

    They are the built-in ones or, with `reads_source`, those that the plan's Python file declares.
    """
    try:
        origin = msgspec.json.decode(plan_file.read_bytes(), type=_PlanOrigin)
        if not origin.module.endswith(".py"):
            return _EARLIER_BUILT_IN.get(origin.system, ())
        source = plan_file.resolve().parent / origin.module
        if reads_source and source.is_file():
            return _declared_sometimes(source.read_bytes())
    except OSError, ValueError, SyntaxError, RecursionError, MemoryError, msgspec.DecodeError:
        pass  # the run can still be shown
    return ()


def _declared_sometimes(source: bytes) -> tuple[str, ...]:
    """Return each literal `id=` that the source passes only in calls with a literal `kind="sometimes"`."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # such as an invalid escape sequence
        tree = ast.parse(source)
    kinds: dict[str, set[object]] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Call):
            literals = {each.arg: each.value.value for each in node.keywords if isinstance(each.value, ast.Constant)}
            if isinstance(claim := literals.get("id"), str):
                kinds.setdefault(claim, set()).add(literals.get("kind"))
    return tuple(claim for claim, declared in kinds.items() if declared == {"sometimes"})
