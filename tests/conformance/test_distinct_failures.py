"""Distinct, known and saved failures of `upheld conform`, and claims about unfinished code."""

import json
import re
import subprocess
import sys
import time
from pathlib import Path

import pytest

from upheld.claims.conformance import loading
from upheld.harness.campaigns import explainer, schedule
from upheld.harness.campaigns.distinct import DistinctFailures
from upheld.harness.campaigns.run_group import MeasuringResult, RunGroup
from upheld.harness.campaigns.run_ids import RunId
from upheld.harness.campaigns.store import Store
from upheld.harness.campaigns.tactics import FailedMeasurement
from upheld.harness.campaigns.violations import Violation
from upheld.harness.plan import module_of
from upheld.harness.styles import calibration
from upheld.usercode.time_limits import TimeUp

RAFT = str(Path(__file__).with_name("planted_raft.py"))
STORE = """
from upheld.conformance import Implementation, Put, Result


class Store:
    def __init__(self, context):
        self.context, self.values = context, dict(context.stored)

    def on_start(self, out):
        pass

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        if isinstance(message, Put):
            {on_put}
            self.values[message.key] = message.value
            out.store(message.key, message.value)
            {sync}
        out.send(sender, Result(message.msg_id, self.values.get(message.key)))


STORE = Implementation(Store, sizes=(1,), settings={settings})
"""
RARELY_RAISES = "assert message.value != 17 or message.msg_id % 2"
RAISES, LOSES = "no_exceptions:AssertionError:kv.py:17", "linearizable:not-linearizable"


@pytest.fixture
def conform(upheld, monkeypatch):
    """Return a function that writes the store, tests it, and returns the JSON result."""

    def run(*options, on_put="pass", sync="out.sync()", settings="{}"):
        Path("kv.py").write_text(STORE.format(on_put=on_put, sync=sync, settings=settings))
        for name, module in list(sys.modules.items()):
            if getattr(module, "__file__", None) == str(Path("kv.py").resolve()):
                del sys.modules[name]
        loading._python_module.cache_clear()
        claims = () if "--claim" in options else ("--claim", "linearizable", "--claim", "no_exceptions")
        done = upheld(
            "conform", "linearizable-store", "kv.py", "--faults", "crash", "--runs", 8, *claims, *options, "--json"
        )
        return json.loads(done.out or pytest.fail(done.err))

    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 30)
    yield run
    sys.modules.pop("kv", None)


def ids(result):
    return [each["id"] for each in result["failures"]]


@pytest.mark.slow
def test_each_failure_has_a_saved_run_and_the_first_is_the_latest(conform, upheld):
    result = conform("-k", "--runs", 30, on_put=RARELY_RAISES, sync="pass")
    assert sorted(ids(result)) == [LOSES, RAISES]
    assert result["claims"][0]["plan"] == result["failures"][0]["plan"]
    assert Store(Path("runs")).find("latest").samefile(Path(result["failures"][0]["plan"]).parent)
    assert len({each["seed"] for each in result["failures"]}) == 2
    for each in result["failures"]:
        replayed = json.loads(upheld("replay", each["plan"], "--json").out)
        assert [(row["id"], row["verdict"]) for row in replayed["claims"]] == [(each["claim"], "refuted")]


@pytest.mark.slow
def test_a_failure_of_the_first_seed_needs_no_calibration(conform, monkeypatch):
    monkeypatch.setattr(calibration, "_run", lambda *_, **__: pytest.fail("it calibrates"))
    result = conform("-x", "--known", "later:*", on_put="assert False")
    assert result["known_absent"] == []
    assert (ids(result), [each["runs"] for each in result["groups"]]) == ([RAISES], [1])
    assert [row["verdict"] for row in result["claims"]] == ["refuted", "undecided"]


@pytest.mark.slow
def test_a_violation_in_a_calibration_run_is_reported(conform):
    results = (conform("--seed", seed, "--runs", 1, "--accept", "all", sync="pass") for seed in range(1, 30))
    assert any([each["found_in"] for each in result["failures"]] == ["a calibration run"] for result in results)


@pytest.mark.slow
def test_a_time_limit_before_a_failing_calibration_is_repeated_is_no_pass(conform, monkeypatch):
    def stop(_campaign):
        raise TimeUp

    def fail_measuring(group, *_):
        return MeasuringResult({}, [FailedMeasurement(RunId.of_plan("calibration", group.plans.draw(0)))])

    monkeypatch.setattr(RunGroup, "measure", fail_measuring)
    monkeypatch.setattr(schedule, "PlanBatch", stop)
    result = conform("--runs", 2, "--accept", "all")
    assert (result["verdict"], "during the calibration" in result["claims"][0]["reason"]) == ("undecided", True)


@pytest.mark.slow
def test_an_unchanged_saved_failure_is_reported_without_seeds_or_shrinking(conform):
    (first,) = conform("-x", sync="pass")["failures"]
    result = conform("-x", sync="pass")
    assert result["failures"] == [first | {"found_in": "a saved run", "runs": 0}]
    assert (result["groups"][0]["runs"], result["claims"][0]["evidence"]["replays"]) == (0, 0)


@pytest.mark.slow
def test_a_saved_failure_whose_shrinking_was_interrupted_is_shrunk(conform, monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    with monkeypatch.context() as patched:
        patched.setattr(explainer, "shrink_slice", interrupt)
        (first,) = conform("-x", sync="pass")["failures"]
    (again,) = conform("-x", sync="pass")["failures"]
    assert (again["found_in"], again["plan"]) == ("a saved run", first["plan"])
    assert again["plan_operations"] < first["plan_operations"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "edit"),
    [
        pytest.param(("--seed", 0), {}, id="seed"),
        pytest.param(("--faults", "pause"), {}, id="faults"),
        pytest.param(("--nodes", 2), {}, id="nodes"),
        pytest.param(("--claim", "durable"), {}, id="claims"),
        pytest.param((), {"settings": "{'size': 2}"}, id="settings"),
        pytest.param((), {"sync": "out.sync()"}, id="fixed"),
    ],
)
def test_a_saved_failure_that_does_not_apply_changes_nothing(conform, options, edit):
    def outcome(*store):
        result = conform("-x", *options, *store, **{"sync": "pass", **edit})
        return result["verdict"], result["groups"], [each["found_in"] for each in result["failures"]]

    assert ids(conform("-x", sync="pass")) == [LOSES]
    assert outcome() == outcome("--store", "empty")


@pytest.mark.slow
def test_runs_with_a_known_failure_count_for_no_claim(conform):
    result = conform("--known", "no_exceptions:*", "--known", "fixed:*", "--runs", 20, on_put=RARELY_RAISES)
    (known,), (group,) = result["failures"], result["groups"]
    assert (result["verdict"], known["id"], known["is_known"]) == ("upheld", RAISES, True)
    assert result["known_absent"] == ["fixed:*"]
    assert {row["runs"] + row["runs_vacuous"] for row in result["claims"]} == {group["runs"] - known["runs"]}
    assert [row["failure_rate_below"] for row in result["claims"] if row["runs_known"]] == [None]


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--seed", 0)])
@pytest.mark.determinism
def test_a_temporary_bug_does_not_replace_the_saved_plan_of_another(conform, options):
    rare = "assert not self.context.stored"
    (first,) = conform("-x", on_put=rare)["failures"]
    assert ids(conform("-x", *options, on_put="self.typo")) == ["no_exceptions:AttributeError:kv.py:17"]
    (again,) = conform("-x", on_put=rare)["failures"]
    assert (again["found_in"], again["digest"]) == ("a saved run", first["digest"])


@pytest.mark.slow
def test_a_named_claim_that_is_only_a_consequence_has_a_run_that_refutes_it(conform, upheld):
    result = conform("--claim", "no_exceptions", "--claim", "available_after_heal", on_put="assert False")
    assert ids(result) == [RAISES]
    for row in result["claims"]:
        (replayed,) = json.loads(upheld("replay", row["plan"], "--json").out)["claims"]
        assert (replayed["id"], replayed["verdict"]) == (row["id"], "refuted")


@pytest.mark.parametrize(
    ("failure", "pattern", "expected"),
    [
        ("no_exceptions:NameError:ring.py:2", "no_exceptions:NameError:ring.py:2", True),
        ("no_exceptions:NameError:ring.py:3", "no_exceptions:NameError:ring.py:2", False),
        ("no_exceptions:panic:ring.go:2", "no_exceptions:panic:*", True),
        ("no_exceptions:exit:ring", "no_exceptions:panic:*", False),
    ],
)
def test_a_failure_is_known_by_its_id_or_by_a_pattern(failure, pattern, expected):
    violation = Violation("partitioning.no_exceptions", "exception", failure=failure)
    assert DistinctFailures([pattern]).is_known(violation) == expected


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_another_file_of_the_same_name_keeps_its_own_failure(upheld):
    options = ("-x", "--faults", "crash", "--claim", "no_exceptions", "--json")
    plans = []
    for folder in ("one", "two", "two"):
        file = Path(folder, "kv.py")
        file.parent.mkdir(exist_ok=True)
        file.write_text(STORE.format(on_put="assert False", sync="pass", settings="{}"))
        done = upheld("conform", "linearizable-store", file, "--seed", 0, *options)
        plans.append(Path(json.loads(done.out)["failures"][0]["plan"]))
    assert plans[0] != plans[1] == plans[2]
    assert [Path(module_of(plan)).parent.name for plan in plans] == ["one", "two", "two"]


@pytest.mark.slow
@pytest.mark.posix("it kills a process with SIGKILL")
@pytest.mark.parametrize(("announcements", "delay_s"), [(1, 0), (1, 1.5), (2, 0), (2, 0.7)])
def test_every_announced_failure_replays_after_a_kill(upheld, announcements, delay_s):
    Path("kv.py").write_text(STORE.format(on_put=RARELY_RAISES, sync="pass", settings="{}"))
    command = "-m upheld conform linearizable-store kv.py --faults crash -k --runs 10000 -j 1"
    command += " --claim linearizable --claim no_exceptions"
    output = ""
    with subprocess.Popen([sys.executable, *command.split()], stderr=subprocess.PIPE, text=True) as process:
        try:
            for line in process.stderr:
                output += line
                if output.count("saved in ") == announcements:
                    break
            time.sleep(delay_s)
        finally:
            process.kill()
        output += process.stderr.read()
    announced = re.findall(r"(\S+) was refuted in .*; the run is saved in (.+)", output)
    assert len(announced) >= announcements
    for claim, folder in announced:
        replayed = json.loads(upheld("replay", folder, "--exact", "--json").out)
        assert [(row["id"], row["verdict"]) for row in replayed["claims"]] == [(claim, "refuted")]
        assert replayed["digest"] == replayed["expected"]


def test_a_claim_is_not_the_id_of_a_failure(upheld):
    done = upheld("conform", "raft", "--reference", "--known", "raft.durable")
    assert (done.status, "'durable:*'" in done.err) == (2, True)


def test_a_known_failure_in_every_run_is_no_pass(conform):
    assert conform("--known", "*", "--runs", 2, "--accept", "all", on_put="assert False")["verdict"] == "undecided"


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_known_failures_in_pytest(request, tmp_path):
    from upheld.testing.conforming import Conform

    (file := tmp_path / "known_kv.py").write_text(STORE.format(on_put=RARELY_RAISES, sync="out.sync()", settings="{}"))
    conform = Conform(request.module, tmp_path / "runs", 0, 20)
    options = {"claims": "no_exceptions", "faults": "crash"}
    with pytest.raises(pytest.fail.Exception, match="failure 1: no_exceptions:AssertionError"):
        conform("linearizable-store", file, exitfirst=True, **options)
    with pytest.warns(UserWarning, match="the known failure fixed:bug did not occur"):
        conform("linearizable-store", file, known=["no_exceptions:AssertionError:*", "fixed:bug"], **options)


@pytest.mark.slow
@pytest.mark.determinism
def test_the_failures_do_not_depend_on_the_number_of_workers(tmp_path):
    (tmp_path / "kv.py").write_text(STORE.format(on_put=RARELY_RAISES, sync="pass", settings="{}"))

    def run(jobs):
        command = f"-m upheld conform linearizable-store kv.py --nodes 2 --runs 5 --seed 0 --json -j {jobs}"
        done = subprocess.run([sys.executable, *command.split()], cwd=tmp_path, capture_output=True, check=False)
        assert done.returncode == 1
        return json.loads(done.stdout) | {"timing": None}

    assert run(1) == run(3)


@pytest.fixture
def raft(upheld, monkeypatch):
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 10)
    monkeypatch.setattr("upheld.harness.shrinking.shrink.REDUCTION_REPLAYS_MAX", 0)
    return lambda name, *options: upheld("conform", "raft", f"{RAFT}:{name}", "--nodes", 3, *options)


@pytest.mark.slow
def test_four_bugs_are_told_apart_and_do_not_hide_a_fifth(raft):
    four = json.loads(raft("FourBugs", "--runs", 40, "--json").out)
    saved = {each["claim"] for each in four["failures"] if Path(each["plan"]).is_file()}
    assert saved >= {"raft.remembers_votes", "raft.linearizable", "raft.no_exceptions", "raft.leader_completeness"}
    five = raft("FiveBugs", "-x", "--known", ",".join(ids(four)), "--json")
    assert (five.status, json.loads(five.out)["failures"][0]["claim"]) == (1, "raft.elected_by_majority")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "claim", "expected"),
    [
        ("NeverVotes", "available_with_majority", "available_with_majority:unavailable:ask_vote+vote"),
        ("NeverCampaigns", "available_with_majority", "available_with_majority:unavailable:silent"),
        ("STUCK_WITH_MEMBERSHIP", "membership", "serves-after-heal:unavailable:silent"),
    ],
)
def test_a_liveness_failure_is_named_after_its_check_and_the_messages_that_repeat(raft, name, claim, expected):
    assert ids(json.loads(raft(name, "-x", "--faults", "calm", "--claim", claim, "--json").out)) == [expected]


@pytest.mark.slow
@pytest.mark.parametrize(("claim", "status"), [("election_safety", 0), ("linearizable", 3), ("no_exceptions", 3)])
def test_only_the_claims_about_elections_pass_without_replication(raft, claim, status):
    done = raft("OnlyElects", "--faults", "crash", "--runs", 6, "--claim", claim)
    assert (done.status, "has succeeded in 5 runs" in done.err) == (status, True)
