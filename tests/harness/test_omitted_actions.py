"""A pass names the actions of its model that were not called."""

import pytest
from probing import KV, ask

from upheld import Upheld, cluster, exercise, stress


@pytest.mark.parametrize(
    ("model", "notes"), [("cas-register", ["actions not called: cas; extend actions="]), ("register", [])]
)
def test_exercise_names_the_actions_that_were_left_out(model, notes):
    values = [None]

    def invoke(call):
        return values[-1] if call.action == "read" else values.append(call.argument)

    verdict = exercise(invoke, model, actions=["read", "write"], clients=1, operations=5)
    assert isinstance(verdict, Upheld)
    assert [note for note in verdict.notes if "not called" in note] == notes
    assert str(verdict).count("not called") == len(notes)


@pytest.mark.slow
def test_live_names_the_actions_that_were_left_out(tmp_path):
    with cluster(KV, nodes=1, folder=tmp_path / "run") as servers:
        verdict = servers.exercise(ask, "kv", actions=["get", "put"], faults="calm", seconds=0.2, settle=0, timeout=30)
    assert isinstance(verdict, Upheld)
    assert "actions not called: append, cas, delete; extend `actions` (--actions)" in verdict.notes


def test_stress_names_the_actions_that_were_left_out():
    assert "actions not called: peek" in str(stress("queue:Queue", "queue", runs=2).verdict)
