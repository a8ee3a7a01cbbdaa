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
