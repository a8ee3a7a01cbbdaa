"""Subclasses of `Invariant` that use the earlier member names keep working."""

from __future__ import annotations

from typing import Any

from upheld import Refuted, Undecided, parse
from upheld.checkers.invariants import Echo, Invariant
from upheld.checkers.invariants.invariant import Look

WRONG_ECHO = parse("0 invoke echo 1\n0 ok echo 2")


class NoOperations(Invariant):
    name, rule, judges = "no-operations", "There must be no operation.", "operation"

    def look(self, history: Any) -> Any:
        if not history.operations:
            return Look()
        return Look(anomaly=self.breach("operation", "Found one:", history.operations[0]), judged=1)


def test_a_subclass_with_the_old_names_is_checked() -> None:
    assert isinstance(NoOperations().check(WRONG_ECHO), Refuted)
    vacuous = NoOperations().check(parse(""))
    assert isinstance(vacuous, Undecided)
    assert vacuous.reason.endswith("has no operation")


def test_overrides_of_the_old_names_are_called() -> None:
    calls = []

    class Overriding(Echo):
        def look(self, history: Any) -> Any:
            calls.append("look")
            return super().look(history)

        def breach(self, kind: str, *args: Any, **kwargs: Any) -> Any:
            return super().breach(f"my-{kind}", *args, **kwargs)

    verdict = Overriding().check(WRONG_ECHO)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.kind == "my-wrong-echo"
    assert calls


def test_the_old_names_are_aliases_on_built_in_checkers() -> None:
    assert Echo().judges == Echo().requires
    assert Echo().look(WRONG_ECHO) == Echo().scan(WRONG_ECHO)
