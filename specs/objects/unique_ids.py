"""The model of a unique ID generator."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, TypeAlias

from ...histories.event import Missing
from ...histories.values import Value, to_json
from ..anomaly_scripts import AnomalyScript, ScriptContext
from ..model import ActsAs, Call, Model
from .base import BuiltinModel, CallMix, without_argument

Issued: TypeAlias = frozenset[str]
"""The IDs issued so far, as JSON text."""


def _same_id(context: ScriptContext) -> None:
    context.call(1, "generate", result=context.call(0, "generate"))


class UniqueIds(BuiltinModel):
    """An ID generator: `generate` returns any value that it has not returned before."""

    name: ClassVar = "unique-ids"
    actions: ClassVar = frozenset({"generate"})
    acts_as: ClassVar = ActsAs("unique-ids", {"generate": "take"})
    synonyms: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "generate": ("next-id", "new-id", "generate-id", "get-id", "uuid", "new-uuid", "nextval")
    }
    observing_actions: ClassVar = actions
    call_mix: ClassVar = CallMix(random_call=without_argument("generate"), change=without_argument("generate"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"duplicate": _same_id}

    @classmethod
    def for_generation(cls, initial: Value | Missing) -> Model[Any]:
        return _CountedIds(initial)

    def initial(self) -> Issued:
        return frozenset()

    def step(self, state: Issued, call: Call) -> Iterator[tuple[Issued, Value]]:  # noqa: ARG002  # there is one call
        """Yield the next integer. `accepts` also allows any other new ID."""
        yield state | {str(len(state))}, len(state)

    def accepts(self, state: Issued, call: Call, result: Value | Missing) -> Iterator[Issued]:  # noqa: ARG002
        if isinstance(result, Missing):
            yield state
        elif (new_id := to_json(result)) not in state:
            yield state | {new_id}


class _CountedIds(UniqueIds):
    """A generator that only counts its IDs, so that generation takes linear time."""

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:  # noqa: ARG002  # there is one call
        yield range(len(state) + 1), len(state)
