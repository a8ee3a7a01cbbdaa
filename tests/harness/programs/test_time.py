"""The way in which time passes is found by itself, and virtual time gives the same run again."""

from __future__ import annotations

import shlex

import pytest

from upheld.harness.campaigns.store import Store
from upheld.harness.maelstrom.campaign import run_campaign
from upheld.harness.maelstrom.plans import Setup
from upheld.harness.plan import Program

pytestmark = pytest.mark.linux("runs programs in virtual time")


@pytest.mark.parametrize(
    ("workload", "node"), [("broadcast", "broadcast.js"), ("g-set", "set.rb"), ("unique-ids", "ids.rs")]
)
@pytest.mark.slow
def test_timers_threads_and_luck_are_the_same_in_a_replay_from_another_shell(
    workload, node, maelstrom, program, replayed, monkeypatch
):
    told = maelstrom(workload, program(node), "--nemesis partition,pause")
    assert (told["verdict"], told["time"]) == ("upheld", "preload")
    monkeypatch.setenv("SOMETHING", "else" * 100)
    assert replayed(told) == told["digest"]


def test_each_life_of_each_node_has_luck_of_its_own(maelstrom, script):
    command = script("reply['id'] = os.urandom(8).hex()")
    assert maelstrom("unique-ids", command, "--nemesis kill")["verdict"] == "upheld"


def test_a_day_of_sleep_takes_none_and_shows_on_the_clock(maelstrom, script):
    command = script("began = time.time(); time.sleep(86400); assert 86400 <= time.time() - began < 86401")
    assert maelstrom("echo", command, "--client-timeout 90000")["verdict"] == "upheld"


def test_a_script_may_start_the_node(maelstrom, program):
    told = maelstrom("unique-ids", f"sh -c 'here=$(pwd | cat); {program('ids.c')} slow; exit'")
    assert (told["verdict"], told["time"]) == ("upheld", "preload")


@pytest.mark.slow
@pytest.mark.determinism
def test_of_a_static_program_the_kernel_is_asked(maelstrom, program, replayed):
    told = maelstrom("unique-ids", program("ids.c", "-static"))
    assert (told["verdict"], told["time"], replayed(told)) == ("upheld", "kernel", told["digest"])


def test_without_the_library_the_kernel_is_asked(maelstrom, program, monkeypatch):
    monkeypatch.setattr("upheld.harness.programs.preload_time.library", lambda: None)
    assert maelstrom("unique-ids", program("ids.c"))["time"] == "kernel"


@pytest.mark.slow
def test_a_timer_that_nobody_governs_leads_to_real_time_and_the_verdict_says_so(maelstrom, script):
    told = maelstrom("echo", script("import signal; signal.alarm(100)"), "--time-limit 0.3")
    assert (told["verdict"], told["time"]) == ("upheld", "real")
    assert "cannot be replayed" in told["notes"][0]


def test_a_way_that_was_asked_for_is_not_replaced(upheld, script):
    result = upheld(
        "maelstrom", "-w", "echo", "--bin", script("time.sleep(100)"), "--time", "kernel", "--node-count", 1
    )
    assert result.status == 2
    assert "it has timers" in result.err


@pytest.mark.long
def test_go_with_a_ticker_runs_in_real_time(maelstrom, program):
    told = maelstrom("g-counter", program("counter.go"), "--nemesis partition,pause --recovery 3 -- ticks")
    assert (told["verdict"], told["time"]) == ("upheld", "real")


@pytest.mark.parametrize("way", ["preload", "kernel", "real"])
@pytest.mark.sampled
def test_a_message_may_be_larger_than_a_pipe(way, maelstrom, script):
    command = script("out = out if 'pad' in body else {**message, 'body': {**body, 'pad': 'x' * 300_000}}")
    assert maelstrom("echo", command, f"--time {way} --time-limit 0.2 --availability total")["verdict"] == "upheld"


def test_a_run_that_is_cut_off_is_undecided(maelstrom, script):
    told = maelstrom("echo", script("out = message"), "--events-max 200")
    assert (told["verdict"], "--events-max" in told["reason"]) == ("undecided", True)


POLLING_THREADS = """\
import json, os, sys, threading, time
for line in sys.stdin:
    message, replies = json.loads(line), []
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": body.get("echo")}
    threading.Timer(0.001, replies.append, [reply]).start()
    while not replies:
        %s
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": replies[0]}), flush=True)
"""


# The second call releases the GIL, and so uses a mutex of libc. A free `threading.Lock` uses none.
@pytest.mark.parametrize("poll", ["time.monotonic()", "os.getcwd()"])
@pytest.mark.sampled
@pytest.mark.determinism
def test_polling_thread_gives_way(poll, maelstrom, program, replayed, tmp_path):
    (tmp_path / "polling.py").write_text(POLLING_THREADS % poll)
    options = "--node-count 1 --time-limit 1 --rate 3 --time preload --step-timeout 5"
    result = maelstrom("echo", program(tmp_path / "polling.py"), options)
    assert result["verdict"] == "upheld"
    assert replayed(result) == result["digest"]


@pytest.mark.slow
def test_progress_shows_how_far_a_flood_of_messages_has_come(script, tmp_path):
    program, lines = Program(tuple(shlex.split(script("out = message"))), "preload", events_max=1_500), []
    setup = Setup(workload="echo", program=program, nodes=1)
    run_campaign(setup, ["preload"], Store(tmp_path), starts_max=0, progress=lines.append)
    assert "in virtual time: 1,000 messages in the first" in lines[-1]


def test_option_that_was_pasted_with_a_long_dash_is_pointed_out(maelstrom, script):
    result = maelstrom("echo", script("pass"), "--time-limit 1 \N{EN DASH}-nemesis partition")
    assert any("starts with a long dash" in note for note in result["notes"])
