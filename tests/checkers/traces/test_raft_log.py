"""What a crash or a pause keeps out of a trace of Raft is made up for, and nothing else is."""

from __future__ import annotations

import json
from typing import Any

import pytest

from upheld.checkers.traces import trace_verdict, validate, verify_witness
from upheld.checkers.traces.logs import notes
from upheld.checkers.traces.mapping import open_log
from upheld.checkers.traces.mutations import run_mutations
from upheld.checkers.verdict import verdict_name
from upheld.claims.consensus.raft import SYSTEM
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.trace import Note, Trace
from upheld.specs.maps.raft_log import MAP

PUT = ("put", "x", 1)
ASKED = [("n1", "term", 1), ("n1", "voted", 1, "n1"), ("n2", "term", 1)]
VOTED, LEADS = ("n2", "voted", 1, "n1"), ("n1", "leads", 1)
PROPOSED = [*ASKED, VOTED, LEADS, ("n1", "appended", 1, 1, None)]
COMMITTED = [*PROPOSED, ("n2", "appended", 1, 1, None), ("n1", "committed", 1, 1)]


def back(node: str, *disk: Any) -> list[tuple[Any, ...]]:
    return [(node, "crash"), (node, "restart"), (node, "restored", *disk) if disk else (node, "configured", 0, ())]


def members(*names: str) -> list[tuple[Any, ...]]:
    return [*COMMITTED, ("n1", "appended", 2, 1, None), ("n1", "configured", 2, names)]


def inheriting(*disk: Any) -> list[tuple[Any, ...]]:
    return [*COMMITTED, ("n1", "crash"), ("n4", "start"), ("n4", "restored", *disk)]


RIGHT = {
    "a vote is noted late": [*ASKED, LEADS, VOTED],
    "a voter crashes for good": [*ASKED, ("n2", "crash"), LEADS],
    "only the disk tells of a vote": [*ASKED, LEADS, *back("n2", 1, "n1", 0, 0)],
    "only the disk tells of a copy": [*PROPOSED, *back("n2", 1, "n1", 1, 0), ("n1", "committed", 1, 1)],
    "only the disk tells of a proposal": [*COMMITTED, *back("n1", 1, "n1", 2, 0)],
    "only the disk tells of a snapshot": [*COMMITTED, ("n3", "term", 1), *back("n3", 1, None, 1, 1)],
    "a member leaves": members("n1", "n2"),
    "a newcomer has an old disk": inheriting(1, "n1", 1, 1),
    "that disk has a proposal that nobody noted": inheriting(1, "n1", 2, 0),
    "that disk has a term that nobody noted": inheriting(2, "n1", 1, 0),
}
WRONG = {
    "nobody votes": [*ASKED, LEADS],
    "the disk has no such vote": [*ASKED, LEADS, *back("n2", 1, None, 0, 0)],
    "a disk loses an entry": [*COMMITTED, *back("n2", 1, "n1", 0, 0)],
    "a disk loses everything": [*COMMITTED, *back("n2")],
    "a disk has what nobody proposed": [*COMMITTED, *back("n2", 1, "n1", 2, 0)],
    "a follower has another command": [*PROPOSED, ("n2", "appended", 1, 1, PUT)],
    "another command is applied": [*COMMITTED, ("n1", "applied", 1, 1, PUT, "c0", 1)],
    "two members leave at once": members("n1"),
    "an old disk has what nobody proposed": inheriting(1, "n1", 3, 0),
}


@pytest.mark.parametrize("case", RIGHT | WRONG)
def test_a_trace_as_its_file_has_it_gets_the_verdict_of_its_table(case: str) -> None:
    noted = [Note(0, node, kind, tuple(facts)) for node, kind, *facts in (RIGHT | WRONG)[case]]
    events = json.loads(json.dumps(list(notes(Trace(noted, nodes=("n1", "n2", "n3"))))))
    assert verdict_name(trace_verdict(validate(*open_log(MAP, events)))) == ("upheld" if case in RIGHT else "refuted")


@pytest.mark.slow
def test_the_steps_of_a_run_can_be_taken_again_and_most_changes_of_it_are_noticed() -> None:
    trace = run_plan(generate_plan(SYSTEM, workload="key-value", seed=0), SYSTEM).evidence.trace
    mapping, read = open_log(MAP, notes(trace))
    events = list(read)
    assert verify_witness(mapping, events, trace_verdict(validate(mapping, events)).witness)
    found = run_mutations(mapping, events, count=100)
    assert found.noticed >= 70
