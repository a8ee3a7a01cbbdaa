"""Describes the schedule of a failing run."""

from __future__ import annotations

from msgspec.structs import replace

from ...checkers.verdict import Refuted
from .caller import describe_call
from .control.points import format_place
from .testbed import CheckedRun, Testbed, with_explanation


def with_interleaving(checked: CheckedRun, testbed: Testbed) -> CheckedRun:
    """Append the interleaving to the explanation of a failure that was run with `traces`."""
    if not isinstance(checked.verdict, Refuted):
        return checked
    points, lines = testbed.runner.points, ["The interleaving:"]
    switches = tuple(
        replace(switch, before=points.describe(choice.place) if choice.place else "")
        for switch, choice in zip(checked.plan.switches, checked.run.log.choices, strict=True)
    )
    for step in checked.run.log.steps or ():
        if step.operation is not None:
            call = describe_call(testbed.caller, checked.plan.operations[step.operation])
            lines.append(f"  {step.actor} {step.kind} {call}")
        elif step.kind != "point" and step.place is not None:
            lines.append(f"  {step.actor} {step.kind} {format_place(step.place)}")
    plan = replace(checked.plan, switches=switches, anomaly=checked.verdict.anomaly.kind)
    return checked._replace(plan=plan, verdict=with_explanation(checked.verdict, lines[:40]))
