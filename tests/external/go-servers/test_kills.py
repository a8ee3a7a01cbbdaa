"""Crashes between changes to files, kills before a power loss, and the times of files, in Go and in Python."""

from functools import partial

import pytest
from step_scripts import SECOND, assert_observed, results

from upheld import Fault
from upheld.harness.plan import Disk, Occurrence
from upheld.histories.trace import INTERRUPTED

pytestmark = pytest.mark.linux("runs simulated services")

SYNCED = "open f a O_RDWR|O_CREAT; write f old; fsync f"
CHANGES = "save a old; save b new; unlink a; rename b a; save a newer; truncate a 1; mkdir d; rmdir d; save z end"


@pytest.fixture(params=["GO", "PYTHON"])
def run(scripted, request):
    return partial(scripted.run, service=request.param)


def crash(cause, at_s, down_s=0):
    return Fault(fault="crash", cause=cause, at_ns=at_s * SECOND, undo_after_ns=down_s * SECOND)


def kill_on(event, k=1):
    return Fault(fault="crash", cause="kill", on=Occurrence("n1", event, k), undo_after_ns=0)


@pytest.mark.parametrize(
    ("event", "k", "change", "left"),
    [
        ("file_change:create", 2, "created b", "list . -> a b; size b -> 0"),
        ("file_change:write", 2, "wrote to b", "load a -> old; load b -> new"),
        ("file_change:remove", 1, "removed a", "list . -> b"),
        ("file_change:rename", 1, "renamed b to a", "list . -> a; load a -> new"),
        ("file_change:truncate", 1, "truncated a", "size a -> 0"),
        ("file_change:truncate", 2, "truncated a", "list . -> a; load a -> n"),
        ("file_change", 10, "created d", "list . -> a d"),
    ],
)
def test_a_crash_falls_right_after_a_change(run, event, k, change, left):
    result = run(CHANGES, left, faults=(kill_on(event, k),), trace="full")
    assert_observed(left, results(result)[1])
    assert [note.facts for note in result.evidence.trace.of_kind(INTERRUPTED)] == [(change,)]
    assert result.evidence.history.operations[0].completed_ns < 11 * SECOND  # the client saw the close


def test_waiting_for_a_change_does_not_alter_the_run(run):
    script = f"{SYNCED}; {CHANGES}"
    assert run(script, "list .", faults=(kill_on("file_change", 99),)).digest == run(script, "list .").digest


def test_no_crash_falls_within_a_synchronous_write(run):
    script = "open f a O_WRONLY|O_CREAT|O_SYNC; write f x; save b y"
    result = run(script, "load a", faults=(kill_on("file_change:write"), crash("power-loss", 15)))
    assert results(result)[1] == ("x",)


@pytest.mark.parametrize(
    ("recovery", "left"),
    [
        pytest.param("load b -> oldnew", "list . -> a; load a -> old", id="only read"),
        pytest.param("open f b O_RDWR; fsync f", "list . -> b; load b -> oldnew", id="synced"),
    ],
)
def test_a_power_loss_takes_what_a_killed_process_had_not_synced(run, recovery, left):
    result = run(
        f"{SYNCED}; write f new; rename a b", recovery, left, faults=(crash("kill", 15), crash("power-loss", 25))
    )
    assert_observed(recovery, results(result)[1])
    assert_observed(left, results(result)[2])


def test_a_sync_outlasts_a_kill_and_the_power_can_fail_before_the_restart(run):
    script = "open f a O_RDWR|O_CREAT; write f old; start fsync f; write f new"
    faults = crash("kill", 11, down_s=8), crash("power-loss", 15)
    assert results(run(script, "load a", faults=faults, disks={"n1": Disk(sync_ns=2 * SECOND)}))[1] == ("old",)


@pytest.mark.parametrize(
    ("cause", "seconds"),
    [("kill", {"a": 4, "b": 0, "d": 2, "d/c": 1}), ("power-loss", {"a": 3, "b": 0, "d": 2, "e": 0})],
)
def test_a_file_has_the_time_of_its_last_change(run, cause, seconds):
    script = f"""
        save b x; modified b; save b y; save e x; mkdir d; sleep 1000
        save c x; sleep 1000
        rename c d/c; sleep 1000
        {SYNCED}; sleep 1000
        write f new; unlink e
    """
    before, after = results(run(script, ";".join(f"modified {name}" for name in seconds), faults=(crash(cause, 17),)))
    assert [int(time) - int(before[1]) for time in after] == list(seconds.values())
