"""Optional members of models and trace mappings: their accessors, their old names, and which are inherited."""

from __future__ import annotations

from typing import Any

import pytest

from upheld import CasRegister, KeyValue, Refuted, Register, Upheld, check_linearizability, parse
from upheld.checkers.traces import mapping as mappings
from upheld.checkers.traces import trace_verdict, validate
from upheld.histories.errors import MalformedHistory
from upheld.specs import model as models
from upheld.specs.maps.raft_log import RaftNotes
from upheld.specs.model import Call
from upheld.specs.objects import MODELS, Mutex, PriorityQueue, Queue
from upheld.specs.protocols import action, step
from upheld.specs.renamed import MAPPING_OLD_NAMES, MODEL_OLD_NAMES

MEMBERS = [
    pytest.param("validate", models.get_validate, KeyValue, True, id="validate"),
    pytest.param("with_initial", models.get_with_initial, Register, True, id="with_initial"),
    pytest.param("for_history", models.get_for_history, MODELS["set"], True, id="for_history"),
    pytest.param("state_after", models.get_state_after, Register, False, id="state_after"),
    pytest.param("states_before", models.get_states_before, Mutex, False, id="states_before"),
    pytest.param("as_deque", models.deque_shape, Queue, False, id="as_deque"),
]
members = pytest.mark.parametrize(("new", "accessor", "builtin", "is_inherited"), MEMBERS)


def instance(*bases: type, **defined: Any) -> Any:
    return type("Mine", bases, {"__module__": __name__, **defined})()


@members
def test_a_model_may_use_either_name(new, accessor, builtin, is_inherited) -> None:
    assert accessor(instance()) is None
    for name in (new, MODEL_OLD_NAMES[new]):
        assert accessor(instance(**{name: "mine"})) == "mine"


@members
def test_an_override_of_a_builtin_model_applies_under_both_names(new, accessor, builtin, is_inherited) -> None:
    old = MODEL_OLD_NAMES[new]
    for name in (new, old):
        model = instance(builtin, **{name: "mine"})
        assert accessor(model) == getattr(model, new) == getattr(model, old) == "mine"


@members
def test_the_old_name_wins_if_a_class_has_both(new, accessor, builtin, is_inherited) -> None:
    for bases in ((), (builtin,)):
        assert accessor(instance(*bases, **{new: "unrelated", MODEL_OLD_NAMES[new]: "mine"})) == "mine"


@members
def test_search_hints_are_not_inherited(new, accessor, builtin, is_inherited) -> None:
    assert accessor(builtin()) is not None
    assert (accessor(instance(builtin)) is not None) == is_inherited
    for name in (new, MODEL_OLD_NAMES[new]):
        mixin = type(instance(**{name: "mine"}))
        assert accessor(instance(mixin, builtin)) == ("mine" if is_inherited else None)


@pytest.mark.parametrize("name", MODELS)
def test_builtin_models_have_both_names(name: str) -> None:
    model = MODELS[name]()
    for new, old in MODEL_OLD_NAMES.items():
        assert getattr(model, new, None) == getattr(model, old, None)


def test_a_proxy_is_followed() -> None:
    inner = KeyValue()
    assert models.get_validate(instance(__getattr__=lambda _, name: getattr(inner, name))) == inner.validate


def test_an_old_override_that_calls_super_is_used_by_the_checker() -> None:
    class Offset(CasRegister):
        def starting(self, value):
            return super().starting(value + 1)

        def examine(self, call):
            super().examine(call)
            if call.argument == 13:
                raise MalformedHistory("unlucky")

    assert models.get_with_initial(Offset())(1).initial() == 2
    assert isinstance(
        check_linearizability(parse("0 invoke write 1\n0 ok write\n0 invoke read\n0 ok read 1"), Offset()), Upheld
    )
    for operation, message in (("write 13", "unlucky"), ("cas 1", "pair")):
        with pytest.raises(MalformedHistory, match=message):
            check_linearizability(parse(f"0 invoke {operation}"), Offset())


def test_an_old_name_calls_the_most_derived_builtin_method() -> None:
    model: Any = PriorityQueue()
    with pytest.raises(MalformedHistory, match="priority"):
        model.examine(Call("enqueue", argument="x"))


class Ticks:
    def initial(self):
        return 0

    @action()
    def tick(self, state):
        return state + 1 if state < 5 else None


@pytest.mark.parametrize("names", [MAPPING_OLD_NAMES, {name: name for name in MAPPING_OLD_NAMES}], ids=["old", "new"])
def test_a_trace_mapping_may_use_either_name(names) -> None:
    seen = []
    defined = {
        "expected_fields": lambda _, event, state: {"count": state},
        "unlogged_steps": lambda _, event, state: [step("tick")],
        "for_events": lambda self, events: seen.extend(events) or self,
        "independent": True,
    }
    mapping = instance(
        protocol=Ticks(),
        steps=lambda _, event, state: [step("tick")],
        **{names[name]: value for name, value in defined.items()},
    )
    assert mappings.is_independent(mapping)
    assert not mappings.missing_members(mapping)
    for count, expected in ((3, Upheld), (9, Refuted)):
        assert isinstance(trace_verdict(validate(*mappings.open_log(mapping, [{"count": count}]))), expected)
    assert seen == [{"count": 3}, {"count": 9}]


def test_an_old_override_of_a_builtin_mapping_is_used() -> None:
    class Wider(RaftNotes):
        def shown(self, event, state):
            return {**super().shown(event, state), "extra": 1}

    mapping = Wider()
    fields = mappings.get_expected_fields(mapping)({"node": "n1", "kind": "term"}, mapping.protocol.initial())
    assert (fields["term"], fields["extra"]) == (0, 1)
