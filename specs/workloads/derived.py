"""The workload of a model that names none: calls from its `call_mix`, or with arguments that its `step` accepts.

Which actions write and which read is found by running sample calls on the model alone.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import product
from random import Random
from threading import Lock
from typing import Any, Final

from ...histories.errors import UsageError
from ...histories.event import Missing
from ...histories.values import Value, identity, same
from ..model import Call, Model, acknowledgements, get_validate, model_name, shard_of
from ..objects.base import CallMix
from ..objects.registry import MODELS
from .base import Attempt, Client, Turn, Workload
from .cells import SHARED_KEYS, draw_key

KEYED_ACTIONS: Final = frozenset({"get", "put", "delete"})
"""The actions that mark a model as keyed."""

SAMPLES: Final = 200
"""The number of calls that are run on the model alone, and the most draws for finding a call with a given action."""

_BITS_RANGE: Final = 1 << 20
_SHAPES: Final = ("number", "text", "pair")


class DerivedWorkload(Workload):
    """Random calls. The final reads use `call_mix.read`, or else every action whose result depends on the state."""

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._mix: CallMix | None = getattr(model, "call_mix", None)
        self._first_key = SHARED_KEYS[0] if KEYED_ACTIONS & model.actions else None
        self._lock = Lock()
        self._states: dict[Any, Any] = {}  # estimates, from which a call mix takes the values that it expects
        self._last_number = 0
        self._shapes = {action: self._shape_of(action) for action in sorted(actions)}
        for action, shape in self._shapes.items():
            if shape is None and self._mix is None:
                raise UsageError(
                    f"cannot generate an argument for {action} of {model_name(model)}; give the model a `call_mix`"
                )
        self._classify()

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        """Call each action in turn, with the writes before the reads. Before that, make a few plain updates."""
        if self._mix is not None:
            yield from (Turn(number, self._change_and_read) for number in range(3))
        actions = sorted(self.actions, key=lambda action: (action not in self.write_actions, action))
        for number, action in enumerate(actions * 3):
            yield Turn(number, partial(self._perform, key=self._first_key, actions=[action]))

    def step(self, client: Client) -> None:
        self._perform(client, None if self._first_key is None else draw_key(client), sorted(self.actions))

    def closing(self, client: Client) -> None:
        self.perform_supported(client, *self._changes(client))

    def reads_of(self, write: Call) -> Sequence[Call]:
        if self._mix is not None and self._mix.read in self.actions:
            return [Call(self._mix.read, write.key, self._mix.read_argument)]
        return [Call(action, write.key, write.argument if self._shapes[action] else None) for action in self._reads]

    def read_back(self, client: Client, attempts: Sequence[Attempt]) -> int:
        """Make the reads, and then repeat each action that both changes and reveals the state, as a removal does."""
        uncovered = super().read_back(client, attempts)
        if not self._removals or (self._mix is not None and self._mix.read in self.actions):
            return uncovered
        writes = [each for each in attempts if self.may_have_written(each)]
        missed = 0
        for key in dict.fromkeys(each.call.key for each in writes):
            own = [each for each in writes if each.call.key == key]
            additions = sum(each.call.action not in self._removals for each in own)
            if not all(self._drain(client, action, key, additions) for action in self._removals):
                missed += sum(each.is_ok for each in own)
        return missed

    def _drain(self, client: Client, action: str, key: Value, additions: int) -> bool:
        """Repeat the action until it returns what it does initially, and return whether all calls succeeded."""
        for _ in range(additions + 1):
            call = Call(action, key, _argument(self._shapes[action], client.unique(), 0))
            attempt = client.insist(call)
            if isinstance(attempt.result, Missing):
                return attempt.is_ok
            start = self.model.initial()
            if any(after == start and same(result, attempt.result) for after, result in self._outcomes(start, call)):
                break
        return True

    def _perform(self, client: Client, key: Value, actions: Sequence[str]) -> None:
        if (call := self._draw(client, key, actions, self._state_of(key))) is not None:
            self._perform_and_read(client, call)

    def _changes(self, client: Client) -> list[Call]:
        """Return the call mix's plain update, if there is one that the system supports."""
        if self._mix is None:
            return []
        change = self._mix.change(0, self._first_key, client.unique(), self._state_of(self._first_key))
        return [change] if change.action in self.actions else []

    def _change_and_read(self, client: Client) -> None:
        for change in self._changes(client):
            self._perform_and_read(client, change)

    def _perform_and_read(self, client: Client, call: Call) -> None:
        attempt = client.perform(call)
        if attempt.is_ok:
            with self._lock:
                shard = identity(shard_of(self.model, call))
                outcomes = self._outcomes(self._states.get(shard, self.model.initial()), call)
                if outcomes:
                    matching = (after for after, result in outcomes if result == attempt.result)
                    self._states[shard] = next(matching, outcomes[0][0])
        if self.may_have_written(attempt):
            self.perform_supported(client, *self.reads_of(call)[:1])

    def _draw(self, client: Client, key: Value, actions: Sequence[str], state: Any) -> Call | None:
        """Return a call with one of the actions, or None if there is none that the model accepts."""
        number, action = client.unique(), client.choice(actions)
        if self._mix is not None:
            wanted = actions if client.below(4) else [action]  # sometimes insist, for actions that are rare in the mix
            for _ in range(SAMPLES):
                call = self._mix.random_call(client.below(_BITS_RANGE), key, number, state)
                if call.action in wanted:
                    return call if self._mix.restrict is None else self._mix.restrict(call, self.actions)
        if self._shapes[action] is None:
            return None
        previous = self._last_number
        if self._shapes[action] and previous and self._is_lookup(action, previous):
            return Call(action, key, _argument(self._shapes[action], previous, 0))
        if self._shapes[action]:
            self._last_number = number
        return Call(action, key, _argument(self._shapes[action], number, previous))

    def _is_lookup(self, action: str, number: int) -> bool:
        """Return whether the action stores nothing in an empty object. Its argument should then be a stored value."""
        start, call = self.model.initial(), Call(action, self._first_key, _argument(self._shapes[action], number, 0))
        return all(after == start for after, _ in self._outcomes(start, call))

    def _state_of(self, key: Value) -> Any:
        if self._mix is None:
            return None
        call = self._mix.change(0, key, 0, self.model.initial())
        return self._states.get(identity(shard_of(self.model, call)), self.model.initial())

    # --- running the model alone

    def _outcomes(self, state: Any, call: Call) -> list[tuple[Any, Value]]:
        """Return the model's next states and results, or none if it rejects the call."""
        try:
            if (validate := get_validate(self.model)) is not None:
                validate(call)
            return list(self.model.step(state, call))
        except Exception:  # noqa: BLE001  # a model may raise anything for an argument that it does not expect
            return []

    def _shape_of(self, action: str) -> str | None:
        """Return the kind of argument that the action takes: "" for none, or None if no simple one is accepted."""

        def outcomes(shape: str, number: int) -> list[list[tuple[Any, Value]]]:
            return [self._outcomes(state, Call(action, key, _argument(shape, number, 1))) for state in states]

        key, states = self._first_key, [self.model.initial()]
        for other in sorted(self.model.actions):
            for shape in _SHAPES:
                states += [after for after, _ in self._outcomes(states[0], Call(other, key, _argument(shape, 1, 0)))]
        for shape in _SHAPES:
            if any(first := outcomes(shape, 1)) and first != outcomes(shape, 2):
                return shape
        return "" if any(outcomes("", 1)) else None

    def _classify(self) -> None:
        """Find the actions that change the state, and those whose result depends on it."""
        rng = Random(0)  # noqa: S311  # for sampling
        sampler, state = Client(0, 1, lambda limit: int(rng.random() * limit)), self.model.initial()
        changing, revealing = set[str](), set[str]()
        for _ in range(SAMPLES):
            call = self._draw(sampler, self._first_key, sorted(self.actions), state)
            if call is None or not (outcomes := self._outcomes(state, call)):
                continue
            after, result = outcomes[0]
            if after != state:
                changing.add(call.action)
            if not any(same(result, other) for _, other in self._outcomes(self.model.initial(), call)):
                revealing.add(call.action)
            state = after
        revealing -= {action for action in self.actions if self._shapes[action] is None}
        self._last_number = 0
        self.write_actions = frozenset(changing | (self.actions & acknowledgements(self.model).keys()))
        self._reads = sorted(revealing - self.write_actions)
        self._removals = sorted(revealing & changing - acknowledgements(self.model).keys())


class DerivedArguments(DerivedWorkload):
    """The arguments of short programs for actions that no standard workload knows."""

    def __init__(self, model: Model[Any], actions: frozenset[str], without_argument: frozenset[str]) -> None:
        self._without_argument = without_argument
        super().__init__(model, actions)
        is_built_in = MODELS.get(model_name(model)) is type(model)  # their arguments are values or unique IDs
        self.may_repeat = not is_built_in and self._accepts_repeats()

    def short_argument(self, action: str, number: int) -> Value:
        """Give a lookup the argument of the call before it. Acknowledged updates and `cas` get the default."""
        if action == "cas" or action in acknowledgements(self.model):
            return None
        shape = self._shapes[action]
        if shape and number > 1 and self._is_lookup(action, number - 1):
            return _argument(shape, number - 1, 0)
        return _argument(shape, number, number - 1)

    def short_reads(self, action: str, key: Value, calls: int) -> list[Call]:
        if self.short_argument(action, 1) is None:
            return super().short_reads(action, key, calls)
        if action in self.write_actions:
            return []
        return [Call(action, key, self.short_argument(action, number)) for number in range(2, calls + 2)]

    def _shape_of(self, action: str) -> str:
        """Pass no argument if none was accepted. The action may only have blocked in the states that were tried."""
        if action in self._without_argument:
            return ""
        return super()._shape_of(action) or ""

    def _accepts_repeats(self) -> bool:
        """Return whether the model accepts the argument of the first call in any second call that accepts a new one."""

        def outcomes(state: Any, action: str, number: int) -> list[tuple[Any, Value]]:
            return self._outcomes(state, Call(action, self._first_key, _argument(self._shapes[action], number, 0)))

        for first, second in product(self._shapes, repeat=2):
            for state, _ in outcomes(self.model.initial(), first, 1):
                if outcomes(state, second, 2) and not outcomes(state, second, 1):
                    return False
        return True


def _argument(shape: str | None, number: int, previous: int) -> Value:
    arguments: dict[str | None, Value] = {"number": number, "text": f"{number};", "pair": (previous or None, number)}
    return arguments.get(shape)
