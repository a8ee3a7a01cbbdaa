"""The interface between a workload and the clients that perform its calls."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple, TypeVar

from ...histories.event import MISSING, Kind, Missing
from ...histories.values import Value
from ..model import Call, Model, acknowledgements, get_accepts, is_by_process, is_pure

T = TypeVar("T")

FILLER_ENTRIES: Final = 64
"""The number of entries that make a map or set about as large as a long run does, so that a hidden capacity shows."""

FILLED_SIZE_MAX: Final = 1024
"""The largest capacity that a workload fills in order to test what happens at the limit."""

CONDITIONAL_ACTIONS: Final = frozenset({"acquire", "cas"})
"""The actions for which a result of None may mean either outcome. It is left to the interpretation step."""


def is_result_required(model: Model[Any], action: str, result: object) -> bool:
    """Return whether the model needs a client's result. A mere acknowledgement is optional, and may be any object.

    A model with `accepts` may check more than the acknowledgement, such as the version that a put returns.
    """
    if action not in acknowledgements(model):
        return True
    if result is None:
        return action in CONDITIONAL_ACTIONS
    return acknowledgements(model)[action] is not None or getattr(model, "reports_changes", bool(get_accepts(model)))


class Attempt(NamedTuple):
    """A call and how it ended. `result` is MISSING unless the outcome is ok and has a result."""

    call: Call
    outcome: Kind
    result: Value | Missing = MISSING

    @property
    def is_ok(self) -> bool:
        return self.outcome is Kind.OK

    def is_pure(self, model: Model[Any]) -> bool:
        """Return whether the call, with this result, leaves the model's state unchanged."""
        return is_pure(model, self.call, None if isinstance(self.result, Missing) else self.result)


class Client:
    """One client of the system. A subclass performs the calls.

    Args:
        number: The client's number, from 0.
        clients: The number of clients.
        below: Returns a random integer from 0 up to, but not including, its argument.

    Attributes:
        round_key: The key on which all clients make the current step, or None if each draws its own.
    """

    round_key: str | None = None

    def __init__(self, number: int, clients: int, below: Callable[[int], int]) -> None:
        self.number, self.clients, self.below = number, clients, below
        self.attempts: list[Attempt] = []
        self._numbers_drawn = 0
        self._earlier_calls: int | None = None

    def perform(self, call: Call) -> Attempt:
        """Try the call once, and append the attempt to `attempts`."""
        raise NotImplementedError

    def insist(self, call: Call) -> Attempt:
        """Try the call until it succeeds or the client gives up, and return the last attempt."""
        return self.perform(call)

    def unique(self) -> int:
        """Return a positive integer that no client has drawn before."""
        self._numbers_drawn += 1
        return (self._numbers_drawn - 1) * self.clients + self.number + 1

    def count_progress(self) -> int:
        """Return the number of calls since the first use of this method. In a step, that excludes the opening."""
        if self._earlier_calls is None:
            self._earlier_calls = len(self.attempts)
        return len(self.attempts) - self._earlier_calls

    def choice(self, options: Sequence[T]) -> T:
        return options[self.below(len(options))]


class Turn(NamedTuple):
    """Calls that one client makes while the others wait.

    Attributes:
        client: The client's number, modulo the number of clients.
        act: Makes the calls.
        may_block: Whether a correct system may block until a later turn.
    """

    client: int
    act: Callable[[Client], object]
    may_block: bool = False


class Workload:
    """The calls of one run, in four phases.

    1. `opening`: the clients take turns. Nothing overlaps, so a systematic fault shows under any scheduling.
    2. `step`, repeatedly, and then `finish`: all clients run at once.
    3. `closing`: one client makes a last write. If it is lost, no concurrent write can explain that.
    4. `read_back`: another client makes the final reads.

    A subclass needs `step`, `write_actions` and `reads_of`.

    Attributes:
        model: The model.
        actions: The actions that the system supports.
        known_actions: The actions that a standard workload can call.
        is_plannable: Whether the calls can be drawn in advance, because none needs the result of another.
        has_short_steps: Whether short programs consist of its steps, if it is plannable. If not, see `short_argument`.
        write_actions: The actions whose effects the final reads must cover.
        initial_read: A call that returns the initial value, if the workload needs one and the model has none.
        size: The capacity that the opening tests, or 0 if there is none.
        clients_min: The number of clients that it takes to show a violation.
        may_repeat: Whether a key may get the same value twice. A world sets it if its checker needs no unique values.
        has_few_steps: Whether the steps of a run add few entries, so the opening must fill a map or set. A world sets it.
        long_hold_s: The time for which some locks are held, or 0. `set_long_holds` sets it.
        by_process: Whether the system must see the process number of the history, which changes after an `info`.
    """

    known_actions: ClassVar[frozenset[str]] = frozenset()
    is_plannable: ClassVar[bool] = False
    has_short_steps: ClassVar[bool] = True
    write_actions: frozenset[str] = frozenset()
    initial_read: Call | None = None
    size = 0
    clients_min = 1
    may_repeat = False
    has_few_steps = False
    long_hold_s = 0.0

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        self.model, self.actions = model, actions
        self.by_process = is_by_process(model)

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002  # for subclasses
        """Yield the turns before the concurrent phase."""
        yield from ()

    def step(self, client: Client) -> None:
        """Make one or a few calls. Several threads run this at once, each with its own client."""
        raise NotImplementedError

    def finish(self, client: Client) -> None:
        """Give back whatever the client holds."""

    def closing(self, client: Client) -> None:
        """Make a last write."""

    def reads_of(self, write: Call) -> Sequence[Call]:
        """Return the reads that together show the effect of `write`, or none if `actions` has no such read."""
        raise NotImplementedError

    def read_back(self, client: Client, attempts: Sequence[Attempt]) -> int:
        """Make the final reads for these attempts, and return the number of acknowledged writes that they miss."""
        writes = [(each, self.reads_of(each.call)) for each in attempts if self.may_have_written(each)]
        distinct = dict.fromkeys(read for _, reads in writes for read in reads)
        succeeded = {read for read in distinct if client.insist(read).is_ok}
        return sum(write.is_ok and not (reads and succeeded.issuperset(reads)) for write, reads in writes)

    def without_redundant_reads(self, reads: list[Call]) -> list[Call]:
        """Return those of the final reads that a plan needs in order to cover the same writes."""
        return reads

    def may_have_written(self, attempt: Attempt) -> bool:
        """Return whether the attempt is a write that was not rejected."""
        if attempt.call.action not in self.write_actions or attempt.outcome is Kind.FAIL:
            return False
        return not attempt.is_pure(self.model)

    def is_filler(self, call: Call) -> bool:  # noqa: ARG002  # for subclasses
        """Return whether this call of the opening is on a key that only makes the object larger."""
        return False

    def suits_short_program(self, call: Call) -> bool:  # noqa: ARG002  # for subclasses
        """Return whether a short program makes this call of the opening."""
        return True

    def short_argument(self, action: str, number: int) -> Value:  # noqa: ARG002  # for subclasses
        """Return the argument of the call with this number in a short program, or None for the default."""
        return None

    def short_reads(self, action: str, key: Value, calls: int) -> list[Call]:
        """Return the final reads after this many calls: a pure action once, and a removal until nothing can be left."""
        if action in acknowledgements(self.model):
            return []
        read = Call(action, key)
        return [read] if is_pure(self.model, read, 1) else [read] * calls

    def supported(self, *actions: str) -> list[str]:
        """Return those of `actions` that the system supports."""
        return [action for action in actions if action in self.actions]

    def draw_action(self, client: Client, weights: Mapping[str, int]) -> str:
        """Return a supported action, with a probability proportional to its weight (default: 1)."""
        return client.choice([action for action in sorted(self.actions) for _ in range(weights.get(action, 1))])

    def perform_supported(self, client: Client, *calls: Call) -> None:
        """Perform those of the calls that the system supports."""
        for call in calls:
            if call.action in self.actions:
                client.perform(call)
