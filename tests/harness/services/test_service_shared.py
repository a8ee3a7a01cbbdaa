"""The calls with one key get the value that a service's `shared` has made."""

import json
from pathlib import Path

import pytest

from upheld import Service, SimulatedCluster, UsageError
from upheld.harness.plan import read_plan

pytestmark = pytest.mark.linux("runs simulated services")

FILE = Path(__file__).resolve().parent / "programs" / "tokens.py"


async def log_in(client, call):
    return client, call


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"shared": max}, "omitted unless", id="no property"),
        pytest.param({"shared": lambda: 1, "always": bool}, "the arguments of the client", id="other arguments"),
        pytest.param({"shared": log_in, "always": bool}, "async if that is", id="only one is async"),
    ],
)
def test_a_wrong_function_is_rejected(options, message):
    with pytest.raises(UsageError, match=message):
        Service(print, print, **options)


def test_real_servers_are_refused(upheld):
    result = upheld("live", f"{FILE}:COMMAND")
    assert (result.status, "upheld run" in " ".join(result.err.split())) == (2, True)


@pytest.mark.slow
def test_a_campaign_finds_shrinks_and_replays_a_race_for_one_token(upheld):
    result = upheld("run", f"{FILE}:BUGGY", "--executor", "inline", "--runs", "20", "--json")
    [failure] = json.loads(result.out)["claims"][0]["failures"]
    first, second = read_plan(Path(failure["plan"])).operations
    assert first.key == second.key
    replayed = upheld("replay", failure["plan"])
    assert (replayed.status, "used twice" in replayed.out) == (1, True)


@pytest.mark.slow
def test_a_campaign_upholds_the_correction(upheld):
    assert upheld("run", f"{FILE}:CORRECT", "--executor", "inline", "--runs", "12").status == 0


@pytest.mark.slow
@pytest.mark.parametrize(("name", "successes", "verdict"), [("BUGGY", 2, "refuted"), ("CORRECT", 1, "upheld")])
def test_a_script_logs_in_once_and_refreshes_twice(simulated_cluster, name, successes, verdict):
    cluster = simulated_cluster(f"{FILE}:{name}")
    calls = [cluster.start("refresh", "x", number) for number in (1, 2)]
    assert sum(each.result() for each in calls) == successes
    assert cluster.call("refresh", "y", 3)
    cluster.finish()
    assert cluster.check().verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize("name", [pytest.param("SLOW", id="cancelled"), pytest.param("COMMAND", id="killed")])
def test_a_waiting_call_takes_over_from_an_attempt_that_ends(simulated_cluster, name):
    cluster = simulated_cluster(f"{FILE}:{name}")
    maker = cluster.start("refresh", "x", 1, timeout=0.2)
    impatient = cluster.start("refresh", "x", 2, timeout=0.1)
    assert cluster.call("refresh", "x", 3)
    assert maker.outcome == impatient.outcome == "info"
    interrupted = cluster.start("refresh", "y", 4)
    cluster.sleep(0.2)
    cluster.crash("n1")
    assert interrupted.wait().outcome == "fail"
    cluster.restart()
    cluster.sleep(1)
    assert cluster.call("refresh", "y", 5)
    cluster.finish()
    assert cluster.check()


@pytest.mark.slow
def test_a_script_whose_calls_got_no_value_is_no_pass(simulated_cluster):
    cluster = simulated_cluster(f"{FILE}:SLOW")
    cluster.start("refresh", "x", 1, timeout=0.1).wait()
    cluster.finish()
    assert cluster.check().verdict == "undecided"


@pytest.mark.slow
def test_a_value_must_be_json():
    with pytest.raises(UsageError, match="`shared` returned b'token'"):
        SimulatedCluster(f"{FILE}:NO_JSON")
