"""Enumerates the schedules of one program, in order of their number of preemptions.

Source: Musuvathi and Qadeer, "Iterative Context Bounding for Systematic Testing of Multithreaded Programs" (2007). A
schedule is the list of its departures from the default. Running it reveals the choices after its last departure, and
each alternative there gives one new schedule, so every schedule is run exactly once.

Cost: about n^k runs for n switch points and k preemptions.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from math import inf

from ..control.choices import Choice, Move, Script, script_of
from ..control.points import is_application_code
from ..plan import Switch


class Exploration:
    """Yields one script after another. Each must have been run before the next is requested.

    Args:
        bound: The maximum number of preemptions.
        is_allowed: Returns whether a move is explored.
        width_max: The exploration ends before a number of preemptions that is known to have more schedules than this.
        stalls_s: The durations for which a schedule may stall the event loop, in order. Each counts as a preemption.

    Attributes:
        completed: The number of preemptions up to which all schedules have been run, or -1.
        switches: The schedule of the last script.
        can_stall: Whether its last switch was made at a choice that allows a stall.
    """

    def __init__(
        self, bound: int, is_allowed: Callable[[Choice, Move], bool], width_max: int, stalls_s: Sequence[float] = ()
    ) -> None:
        self._stalls = [Move(0, "stall", each) for each in stalls_s if each]
        self._bound, self._is_allowed, self._width_max = bound, is_allowed, width_max
        self._current: deque[tuple[Switch, ...]] = deque([()])
        self._next: deque[tuple[Switch, ...]] = deque()
        self._is_reproduced = True
        self.completed, self.can_stall = -1, False
        self.switches: tuple[Switch, ...] = ()

    def __iter__(self) -> Iterator[Script]:
        while self.completed < self._bound and len(self._current) <= self._width_max:
            while self._current:
                yield self._script(self._current.popleft())
                if not self._is_reproduced:
                    return
            self.completed = self.completed + 1 if self._next else self._bound
            self._current, self._next = self._next, deque()

    def without_locked_out(self) -> Iterator[Script]:
        """Yield the scripts for two calls and one preemption, except most of those in which the second cannot begin.

        If a call starts by waiting for a lock that the preempted one holds, it does so anywhere in that critical section.
        """
        for script in self:
            choices: list[Choice] = []
            yield partial(_record, script, choices)
            if self.completed == 0:
                *before, switch = self.switches
                end = _find_end_of_lockout(switch, choices)
                self._current = deque(
                    (*others, last)
                    for *others, last in self._current
                    if not (others == before and last.operation == switch.operation and switch.step < last.step < end)
                )

    def _script(self, switches: tuple[Switch, ...]) -> Script:
        follow, remaining = script_of(switches), len(switches)
        self._is_reproduced, self.switches, self.can_stall = not remaining, switches, False
        stalled = sum(each.event == "stall" for each in switches)

        def script(choice: Choice) -> Move | None:
            nonlocal remaining
            if remaining:
                planned = follow(choice)
                remaining -= planned is not None and choice.allows(planned)
                self._is_reproduced, self.can_stall = not remaining, choice.can_stall
                return planned
            next_stall = self._stalls[stalled : stalled + 1] if choice.can_stall_loop else []
            for move in (*choice.moves, *next_stall):
                queue = self._next if choice.is_preemption(move.event) else self._current
                if self._is_allowed(choice, move) and (queue is self._current or len(queue) <= self._width_max):
                    switch = Switch(choice.operation, choice.step, move.to, event=move.event, stall_s=move.stall_s)
                    queue.append((*switches, switch))
            return None

        return script


def _record(script: Script, choices: list[Choice], choice: Choice) -> Move | None:
    choices.append(choice)
    return script(choice)


def _find_end_of_lockout(switch: Switch, choices: list[Choice]) -> float:
    """Return the step of the preempted call until which the other thread waited in its first statement, or else 0."""
    if any(move.to < 0 for each in choices for move in each.moves):  # the object has threads of its own
        return 0
    points = [each for each in choices if each.point is not None]
    rival = [each for each in points if each.thread == switch.to]
    # `with self.lock:` has two points. While a thread waits there, the other one has no choices.
    if len(rival) != 2 or rival[1].point is None or rival[1].point.access != "lock":
        return 0
    later = (each.step for each in points if each.operation == switch.operation and each.step > switch.step)
    return next(later, inf)


def explore_places(width_max: int, *, application_only: bool) -> Exploration:
    """Return the schedules that preempt one call, when it first reaches a place in any code or in the user's own."""
    seen = set()

    def is_allowed(choice: Choice, move: Move) -> bool:
        if choice.place is None:
            return not choice.is_preemption(move.event)
        key = choice.operation, choice.place, move.to
        if key in seen or (application_only and not is_application_code(choice.place[0])):
            return False
        seen.add(key)
        return True

    return Exploration(1, is_allowed, width_max)
