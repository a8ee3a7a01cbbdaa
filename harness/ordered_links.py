"""Links that deliver messages in order and at most once, for variants with `ordered_links`."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from .plan import Link, Plan

DISORDERING_FAULTS: Final = frozenset({"duplication", "reordering", "delivery-after-restart"})
"""The kinds of fault that have no effect on ordered links."""


def with_ordered_links(plan: Plan) -> Plan:
    """Return the plan with FIFO links that do not duplicate.

    An override that delivers a message bypasses its link, so only the overrides that drop a message remain. A
    partition that holds some kinds of message also holds those behind them, so it holds all kinds.
    """
    return replace(
        plan,
        links={name: replace(link, fifo=True, duplicate=0.0) for name, link in {"*": Link(), **plan.links}.items()},
        faults=tuple(replace(fault, messages=()) if fault.mode == "hold" else fault for fault in plan.faults),
        deliveries={name: each for name, each in plan.deliveries.items() if each.delay_ns is None},
    )
