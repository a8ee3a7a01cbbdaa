"""The timeline of a run: its phases, the faults in force, and when nodes were down."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st
from trace_tables import MS, trace

from upheld.checkers.runs.timeline import FOREVER, Partition, Period, Timeline
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.histories.values import Value

CLUSTER = ("n1", "n2", "n3")
BRIDGE = ("n1>n2", "n2>n1")


def event(at_ms: int, process: str, action: str, value: Value = None) -> Event:
    return Event(process=process, kind=Kind.INFO, action=action, value=value, time=at_ms * MS)


def nemesis(at_ms: int, action: str, value: Value = None) -> Event:
    return event(at_ms, "nemesis", action, value)


def of(*events: Event, notes: str = "") -> Timeline:
    return Timeline(Evidence(History.of_events(events), trace(notes, nodes=CLUSTER)))


def test_phases_begin_when_the_history_says_so() -> None:
    timeline = of(event(10, "phases", "storm"), event(30, "phases", "heal"), notes="@50 n1 term 2")
    assert (timeline.heal_ns, timeline.begin_ns("final")) == (30 * MS, None)
    assert (timeline.changed_ns, timeline.ended_ns) == (50 * MS, 50 * MS)


# --- partitions


def test_links_are_hit_while_a_partition_lists_them_or_has_them_between_its_sides() -> None:
    events = (
        nemesis(10, "partition", BRIDGE),
        nemesis(20, "partition", (("n1", "c0"),)),
        nemesis(30, "undo-partition", (("n1", "c0"),)),
        nemesis(40, "partition", ("n3>n1", "c0>n1")),
        event(60, "phases", "heal"),
        nemesis(60, "undo-partition", BRIDGE),
    )
    both = frozenset({("n1", "n2"), ("n2", "n1")})
    assert list(of(*events).partitions(CLUSTER)) == [
        Partition(10 * MS, 20 * MS, both),
        Partition(20 * MS, 30 * MS, both | {("n1", "n3"), ("n3", "n1")}),
        Partition(30 * MS, 40 * MS, both),
        Partition(40 * MS, 60 * MS, both | {("n3", "n1")}),
    ]


def test_a_partition_that_nothing_ends_lasts_as_long_as_the_record() -> None:
    timeline = of(nemesis(10, "partition", ("n1>n2",)), event(30, "phases", "quiet"))
    assert list(timeline.partitions(CLUSTER)) == [Partition(10 * MS, 30 * MS + 1, frozenset({("n1", "n2")}))]


def test_a_majority_is_connected_when_no_link_between_two_of_it_is_hit_in_either_direction() -> None:
    assert Partition(0, 1, frozenset({("n1", "n2")})).connected_majority(CLUSTER) == ("n1", "n3")
    ring = frozenset({("n1", "n2"), ("n2", "n3"), ("n3", "n1")})
    assert Partition(0, 1, ring).connected_majority(CLUSTER) == ()


def test_only_partitions_that_name_a_client_keep_it_from_anybody() -> None:
    timeline = of(nemesis(10, "partition", (("n1",), ("n2",))), nemesis(20, "partition", ("c0>n1",)))
    assert [cut.begin_ns for cut in timeline.partitions(("c0", "n1"), naming="c0")] == [20 * MS]
    assert not list(timeline.partitions(("c1", "n1"), naming="c1"))


# --- nodes


def test_a_node_is_halted_until_its_last_pause_and_its_first_restart() -> None:
    faults = ((10, "{}"), (20, "{}"), (30, "undo-{}"), (40, "undo-{}"))

    def halted(kind: str) -> list[int]:
        times = of(*(nemesis(at_ms, action.format(kind), ("n1",)) for at_ms, action in faults)).halted["n1"]
        return [at for at in range(50) if any(time.overlaps(at * MS, at * MS) for time in times)]

    assert halted("pause") == list(range(10, 41))
    assert halted("crash") == list(range(10, 31))


def test_the_heal_ends_all_faults_but_a_farewell() -> None:
    timeline = of(nemesis(10, "crash", ("n1",)), nemesis(20, "forsake", ("n2",)), event(30, "phases", "heal"))
    assert timeline.halted == {"n1": [Period(10 * MS, 30 * MS)], "n2": [Period(20 * MS, FOREVER)]}
    assert timeline.permanently_crashed == {"n2"}


def test_who_crashed_before_the_heal_and_never_started_is_dead() -> None:
    notes = "@10 n1 crash fault; n2 crash fault; @20 n2 restart; @40 n3 crash fault"
    timeline = of(event(30, "phases", "heal"), notes=notes)
    assert [node for node in CLUSTER if timeline.is_dead(node)] == ["n1"]


@given(st.lists(st.tuples(st.integers(0, 2), st.sampled_from(CLUSTER)), max_size=12))
def test_nodes_are_down_between_a_crash_and_the_next_start(steps: list[tuple[int, str]]) -> None:
    lines, up, down_at, at_ms = [], set(CLUSTER), dict[str, list[int]](), 0
    for step, node in steps:
        at_ms += step
        lines.append(f"@{at_ms} {node} {'crash fault' if node in up else 'restart'}")
        up ^= {node}
        for other in set(CLUSTER) - up:
            down_at.setdefault(other, []).append(at_ms)
    timeline = of(notes="; ".join(lines))
    for node in CLUSTER:
        assert all(any(time.overlaps(at * MS, at * MS) for time in timeline.down[node]) for at in down_at.get(node, ()))
        assert sum(time.end_ns == FOREVER for time in timeline.down[node]) == (node not in up)
