"""The witness of a *sometimes* claim is shown as one, and a failure never is, whichever release saved the run."""

import json
import os
from pathlib import Path

import pytest

from upheld import Anomaly, Refuted, Upheld, parse
from upheld.claims.registry import open_registry
from upheld.cli.resolving import PYTEST_LATEST, resolve_run
from upheld.harness import old_verdicts
from upheld.harness.campaigns.store import Store, classify_run
from upheld.harness.witnesses import claim_verdict, describe_verdicts

ROOT = Path(__file__).resolve().parents[2]
STORE = Store(Path("runs"))
REFUTED = Refuted(Anomaly(kind="five", explanation=("it counts to five",)))
SKEW = "txn.si.write_skew"
DECLARED = 'raise SystemExit\nClaim(id="c", kind="sometimes")\n'

pytestmark = pytest.mark.usefixtures("upheld")  # for its temporary working directory


def save(name, verdicts, system="txn-si", module=""):
    """Save a run. Verdicts in a mapping are saved as earlier releases did, without `is_sometimes`."""
    plan = json.loads(next((ROOT / "tests/stored/kept/saved/lamp").glob("reference+dark*/plan.json")).read_text())
    files = {"plan.json": json.dumps(plan | {"system": system, "module": module}).encode()}
    history = parse("0 invoke read\n0 ok read 5")
    return STORE.write(system, name, files, world="simulator", history=history, verdicts=verdicts)


@pytest.mark.parametrize(
    ("checker", "claim"), [("refuted", "upheld"), ("upheld", "undecided"), ("undecided", "undecided")]
)
def test_only_a_sometimes_claim_differs_from_its_checker(checker, claim):
    assert claim_verdict(checker, is_sometimes=True) == claim
    assert claim_verdict(checker, is_sometimes=False) == checker


@pytest.mark.parametrize(
    ("verdicts", "system", "listed", "shown"),
    [
        pytest.param(describe_verdicts({"c": REFUTED}, ["c"]), "mine", "witness: c", "1 upheld", id="witness"),
        pytest.param({SKEW: REFUTED}, "txn-si", "witness: txn", "1 upheld", id="old witness"),
        pytest.param({"c": REFUTED}, "txn-si", "refuted: c", "1 refuted", id="old failure"),
        pytest.param({SKEW: REFUTED}, "mine", "refuted: txn", "1 refuted", id="same id in another system"),
        pytest.param(describe_verdicts({SKEW: REFUTED}, []), "txn-si", "refuted: txn", "1 refuted", id="saved kind"),
        pytest.param({SKEW: Upheld()}, "txn-si", "1 undecided", "1 undecided", id="state not reached"),
        pytest.param({SKEW: REFUTED, "c": REFUTED}, "txn-si", "c (five); witness", "1 upheld, 1 refuted", id="both"),
    ],
)
def test_runs_and_show_give_the_verdict_of_the_claim(upheld, verdicts, system, listed, shown):
    save("run", verdicts, system)
    assert listed in upheld("runs").out
    text = upheld("show", "latest").out
    assert f"history.jsonl: {shown}\n" in text
    assert ("is a witness" in text) == ("witness" in listed)
    assert ("refuted" in text) == ("refuted" in shown)


def test_json_keeps_the_verdict_of_the_checker(upheld):
    save("run", {SKEW: REFUTED})
    (listed,) = json.loads(upheld("runs", "--json").out)["runs"]
    assert (listed["verdicts"], listed["sometimes"]) == ({SKEW: "refuted"}, [SKEW])
    (shown,) = json.loads(upheld("show", "latest", "--json").out)["verdicts"]
    assert (shown["verdict"], shown["is_sometimes"]) == ("refuted", True)


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        pytest.param(DECLARED, "witness", id="declared"),
        pytest.param('Claim(id="c")\nClaim(id="d", kind="sometimes")', "failure", id="another claim"),
        pytest.param(DECLARED + 'Claim(id="c")', "failure", id="ambiguous"),
        pytest.param('Claim(id="c", kind=KIND)', "failure", id="computed"),
        pytest.param(DECLARED + "(", "failure", id="syntax error"),
        pytest.param(None, "failure", id="gone"),
    ],
)
def test_the_file_of_an_old_run_is_read_but_not_run(source, expected):
    if source:
        Path("mine.py").write_text(source)
    assert classify_run(save("run", {"c": REFUTED}, "mine", "../../../mine.py")) == expected


def test_an_old_failure_stays_one_when_its_claim_changes_kind():
    folder = save("run", {"c": REFUTED}, "mine", "../../../mine.py")
    (folder / "steps.json").write_text("{}")
    Path("mine.py").write_text(DECLARED)
    assert classify_run(folder) == "failure"


@pytest.mark.parametrize("verdicts", [pytest.param({"c": REFUTED}, id="refuted"), pytest.param({}, id="exception")])
def test_latest_prefers_a_failure_to_a_witness(verdicts):
    (save("damaged", verdicts) / "verdicts.json").write_text("[")
    assert save("first", {SKEW: REFUTED}).samefile(STORE.find("latest"))
    os.utime(save("earlier", verdicts) / "history.jsonl", (1e9, 1e9))
    failure = save("failure", verdicts)
    witness = save("witness", {SKEW: REFUTED})
    assert failure.samefile(resolve_run("runs/latest", STORE.root))
    STORE.link_latest(witness)  # as earlier releases did
    assert failure.samefile(STORE.find("latest"))
    assert save("passed", {"c": Upheld()}).samefile(STORE.find("latest"))


def test_latest_prefers_a_failed_test_to_a_witness():
    Path("failed").mkdir()
    PYTEST_LATEST.parent.mkdir(parents=True)
    PYTEST_LATEST.write_text('"failed"')
    os.utime(PYTEST_LATEST, (1e9, 1e9))
    save("witness", {SKEW: REFUTED})
    assert resolve_run("latest", STORE.root) == "failed"


def test_replay_all_skips_a_witness_whose_file_is_gone(upheld):
    save("run", describe_verdicts({"c": REFUTED}, ["c"]), "mine", "gone.py")
    result = upheld("replay", "--all")
    assert result.status == 0
    assert "0 saved failures in runs\n1 witness skipped" in result.out


@pytest.mark.slow
def test_the_claims_of_earlier_releases_are_sometimes_claims():
    registry = open_registry()
    for system, names in old_verdicts._EARLIER_BUILT_IN.items():
        assert set(names) <= {each.id for each in registry.claims_of(system) if each.kind == "sometimes"}


@pytest.mark.slow
def test_the_report_does_not_merge_a_failure_into_a_witness(upheld):
    folder = save("run", {SKEW: REFUTED, "c": REFUTED})
    upheld("report", "latest")
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert "Refuted: A run" in page
    assert "The same anomaly decides" not in page


@pytest.mark.slow
@pytest.mark.parametrize("is_old", [False, True], ids=["this release", "earlier release"])
def test_no_command_calls_a_witness_refuted(upheld, is_old):
    assert upheld("verify", SKEW, "-j", "1").status == 0
    file = STORE.find("latest") / "verdicts.json"
    (verdict,) = json.loads(file.read_text())
    assert verdict.pop("is_sometimes")
    if is_old:
        file.write_text(json.dumps([verdict]))
    upheld("report", "latest", "-o", "page.html")
    assert "this run is a witness" in Path("page.html").read_text(encoding="utf-8")
    for command in ("runs", "show latest", "replay latest", "show latest", "shrink latest", "replay --all", "runs"):
        result = upheld(*command.split())
        assert result.status == 0, command
        assert "witness" in result.out, command
        assert "refuted" not in result.out, command
        assert "Suspected" not in result.out, command
