"""The former names in `upheld.testing` behave like the current ones."""

from __future__ import annotations

import pytest

from upheld import Register, Upheld
from upheld.histories.history import History
from upheld.histories.values import Value
from upheld.specs.model import Call
from upheld.testing import laws
from upheld.testing.execution import Execution, ScheduledOperation
from upheld.testing.strategies import calls


class AlwaysUpheld:
    def check(self, history: History, /) -> Upheld:
        return Upheld()


@pytest.mark.slow
def test_the_former_keywords_of_the_contract_tests_are_accepted() -> None:
    former = {"asked": calls(Register()), "model": Register()}
    laws.check_judge(**former, judge=AlwaysUpheld())  # type: ignore[arg-type,call-arg]
    with pytest.raises(AssertionError, match="refuted"):
        laws.check_engine(**former, engine=AlwaysUpheld())  # type: ignore[arg-type,call-arg]


@pytest.mark.parametrize("method", ["mutations", "lies"])
def test_a_subclass_of_execution_may_override_either_name(method: str) -> None:
    def fixed(_: Execution) -> list[tuple[int, Value]]:
        return [(0, 42)]

    execution = type("Fixed", (Execution,), {method: fixed})(Register(), [ScheduledOperation(Call("read"))], 1)
    assert [operation.result for operation in execution.mutated(0).operations] == [42]
