"""The verdict of a *sometimes* claim on one run.

The checker of such a claim checks its negation, so a run that the checker refutes is a *witness*, which upholds the
claim. `claim_verdict` is the only place that makes this translation.

A saved verdict is always the checker's, and has `is_sometimes` beside it. Earlier releases did not save that field, so
`infer_sometimes` recovers it without running the user's code. If it cannot, the run counts as a failure.
"""

from __future__ import annotations

import ast
import warnings
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, Final

import msgspec

from ..checkers.verdict import Verdict, describe, without_advice

NO_WITNESS: Final = "this run is not a witness; another run may be one"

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


def claim_verdict(checker_verdict: str, *, is_sometimes: bool) -> str:
    """Return the verdict of a claim on a run, given its checker's. No single run refutes a *sometimes* claim."""
    if not is_sometimes:
        return checker_verdict
    return "upheld" if checker_verdict == "refuted" else "undecided"


def describe_verdicts(verdicts: Mapping[str, Verdict], sometimes: Collection[str]) -> list[dict[str, Any]]:
    """Return the checkers' verdicts as they are saved. `sometimes` has the ids of the *sometimes* claims."""
    return [
        # upheld recorded the reads itself, so there is no doubt about what null means.
        {"claim": claim, "is_sometimes": claim in sometimes, **describe(without_advice(verdict, "nil-read"))}
        for claim, verdict in verdicts.items()
    ]


def to_claim_verdict(saved: Mapping[str, Any]) -> dict[str, Any]:
    """Return a saved verdict as that of its claim. For a *sometimes* claim, `is_witness` replaces `is_sometimes`."""
    entry = dict(saved)
    if entry.pop("is_sometimes", False):
        entry["verdict"] = claim_verdict(saved["verdict"], is_sometimes=True)
        entry["is_witness"] = entry["verdict"] == "upheld"
        if saved["verdict"] == "upheld":
            entry["reason"] = NO_WITNESS
    return entry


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
    except (OSError, ValueError, SyntaxError, RecursionError, MemoryError, msgspec.DecodeError):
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
