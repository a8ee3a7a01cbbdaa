"""Verdicts, explanations and timelines agree on which faults have ended."""

import pytest

from upheld import parse
from upheld.checkers.convergence.faults import Faults
from upheld.checkers.fault_listing import format_faults
from upheld.reports.faults import faults_in


def history_of(events):
    lines = [f"nemesis info {event}" for event in events.split("; ")]
    return parse("\n".join([*lines, "0 invoke write 1", "0 ok write"]))


@pytest.mark.parametrize(
    ("events", "active"),
    [
        ("isolate; reconnect", None),
        ("freeze; unfreeze", None),
        ("kill-pd; start-pd", None),
        ("stopNode; startNode", None),
        ("stop-node; undo-stop-node", None),
        ("start-disk; heal-disk", None),
        ("bump-clock; reset-clock", None),
        ("split; suspend; recover", None),
        ("split; suspend; reconnect", 1),
        ("stop-node", 0),
        ('pause ["n1"]; pause ["n2"]; resume ["n1"]', 1),
        ('kill ["n1"]; kill ["n1","n2"]; start ["n1","n2"]', None),
        ('kill ["n1"]; start ["all"]', None),
        ('partition [["n1"],["n2"]]; partition [["n1"],["n3"]]; undo-partition [["n1"],["n3"]]', 0),
        ("crash; slow-node; undo-slow-node", 0),
        ("crash; delivery-after-restart; undo-delivery-after-restart", 0),
    ],
)
def test_all_agree_on_the_active_fault(events, active):
    history = history_of(events)
    expected = [] if active is None else [active]
    unhealed = Faults(history).unhealed
    assert (unhealed and unhealed.index) == active
    assert [fault.begin for fault in faults_in(history.nemesis()) if fault.end is None] == expected
    listed = format_faults(history.operations, history)[1:]
    assert [int(line.split("event ")[1].split()[0]) for line in listed] == expected


@pytest.mark.parametrize(
    ("events", "active"),
    [
        ("stop; start; kill; start", None),
        ("kill; restart; start; stop; start", 4),
        ("start; stop; kill; start; stop", 2),
        ("kill; restore-db", 0),
        ("kill; start-restore; stop-restore", 0),
    ],
)
def test_which_events_restart_a_node(events, active):
    unhealed = Faults(history_of(events)).unhealed
    assert (unhealed and unhealed.index) == active


def test_replicas_are_separated_until_the_last_overlapping_fault_ends():
    faults = Faults(history_of("kill; split; pause; resume; freeze; reconnect; unfreeze; isolate"))
    causes = [faults.separating_at(position) for position in range(9)]
    assert [each and each.index for each in causes] == [None, 1, 1, 1, 1, 4, None, 7, 7]


def list_around_write(before, during):
    first, second = ([f"nemesis info {event}" for event in events] for events in (before, during))
    history = parse("\n".join([*first, "0 invoke write 1", *second, "0 ok write"]))
    return [line.split("event")[0].strip() for line in format_faults(history.operations, history)[1:]]


@pytest.mark.parametrize("crash", ["crash", "crash-loop", "kill", "power-loss"])
def test_other_faults_do_not_displace_a_crash(crash):
    pauses = ["pause", "resume"] * 3
    assert list_around_write([], [*pauses, crash, *pauses]) == [*pauses[:3], crash, "and 6 more", *pauses[3:]]
    assert list_around_write([crash, "loss", "delay", "pause", "split"], []) == [crash, "delay", "pause", "split"]


def test_the_crashes_of_a_long_recording_are_abbreviated():
    assert list_around_write([], ["kill", "restart"] * 100)[-4] == "and 174 more"
