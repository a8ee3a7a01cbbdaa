"""The plan style `steps`, in which each step of an application meets each fault that can matter.

A *trial* is one call with a key of its own, and one fault at one of its steps. For a step that needs a used key,
another call comes first. The fault is one of these:

- a kill, if others can see the step. After any other step, a kill leaves what it would have left before that;
- a lost reply;
- a held reply, during which a *rival* calls with the same key. It arrives when the rival has returned, or after a
  fixed time if one of the two has work after its response.

The trials of a run follow each other. A fault waits for its step from the start of its call until the next trial
begins, and names the step by itself. A plan therefore needs no measurements, and stays valid without the other trials.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import batched
from typing import Final, NamedTuple

from msgspec.structs import replace

from ...faults.steps import REPLY_HELD, REPLY_LOST, STEP
from ...plan import Fault, Occurrence, Phases, Plan, PlannedOperation
from ..description.definition import Service, role_of, targets_among
from .faults import fault_kinds, list_step_faults
from .probing import ServiceTiming
from .steps import Step, StepList, with_own_key

TRIALS_PER_RUN: Final = 12
"""More would spread the cost of a start further, but each failure would take longer to shrink."""

KILL: Final = "crash"


class Trial(NamedTuple):
    """A kind of fault at a step. `rival` is the action that is called during a held reply, or ""."""

    step: Step
    fault: str
    rival: str = ""


def list_trials(service: Service, found: StepList, profile: str) -> list[tuple[Trial, ...]]:
    """Return for each run the trials that these faults allow. Those that most often reveal a bug come first."""
    allowed = list_step_faults(fault_kinds(service, profile), profile)
    changed = {action: set[str]() for action in found.actions}
    for step in found.steps:
        if step.details.is_change and not step.is_shared:
            changed[step.action] |= step.details.subjects

    def rank(step: Step) -> Iterator[tuple[int, Trial]]:
        details = step.details
        if details.is_visible and role_of(service, step.node).may_crash:
            yield 0, Trial(step, KILL)
        if not step.receiver:
            return
        yield 0 if details.is_visible else 3, Trial(step, REPLY_LOST)
        if step.is_shared:  # a rival would only wait for the value
            return
        for rival, subjects in changed.items():
            if not subjects.isdisjoint(details.subjects):
                yield 2 if details.is_change else 1, Trial(step, REPLY_HELD, rival)
            elif rival == step.action:
                yield 3, Trial(step, REPLY_HELD, rival)

    ranked = [each for step in found.steps for each in rank(step)]
    ranked.sort(key=lambda each: (each[1].step.needs_used_key, each[0]))
    return list(batched((trial for _, trial in ranked if trial.fault in allowed), TRIALS_PER_RUN, strict=False))


def add_trials(plan: Plan, service: Service, trials: Sequence[Trial], found: StepList, timing: ServiceTiming) -> Plan:
    """Return the plan with the calls and faults of these trials, the heal after them, and a timeout that fits them.

    Each call has a new client, whose connections no fault has broken.
    """
    at_ns = timing.startup_ns + timing.scale_ns  # this start may take longer than the measured one
    operations: list[PlannedOperation] = []
    faults = []
    longest_ns = 0
    for number, (step, kind, rival_action) in enumerate(trials, 1):
        action = found.actions[step.action]
        call = with_own_key(action.sample, number)
        operations.append(replace(call, client=len(operations), at_ns=at_ns))
        # Any node may make the step, as when workers share a queue.
        fault = Fault(
            fault=kind, on=Occurrence("*", f"{STEP}:{step.name}", step.occurrence), armed_ns=at_ns, undo_after_ns=0
        )
        length_ns = action.length_ns
        if action.has_late_steps:  # a worker that polls may find the job later than it did in the probe
            length_ns += timing.scale_ns
        if step.needs_used_key:
            operations.append(replace(call, client=len(operations), at_ns=at_ns + length_ns))
            length_ns *= 2
        if kind == KILL:
            fault = replace(fault, cause="kill")
            length_ns += max(timing.scale_ns, timing.startup_ns)
        elif kind == REPLY_LOST:
            length_ns += timing.scale_ns  # for retries
        else:
            rival = found.actions[rival_action]
            held_ns = rival.length_ns
            if action.has_late_steps or rival.has_late_steps:
                held_ns += timing.scale_ns // 2  # another worker can poll, and the longest timeout does not expire
                fault = replace(fault, amount_ns=held_ns)  # the work goes on after the rival has returned
            fault = replace(fault, undo_after_ns=held_ns)
            length_ns += held_ns
            # At another node, if there is one, no lock within a process keeps the two calls apart.
            call = replace(
                with_own_key(rival.sample, number), node=targets_among(service, plan.node_ids)[-1], is_rival=True
            )
            operations.append(replace(call, client=len(operations), at_ns=at_ns))
        faults.append(fault)
        longest_ns = max(longest_ns, length_ns)
        at_ns += length_ns
    return replace(
        plan, operations=tuple(operations), faults=tuple(faults), phases=Phases(at_ns), client_timeout_ns=longest_ns
    )
