"""Maelstrom's transaction workloads are decided at the requested isolation levels."""

import json
from itertools import islice
from pathlib import Path

import pytest

from upheld.harness.maelstrom.operations import KeyLimits, KeyPool, transactions
from upheld.harness.randomness import SeededRng, stream

BUSY = "--node-count 1 --concurrency 4 --rate 30"
UNREPEATABLE = {"lost-update", "non-repeatable-read", "fractured-read", "G-single"}
long = pytest.mark.long


@pytest.mark.parametrize("workload", ["txn-list-append", pytest.param("txn-rw-register", marks=long)])
@pytest.mark.parametrize(
    ("level", "asked", "seconds", "anomalies"),
    [
        pytest.param("serializable", "strict-serializable", 20, None, marks=long),
        pytest.param("snapshot", "read-committed,snapshot-isolation", 3, None),
        pytest.param("snapshot", "read-committed,serializable", 20, {"write-skew", "G2-item"}, marks=long),
        pytest.param("read-committed", "read-committed", 20, None, marks=long),
        pytest.param("read-committed", "snapshot-isolation", 3, UNREPEATABLE),
    ],
)
@pytest.mark.slow
def test_store_is_upheld_at_its_level_and_refuted_above(workload, level, asked, seconds, anomalies, maelstrom, program):
    options = f"{BUSY} --time-limit {seconds} --consistency-models {asked}"
    result = maelstrom(workload, f"{program('txn.py')} {level}", options)
    assert result["verdict"] == ("refuted" if anomalies else "upheld")
    assert not anomalies or result["anomaly"]["kind"] in anomalies
    assert result["evidence"]["frontier"]["upheld"]


@long
def test_shrunk_failure_reports_the_original_levels_and_replays_at_its_level(maelstrom, program, upheld):
    node, options = f"{program('txn.py')} read-committed", f"{BUSY} --consistency-models snapshot-isolation"
    original = maelstrom("txn-list-append", node, options)
    shrunk = maelstrom("txn-list-append", node, f"{options} --shrink-starts 100")
    assert shrunk["plan_operations"] <= 3
    assert shrunk["evidence"]["frontier"] == original["evidence"]["frontier"]
    assert not any("in this run" in note for note in shrunk["notes"])
    again = json.loads(upheld("replay", shrunk["plan"], "--json").out)
    assert (again["consistency"], again["anomaly"], again["repeats"]) == ("isolation.snapshot", shrunk["anomaly"], True)


@pytest.mark.slow
def test_plan_without_settings_is_checked_for_strict_serializability(maelstrom, program, upheld):
    path = Path(maelstrom("txn-rw-register", f"{program('txn.py')} serializable", "--time-limit 1")["plan"])
    plan = json.loads(path.read_text())
    assert plan.pop("settings")["consistency"] == "isolation.serializable.strict"
    path.write_text(json.dumps(plan))
    again = json.loads(upheld("replay", path, "--json", "--trust").out)
    assert (again["verdict"], again["checker"]) == ("refuted", "isolation")


MAP_STORE = """store = globals().get("store", {{}})
        for step in reply["txn"]:
            if step[0] == "r":
                step[2] = store.get(step[1], {default})
            elif {stores}:
                store[step[1]] = step[2]"""


@pytest.mark.parametrize(
    ("default", "stores", "anomaly"),
    [("0", True, None), ("0", False, "internal-read"), ("-1", True, "thin-air-read")],
)
@pytest.mark.sampled
def test_unwritten_register_may_be_read_as_zero(default, stores, anomaly, maelstrom, script):
    node = script(MAP_STORE.format(default=default, stores=stores))
    result = maelstrom("txn-rw-register", node, "--time-limit 2 --rate 50 --node-count 1")
    assert result["verdict"] == ("refuted" if anomaly else "upheld")
    assert not anomaly or result["anomaly"]["kind"] == anomaly
    assert ("0 is the initial value" in str(result["notes"])) == (default == "0")
    assert "--initial" not in str(result["notes"])


def test_unwritten_list_must_not_be_read_as_zero(maelstrom, script):
    node = script('reply["txn"] = [[kind, key, value or 0] for kind, key, value in body["txn"]]')
    assert maelstrom("txn-list-append", node, "--time-limit 1")["anomaly"]["kind"] == "malformed-reply"


@pytest.mark.parametrize(("count", "writes_max"), [(1, 1), (3, 16), (10, 2)])
def test_no_value_is_written_to_a_key_twice(count, writes_max):
    pool = KeyPool(KeyLimits(count=count, writes_max=writes_max), SeededRng(stream(0, "operations")))
    writes = [step for each in islice(transactions("w", pool), 1000) for step in each.argument if step[0] == "w"]
    assert len({*writes}) == len(writes)
