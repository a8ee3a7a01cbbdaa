"""The tree of an object's sequential runs, which is built on demand.

Objects cannot be copied, so a state is the sequence of steps that leads to it. One session stays open at the end of a
path. A step from any other node first repeats that node's path on a new object, and checks that the results are the same.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from ....histories.values import Value, float_as_written, identity
from ....usercode.blame import is_allocation_failure
from ..caller import Caller, describe_call
from ..control.workers import Worker
from ..execution import Runner, Session
from ..plan import ThreadOperation
from ..recording import CallRecord
from ..results import ANY_RESULT, Outcome

NODES_MAX: Final = 50_000
"""The size above which the tree is discarded."""


class Inconclusive(Exception):
    """The sequential runs cannot serve as a specification. The message says why."""


class Step(NamedTuple):
    """One step of a sequential run, in which only one worker and the object's background work can run.

    Attributes:
        kind: `start` begins an operation, `resume` continues one that was woken, and `cancel` cancels one; each runs
            until the operation ends or waits. `expire` is like `resume`, but lets time pass. `settle` runs the
            background work until it waits, and `clock` sets the time.
        readings: For `start`, the times that the operation reads from the clock.
    """

    kind: Literal["start", "resume", "expire", "cancel", "settle", "clock"]
    worker: Worker | None = None
    operation: ThreadOperation | None = None
    time_us: int = 0
    readings: tuple[int, ...] = ()


@dataclass(eq=False, slots=True)
class Node:
    """The state after a step.

    Attributes:
        argument: The argument with which the object is created.
        has_ended, outcome: Whether the step ended its operation, and how.
        woken: The waiting workers that can continue.
        has_timed_out: Whether a wait timed out in the step.
    """

    argument: Value
    parent: Node | None = None
    step: Step = Step("settle")  # noqa: RUF009  # immutable
    has_ended: bool = False
    outcome: Outcome | None = None
    woken: tuple[Worker, ...] = ()
    has_timed_out: bool = False
    has_background_work: bool = False
    children: dict[Hashable, Node] = field(default_factory=dict)

    def path(self, start: Node | None = None) -> list[Node]:
        """Return the nodes that lead here from `start` or from the root, which is not included."""
        nodes, node = [], self
        while node is not start and node.parent is not None:
            nodes.append(node)
            node = node.parent
        return nodes[::-1]

    def describe(self) -> str:
        return self.outcome.describe() if self.outcome else "is cancelled" if self.has_ended else "blocks"


class SequentialRuns:
    """Answers what an object does after any sequence of steps. Call `close` before starting another run.

    Args:
        is_compared: Returns whether the return values of an action are compared.

    Attributes:
        count: The number of objects created.
        errors: The types of all exceptions that were raised, in operations or in the background.
        places: The locations at which operations raised them.
        last_clock: The treatment of time that was last needed to match a run; see `orders`.
    """

    def __init__(self, runner: Runner, caller: Caller, is_compared: Callable[[str], bool]) -> None:
        self._runner, self._caller, self._is_compared = runner, caller, is_compared
        self.count = self._size = 0
        self.last_clock = ""
        self.errors: set[type] = set()
        self.places: set[str] = set()
        self.ran_out_of_memory = self._has_set_clock = False
        self._roots: dict[Hashable, Node] = {}
        self._stack = ExitStack()
        self._session: Session | None = None
        self._argument: Value = None
        self._position: Node | None = None
        self._waiting: dict[Worker, CallRecord] = {}

    def outcome_of(self, call: CallRecord) -> Outcome | None:
        """Return the part of a call's outcome that is compared."""
        return ANY_RESULT if call.has_returned and not self._is_compared(call.operation.action) else call.outcome

    def clear(self) -> None:
        """Discard the known results."""
        self._roots, self._size = {}, 0

    def root(self, argument: Value) -> Node:
        if self._size > NODES_MAX:
            self.clear()
        if (key := identity(argument, float_as_written)) not in self._roots:
            has_background_work = self._restart(argument).workers.has_background_work()
            self._roots[key] = self._position = Node(argument, has_background_work=has_background_work)
        return self._roots[key]

    def after(self, node: Node, step: Step) -> Node:
        """Return the state after one more step.

        Raises:
            Inconclusive: The object is not deterministic, or blocks outside the scheduler's control.
        """
        key = (step, identity(step.operation.argument, float_as_written) if step.operation else None)
        if key not in node.children:
            self._move_to(node)
            node.children[key] = self._position = self._take(node, step)
            self._size += 1
        return node.children[key]

    def finish(self, node: Node) -> None:
        """End a run at `node` as a concurrent run ends, to learn its background exceptions."""
        self._move_to(node)
        assert self._session is not None
        self._session.settle()
        self._session.finish_background_work()
        self.close()

    def close(self) -> None:
        if self._session is not None:
            raised = [
                *(error for _, error in self._session.scheduler.log.errors),
                *(call.error for call in self._session.calls),
            ]
            self.errors.update(map(type, raised))
            self.places.update(call.where for call in self._session.calls if call.error is not None)
            run = self._session.record(self._argument)
            self._runner.suspects.note(run, self._caller, is_possible=not self._has_set_clock)
            self.ran_out_of_memory |= any(map(is_allocation_failure, raised))
        self._session, self._position, self._waiting = None, None, {}
        self._stack.close()

    def _restart(self, argument: Value) -> Session:
        self.close()
        self.count, self._argument, self._has_set_clock = self.count + 1, argument, False
        self._session = session = self._stack.enter_context(self._runner.open(self._caller))
        session.create(argument)
        return session

    def _move_to(self, node: Node) -> None:
        if self._position is node:
            return
        self._restart(node.argument)
        operations = []
        for known in node.path():
            operations += [known.step.operation] if known.step.operation else []
            again = self._take(known, known.step)
            if (again.has_ended, again.outcome) != (known.has_ended, known.outcome):
                raise Inconclusive(nondeterminism(self._caller, operations, known.describe(), again.describe()))

    def _take(self, parent: Node, step: Step) -> Node:
        session, node, worker = self._session, Node(parent.argument, parent, step), step.worker
        assert session is not None
        self._has_set_clock |= step.kind == "clock" or bool(step.readings)
        if step.kind == "clock":
            session.scheduler.clock.now_us = step.time_us
        elif worker is None:
            session.settle()
        else:
            if step.operation is not None:
                session.scheduler.clock.replayed[worker.name(session.noun)] = iter(step.readings)
                (self._waiting[worker],) = session.submit(worker, [(0, step.operation)])
            elif step.kind == "cancel":
                session.workers.cancel(worker)
            node.has_ended = session.run([worker], passes_time=step.kind == "expire")
            node.has_timed_out = session.workers.has_timed_out()
            if node.has_ended:
                node.outcome = self.outcome_of(self._waiting.pop(worker))
            elif step.kind == "expire" and (where := session.scheduler.log.external_block):
                raise Inconclusive(
                    f"a call blocks outside the scheduler's control, {where}; leave it out with --exclude"
                )
            elif step.kind == "expire" and len(self._waiting) == 1 and not self._has_set_clock:
                run = session.record(self._argument, session.workers.describe_stuck())
                self._runner.suspects.note(run, self._caller)
        node.woken = tuple(filter(session.workers.can_run, self._waiting))
        node.has_background_work = session.workers.has_background_work()
        return node


def nondeterminism(caller: Caller, operations: list[ThreadOperation], one: str, other: str) -> str:
    """Explain that the last of the operations ended differently in two sequential runs."""
    *before, last = (describe_call(caller, each) for each in operations)
    return (
        "the object is not deterministic when run alone, so it cannot be compared with itself:\n"
        f"  {'after ' + ', '.join(before) if before else 'on a new object'}, {last} {one} in one run and {other} in another\n"
        "Common causes are random numbers, UUIDs, addresses, and state that outlives the object. Pass "
        f"--ignore-result {operations[-1].action} or --exclude {operations[-1].action}, or check against a --model"
    )
