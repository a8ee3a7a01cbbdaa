"""Starting states: a search can begin after a fixed sequence of steps, if the whole state space is too large."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...histories.text import counted
from ...specs.protocols.rules import Rules, SpecStep
from .coverage import Remark
from .slips import checked


def start_after(rules: Rules, steps: Sequence[SpecStep]) -> Rules:
    """Return rules whose initial states are those that `steps` reach from the initial states.

    The steps are replayed, so every run of the result continues a run of the protocol.

    Raises:
        UsageError: A step is not enabled within the bounds, or is taken in a state that violates an invariant.
    """
    if not steps:
        return rules
    replayed, within = checked(rules), rules.within or (lambda _: True)
    states = list(filter(within, rules.initial_states))
    for number, wanted in enumerate(steps, 1):
        where = f"step {number} of the start, {wanted},"
        for name, holds in replayed.invariants.items():
            if not all(map(holds, states)):
                raise UsageError(f"{where} is taken in a state that violates {name}; end the start before it")
        successors = [after for state in states for step, after in replayed.steps(state) if step == wanted]
        states = list(dict.fromkeys(filter(within, successors)))
        if not states:
            raise UsageError(f"{where} is not possible within the bounds; check the steps, or change --bounds")
    abstraction = rules.abstraction
    if abstraction is not None and rules.view is not None:
        first, *others = dict.fromkeys(map(rules.view, states))
        abstraction = replace(abstraction, initial=first, other_initial=tuple(others))
    return replace(rules, initial=states[0], other_initial=tuple(states[1:]), abstraction=abstraction)


def remark_on_start(steps: Sequence[SpecStep]) -> Remark:
    """Return the remark that the search covers only the runs that begin with `steps`."""
    reason = f"only what follows {counted(len(steps), 'scripted step')} was searched"
    entry = CoverageEntry(kind="state", name="start", treatment="ignored", reason=reason, remedy="omit --start")
    return Remark(entry, f"{reason}: {', '.join(map(str, steps))}")
