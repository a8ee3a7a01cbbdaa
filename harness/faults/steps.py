"""Faults at a step of an application: a request that one of its nodes has sent, at the moment when the reply arrives."""

from __future__ import annotations

from typing import Final

from ..plan import Fault
from .kind import FaultKind

STEP: Final = "step"
"""The event. Its kind is the name of the step, as in `step:UPDATE accounts`."""

RESPONSE: Final = "response"
"""The name of the step at which a node writes to a client. It has no reply, so only a crash can follow it."""

REPLY_LOST: Final = "reply-lost"
REPLY_HELD: Final = "reply-held"


def step_of(fault: Fault) -> str:
    """Return the name of the step that a fault waits for, or "" if it waits for none."""
    event, _, name = fault.on.event.partition(":") if fault.on else ("", "", "")
    return name if event == STEP else ""


def _needs_reply(fault: Fault) -> str:
    if step_of(fault) in {"", RESPONSE} or fault.after_ns or fault.nodes:
        return "needs a request's step in `on`, and neither `after_ns` nor `nodes`"
    return ""


KINDS: Final = (
    FaultKind(
        name=REPLY_LOST,
        does="the reply to a step of an application is lost",
        inverse="its connection is reset",
        reads=("nodes",),
        draw=lambda _: [],  # see `services.plans.trials`
        problem=_needs_reply,
    ),
    FaultKind(
        name=REPLY_HELD,
        does="the reply to a step of an application is held up, and its rival call starts",
        inverse="the reply arrives",  # at the latest `amount_ns` after the rival has ended
        reads=("nodes", "amount_ns", "stall_ns"),
        draw=lambda _: [],
        problem=_needs_reply,
    ),
)
