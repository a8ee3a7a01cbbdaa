"""The models of mutual exclusion locks."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import ClassVar, NamedTuple, Self

from ...histories.event import MISSING, Missing
from ...histories.values import Value, same, to_json
from ..anomaly_scripts import AnomalyScript
from ..model import ActsAs, Call, Shift, acts_as
from .base import BuiltinModel
from .cell import present
from .semaphore import Semaphore


class LockState(NamedTuple):
    """The holder of a lock, its hold count, and the highest fencing token issued."""

    holder: Value = None
    times: int = 0
    fence: int = 0


class Mutex(BuiltinModel):
    """A lock: `acquire` takes it, or returns false if it is held; any client may `release` it.

    Args:
        initial: The initial holder. Default: from the history's header, or none.
    """

    name: ClassVar = "mutex"
    sums: ClassVar = Semaphore.sums
    actions: ClassVar = frozenset({"acquire", "release"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"acquire": True, "release": True}
    is_guessable: ClassVar = True
    synonyms: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "acquire": ("lock", "try-lock", "try-acquire", "trylock", "lock-interruptibly", "acquire-uninterruptibly"),
        "release": ("unlock",),
    }
    workload: ClassVar[str] = "lock"
    prerequisites: ClassVar[Mapping[str, str]] = {"release": "acquire"}
    call_mix: ClassVar = Semaphore.call_mix
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = Semaphore.anomalies

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial = initial

    @property
    def acts_as(self) -> ActsAs | None:
        return None if self.initial().times else ActsAs("permits", {"acquire": "take", "release": "give"}, size=1)

    @property
    def shifts(self) -> Callable[[Call, Value | Missing], Iterator[Shift]] | None:
        return Semaphore().shifts if acts_as(self) else None

    def with_initial(self, value: Value) -> Self:
        return type(self)(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> LockState:
        holder = present(self._initial)
        return LockState() if holder is None else LockState(holder, 1)

    def step(self, state: LockState, call: Call) -> Iterator[tuple[LockState, Value]]:
        if call.action == "acquire" and self._may_acquire(state, call):
            yield LockState(self.who(call), state.times + 1, state.fence), True
        elif call.action == "release" and self._may_release(state, call):
            yield LockState(state.holder if state.times > 1 else None, state.times - 1, state.fence), True
        else:
            yield state, False

    def who(self, call: Call) -> Value:  # noqa: ARG002  # subclasses distinguish clients
        """Return the holder of the lock if this call acquires it."""
        return None

    def _may_acquire(self, state: LockState, call: Call) -> bool:  # noqa: ARG002
        return not state.times

    def _may_release(self, state: LockState, call: Call) -> bool:  # noqa: ARG002
        return state.times > 0

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002
        return result is False

    def states_before(self, call: Call, result: Value) -> Iterator[LockState]:
        if call.action == "acquire" and result is True:
            yield LockState()

    def may_begin(self, operations: Sequence[tuple[Call, Value | Missing]]) -> Iterator[LockState]:
        """Yield the state in which the first client to release the lock holds it."""
        first = next((call for call, _ in operations if call.action == "release"), None)
        if first is not None:
            yield LockState(self.who(first), 1)

    def explain(self, state: LockState, call: Call) -> str:  # noqa: ARG002  # there is one lock to a key
        if not state.times:
            return "the lock is free"
        return "the lock is held" + ("" if state.holder is None else f" by {to_json(state.holder)}")


class OwnedMutex(Mutex):
    """A mutex that only its holder may release; the holder is the argument of `acquire`, or else the calling process."""

    name: ClassVar = "owned-mutex"
    by_process: ClassVar = True

    def who(self, call: Call) -> Value:
        return call.process if call.argument is None else call.argument

    def _may_release(self, state: LockState, call: Call) -> bool:
        return state.times > 0 and same(state.holder, self.who(call))


class ReentrantMutex(OwnedMutex):
    """An owned mutex that its holder may acquire repeatedly, and must release equally often."""

    name: ClassVar = "reentrant-mutex"

    def states_before(self, call: Call, result: Value) -> Iterator[LockState]:  # noqa: ARG002
        """Yield nothing: the hold count before an acquire is unbounded."""
        yield from ()

    def _may_acquire(self, state: LockState, call: Call) -> bool:
        return not state.times or self._may_release(state, call)


class FencedMutex(ReentrantMutex):
    """A reentrant mutex whose `acquire` returns a fencing token, which increases with each new holder."""

    name: ClassVar = "fenced-mutex"
    token_actions: ClassVar = frozenset({"acquire"})

    def step(self, state: LockState, call: Call) -> Iterator[tuple[LockState, Value]]:
        """Yield the next state with the lowest valid token. `accepts` also allows higher tokens."""
        for after, expected in super().step(state, call):
            if call.action == "release" or expected is False:
                yield after, expected
            else:
                fence = state.fence + (not state.times)
                yield after._replace(fence=fence), fence

    def accepts(self, state: LockState, call: Call, result: Value | Missing) -> Iterator[LockState]:
        """Yield the next state if `result` is possible. The result true stands for an unknown token."""
        for after, expected in self.step(state, call):
            if isinstance(result, Missing) or same(expected, result) or (result is True and expected is not False):
                yield after
            elif type(expected) is int and type(result) is int and not state.times and result > expected:
                yield after._replace(fence=result)
