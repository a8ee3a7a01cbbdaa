"""Locks, each of which one client holds at a time."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import ClassVar, NamedTuple, Self

from ...histories.event import MISSING, Missing
from ...histories.values import Value, same, to_json
from ..model import ActsAs, Call, Shift, acts_as
from .cell import present
from .semaphore import Semaphore


class LockState(NamedTuple):
    """Who holds a lock, how many times over, and the highest fence that was given out with it."""

    holder: Value = None
    times: int = 0
    fence: int = 0


class Mutex:
    """`acquire` takes the lock, or answers false while it is held; `release` gives it back, whoever took it.

    Args:
        initial: who holds it at first; MISSING and null mean nobody, unless the header of a history says otherwise.
    """

    name: ClassVar = "mutex"
    sums: ClassVar = Semaphore.sums
    actions: ClassVar = frozenset({"acquire", "release"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"acquire": True, "release": True}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial = initial

    @property
    def acts_as(self) -> ActsAs | None:
        """There is one permit, where nobody has it at first."""
        return None if self.initial().times else ActsAs("permits", {"acquire": "take", "release": "give"}, size=1)

    @property
    def shifts(self) -> Callable[[Call, Value | Missing], Iterator[Shift]] | None:
        """Those of a semaphore, where it acts as one."""
        return Semaphore().shifts if acts_as(self) else None

    def starting(self, value: Value) -> Self:
        """The same lock, held by `value` at first unless it was told who holds it."""
        return type(self)(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> LockState:
        """Who holds it before anything happened."""
        holder = present(self._initial)
        return LockState() if holder is None else LockState(holder, 1)

    def step(self, state: LockState, call: Call) -> Iterator[tuple[LockState, Value]]:
        """The lock afterwards, and whether it was taken or given back."""
        if call.action == "acquire" and self._may_take(state, call):
            yield LockState(self.who(call), state.times + 1, state.fence), True
        elif call.action == "release" and self._may_give_back(state, call):
            yield LockState(state.holder if state.times > 1 else None, state.times - 1, state.fence), True
        else:
            yield state, False

    def who(self, call: Call) -> Value:  # noqa: ARG002  # other locks tell clients apart
        """Who holds the lock if this call takes it."""
        return None

    def _may_take(self, state: LockState, call: Call) -> bool:  # noqa: ARG002
        return not state.times

    def _may_give_back(self, state: LockState, call: Call) -> bool:  # noqa: ARG002
        return state.times > 0

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002  # it holds for both actions
        """Whoever is refused changes nothing."""
        return result is False

    def meets(self, call: Call, result: Value) -> Iterator[LockState]:
        """Whoever takes it has found it free."""
        if call.action == "acquire" and result is True:
            yield LockState()

    def may_begin(self, told: Sequence[tuple[Call, Value | Missing]]) -> Iterator[LockState]:
        """It is held by whoever gives it back first."""
        first = next((call for call, _ in told if call.action == "release"), None)
        if first is not None:
            yield LockState(self.who(first), 1)

    def explain(self, state: LockState, call: Call) -> str:  # noqa: ARG002  # there is one lock to a key
        """Who holds it, in words."""
        if not state.times:
            return "nobody holds the lock"
        return "the lock is held" + ("" if state.holder is None else f" by {to_json(state.holder)}")


class OwnedMutex(Mutex):
    """A mutex that only its holder gives back: who an `acquire` names, or else the process that it came from."""

    name: ClassVar = "owned-mutex"
    by_process: ClassVar = True

    def who(self, call: Call) -> Value:
        """Whom the call names, or else its process."""
        return call.process if call.argument is None else call.argument

    def _may_give_back(self, state: LockState, call: Call) -> bool:
        return state.times > 0 and same(state.holder, self.who(call))


class ReentrantMutex(OwnedMutex):
    """An owned mutex that its holder may take again, and gives back as many times."""

    name: ClassVar = "reentrant-mutex"

    def meets(self, call: Call, result: Value) -> Iterator[LockState]:  # noqa: ARG002  # it holds for all
        """Whoever takes it may have held it any number of times."""
        yield from ()

    def _may_take(self, state: LockState, call: Call) -> bool:
        return not state.times or self._may_give_back(state, call)


class FencedMutex(ReentrantMutex):
    """A reentrant mutex whose `acquire` answers with a fence: a number that is higher for each new holder."""

    name: ClassVar = "fenced-mutex"

    def step(self, state: LockState, call: Call) -> Iterator[tuple[LockState, Value]]:
        """The lock afterwards, with the lowest fence that may be given out; others may be, too."""
        for after, answer in super().step(state, call):
            if call.action == "release" or answer is False:
                yield after, answer
            else:
                fence = state.fence + (not state.times)
                yield after._replace(fence=fence), fence

    def accepts(self, state: LockState, call: Call, result: Value | Missing) -> Iterator[LockState]:
        """The lock afterwards, if it may have answered so; true says that there was a fence, and not which."""
        for after, answer in self.step(state, call):
            if isinstance(result, Missing) or same(answer, result) or (result is True and answer is not False):
                yield after
            elif type(answer) is int and type(result) is int and not state.times and result > answer:
                yield after._replace(fence=result)
