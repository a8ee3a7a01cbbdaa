"""The plan style `steps`, in which each step of an application meets each fault that can matter.

A *trial* is one call with a key of its own, and one fault at one of its steps. For a step that needs a used key,
another call comes first. The fault is one of these:

- a kill, if others can see the step. After any other step, a kill leaves what it would have left before that;
- a lost reply;
- a held reply, during which a *rival* calls with the same key. It arrives when the rival has returned, or after a
  fixed time if one of the two has work after its response;
- a *long stall*: a held reply at whose start a minute passes on all wall clocks, so that the rival finds leases expired.
  At a read it is also *crossed*: the rival is held at the same step, so that both have read before either writes.

For a step that only contention causes, a held reply and its rival come before the kill or the lost reply.

The trials of a run follow each other. A fault waits for its step from the start of its call until the next trial
begins, and names the step by itself. A plan therefore needs no measurements, and stays valid without the other trials.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import batched
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from ....impl.node import SECOND
from ...faults.steps import REPLY_HELD, REPLY_LOST, STEP
from ...plan import Fault, Occurrence, Phases, Plan, PlannedOperation
from ..description.definition import Service, role_of, targets_among
from .faults import fault_kinds, list_step_faults
from .probing import ServiceTiming
from .steps import Action, Step, StepList, with_own_key

TRIALS_PER_RUN: Final = 12
"""More would spread the cost of a start further, but each failure would take longer to shrink."""

STALL_NS: Final = 60 * SECOND
"""It outlasts the usual leases. After a much longer time, most idempotency keys would have expired too."""

KILL: Final = "crash"
LONG_STALL: Final = "long-stall"
PAUSE: Final = "pause"
"""As the fault of a trial, it skips the time of a long stall after the call has ended, and before its rival begins."""


class Trial(NamedTuple):
    """A kind of fault at a step.

    Attributes:
        rival: The action that is called during a held reply, or "".
        is_crossed: Whether the rival waits at the same step while the first call finishes.
    """

    step: Step
    fault: str
    rival: str = ""
    is_crossed: bool = False

    @property
    def actions(self) -> tuple[str, str]:
        return self.step.action, self.rival


def list_trials(service: Service, found: StepList, profile: str) -> list[tuple[Trial, ...]]:
    """Return for each run the trials that these faults allow. Those that most often reveal a bug come first."""
    runs = list(batched(_list_allowed(service, found, profile), TRIALS_PER_RUN, strict=False))
    # Long stalls get runs of their own, so that they age nothing that another fault has left.
    stalls = list(batched(list_long_stalls(service, found, profile), TRIALS_PER_RUN, strict=False))
    return [*runs[:1], *stalls[:1], *runs[1:], *stalls[1:]]  # a short campaign has both kinds


def fills_first_run(service: Service, found: StepList, profile: str) -> bool:
    """Return whether the first run is the same with the steps that contention adds, whose trials come last."""
    return len(_list_allowed(service, found, profile)) >= TRIALS_PER_RUN


def _list_allowed(service: Service, found: StepList, profile: str) -> list[Trial]:
    allowed = list_step_faults(fault_kinds(service, profile), profile)
    return [
        each
        for each in _rank_trials(service, found)
        if each.fault in allowed and (REPLY_HELD in allowed or not each.step.held_step)
    ]


def list_long_stalls(service: Service, found: StepList, profile: str) -> list[Trial]:
    """Return the long stalls that these faults allow: those whose rival changes anything, unless data expires."""
    if PAUSE not in fault_kinds(service, profile):
        return []
    held = [each for each in _rank_trials(service, found) if each.fault == REPLY_HELD]
    writers = {step.action for step in found.steps if step.details.is_change and not step.is_shared}
    held = [each for each in held if each.rival in writers and each.actions not in found.expiry]
    stalls = [each._replace(fault=LONG_STALL) for each in held]
    at_reads = (each for each in stalls if each.rival == each.step.action and not each.step.details.is_change)
    return [*stalls, *(each._replace(is_crossed=True) for each in at_reads)]


def _rank_trials(service: Service, found: StepList) -> list[Trial]:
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
        if step.is_shared or step.held_step:  # a rival would only wait for the value, or has called already
            return
        for rival, subjects in changed.items():
            if not subjects.isdisjoint(details.subjects):
                yield 2 if details.is_change else 1, Trial(step, REPLY_HELD, rival)
            elif rival == step.action:
                yield 3, Trial(step, REPLY_HELD, rival)

    ranked = [each for step in found.steps for each in rank(step)]
    ranked.sort(key=lambda each: (bool(each[1].step.held_step), each[1].step.needs_used_key, each[0]))
    return [trial for _, trial in ranked]


def add_trials(
    plan: Plan, service: Service, trials: Sequence[Trial], found: StepList, timing: ServiceTiming, spare_ns: int = 0
) -> Plan:
    """Return the plan with the calls and faults of these trials, the heal after them, and a timeout that fits them.

    Each call has a new client, whose connections no fault has broken. Each trial is longer by `spare_ns`.
    """
    at_ns = timing.startup_ns + timing.scale_ns  # this start may take longer than the measured one
    operations: list[PlannedOperation] = []
    faults = []
    longest_ns = 0
    # At another node, if there is one, no lock within a process keeps a call and its rival apart.
    rival_node = targets_among(service, plan.node_ids)[-1]

    def add_call(action: Action, number: int, **fields: Any) -> None:
        operations.append(replace(with_own_key(action.sample, number), client=len(operations), **fields))

    for number, (step, kind, rival_action, is_crossed) in enumerate(trials, 1):
        action = found.actions[step.action]
        rival = found.actions[rival_action or step.action]
        add_call(action, number, at_ns=at_ns)
        length_ns = action.length_ns
        if action.has_late_steps:  # a worker that polls may find the job later than it did in the probe
            length_ns += timing.scale_ns
        if step.needs_used_key:
            add_call(action, number, at_ns=at_ns + length_ns)
            length_ns *= 2
        if step.held_step or kind in {REPLY_HELD, LONG_STALL}:
            fault = _fault_at(step.held_step or step, REPLY_HELD, at_ns)
            held_ns = rival.length_ns
            if action.has_late_steps or rival.has_late_steps:
                held_ns += timing.scale_ns // 2  # another worker can poll, and the longest timeout does not expire
                fault = replace(fault, amount_ns=held_ns)  # the work goes on after the rival has returned
            faults.append(replace(fault, undo_after_ns=held_ns, stall_ns=STALL_NS if kind == LONG_STALL else 0))
            length_ns += held_ns
            if is_crossed:
                at_rivals_step = _fault_at(step._replace(skipped=step.occurrence), REPLY_HELD, at_ns)
                faults.append(replace(at_rivals_step, undo_after_ns=held_ns + action.length_ns))
                length_ns += held_ns + action.length_ns
            add_call(rival, number, at_ns=at_ns, node=rival_node, is_rival=True)
        if kind == KILL:
            faults.append(replace(_fault_at(step, KILL, at_ns), cause="kill"))
            length_ns += max(timing.scale_ns, timing.startup_ns)
        elif kind == REPLY_LOST:
            faults.append(_fault_at(step, REPLY_LOST, at_ns))
            length_ns += timing.scale_ns  # for retries
        elif kind == PAUSE:
            idle_ns = at_ns + length_ns
            faults.append(Fault(fault=PAUSE, at_ns=idle_ns, undo_after_ns=0, nodes=(step.node,), stall_ns=STALL_NS))
            add_call(rival, number, at_ns=idle_ns + 1, node=rival_node)
            length_ns += rival.length_ns + timing.scale_ns * rival.has_late_steps
        length_ns += spare_ns
        longest_ns = max(longest_ns, length_ns)
        at_ns += length_ns
    return replace(
        plan, operations=tuple(operations), faults=tuple(faults), phases=Phases(at_ns), client_timeout_ns=longest_ns
    )


def _fault_at(step: Step, kind: str, armed_ns: int) -> Fault:
    """Return a fault that waits for this step at any node, since workers may share a queue."""
    on = Occurrence("*", f"{STEP}:{step.name}", step.occurrence)
    return Fault(fault=kind, on=on, armed_ns=armed_ns, undo_after_ns=0)
