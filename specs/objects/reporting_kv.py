"""The model of a key-value store whose deletes return whether the key existed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.event import MISSING, Missing
from ...histories.values import Value, same
from ..model import Call, Touch
from .kv import KeyValue


class ReportingKeyValue(KeyValue):
    """A key-value store whose `delete` returns whether the key existed, like Redis's DEL.

    Args:
        initial: The value of an absent key. Default: from the history's header, or null.
        results: The results of a delete of an absent key and of a present one.
        is_exact: If false, the second result only reports success, and the first promises nothing.
    """

    acknowledgements: ClassVar[Mapping[str, Value]] = {"append": None, "cas": True, "put": None}
    tells_all: ClassVar = False

    def __init__(
        self, initial: Value | Missing = MISSING, *, results: tuple[Value, Value] = (0, 1), is_exact: bool = True
    ) -> None:
        super().__init__(initial)
        self._results, self._is_exact = results, is_exact

    def with_initial(self, value: Value) -> KeyValue:
        if not isinstance(self._initial, Missing):
            return self
        return ReportingKeyValue(value, results=self._results, is_exact=self._is_exact)

    starting = with_initial  # the former public name

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        absent, present = self._results
        if call.action != "delete":
            yield from super().step(state, call)
        elif not self._is_exact:
            yield from ((None, present), (None, absent), (state, absent))
        else:
            if self._read(state) is not None:
                yield None, present
            if state is None:
                yield None, absent

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        if call.action != "delete" or not same(result, self._results[0]):
            yield from super().touches(call, result)
        elif self._is_exact:
            yield Touch(found=self.absent_reads)
