"""Enumerates the schedules of one program, in order of their number of preemptions.

Source: Musuvathi and Qadeer, "Iterative Context Bounding for Systematic Testing of Multithreaded Programs" (2007). A
schedule is the list of its departures from the default. Running it reveals the choices after its last departure, and
each alternative there gives one new schedule, so every schedule is run exactly once.

Cost: about n^k runs for n switch points and k preemptions.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator

from ..control.choices import Choice, Move, Script, script_of
from ..control.points import is_application_code
from ..plan import Switch


class Exploration:
    """Yields one script after another. Each must have been run before the next is requested.

    Args:
        bound: The maximum number of preemptions.
        is_allowed: Returns whether a move is explored.
        width_max: The exploration ends before a number of preemptions that is known to have more schedules than this.

    Attributes:
        completed: The number of preemptions up to which all schedules have been run, or -1.
        switches: The schedule of the last script.
        can_stall: Whether its last switch was made at a choice that allows a stall.
    """

    def __init__(self, bound: int, is_allowed: Callable[[Choice, Move], bool], width_max: int) -> None:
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

    def _script(self, switches: tuple[Switch, ...]) -> Script:
        follow, remaining = script_of(switches), len(switches)
        self._is_reproduced, self.switches, self.can_stall = not remaining, switches, False

        def script(choice: Choice) -> Move | None:
            nonlocal remaining
            if remaining:
                planned = follow(choice)
                remaining -= planned in choice.moves
                self._is_reproduced, self.can_stall = not remaining, choice.can_stall
                return planned
            for move in choice.moves:
                queue = self._next if choice.is_preemption(move.event) else self._current
                if self._is_allowed(choice, move) and (queue is self._current or len(queue) <= self._width_max):
                    queue.append((*switches, Switch(choice.operation, choice.step, move.to, event=move.event)))
            return None

        return script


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
