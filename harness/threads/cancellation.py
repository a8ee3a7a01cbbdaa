"""Which methods must be cancel-safe, and the notes about cancellation in a verdict.

A cancelled call may usually take full effect, as a write does whose caller timed out. But a call that takes an item or a
permit and then raises CancelledError has lost it.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from msgspec.structs import replace

from ...histories.errors import no_such
from .plan import StressPlan
from .recording import StressRun

CONSUMERS: Final = frozenset({"acquire", "dequeue", "get", "pop", "receive", "recv", "take"})
"""The first words in the names of blocking methods that must be cancel-safe by default."""


def with_cancel_safe(template: StressPlan, methods: Collection[str], blocking: Collection[str]) -> StressPlan:
    """Return the template with the user's choice checked, or with the default if there is none."""
    if template.cancel_safe == ("none",):
        return replace(template, cancel_safe=())
    for name in template.cancel_safe:
        if name not in methods:
            raise no_such("method", name, methods)
    consumers = tuple(name for name in blocking if name.partition("_")[0] in CONSUMERS)
    return replace(template, cancel_safe=template.cancel_safe or consumers)


def failure_note(plan: StressPlan, run: StressRun) -> str:
    """State the rule that applies to the cancelled calls of a failure."""
    safe = sorted({call.operation.action for call in run.calls if call.is_cancelled} & {*plan.cancel_safe})
    rule = (
        f"a cancelled {' or '.join(safe)} must have no effect, unless you pass --cancel-safe none"
        if safe
        else "a cancelled call must take full effect or none"
    )
    return f"{rule}; if callers never cancel or time out, pass --no-cancel"


def effect_note(actions: Collection[str]) -> str:
    """Report that cancelled calls of these actions took effect."""
    names = sorted(actions)
    return (
        f"some cancelled calls of {', '.join(names)} took effect; "
        f"if that loses an item or a permit, pass --cancel-safe {','.join(names)}"
    )
