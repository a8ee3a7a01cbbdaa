"""The claims of a suite are built again from a kept file, and give the verdicts of the run."""

from pathlib import Path

import pytest

from upheld import generate_plan, read_history
from upheld.checkers.verdict import Refuted, verdict_name
from upheld.claims.built_in import select_claims
from upheld.claims.conformance.catalog import all_suites
from upheld.claims.conformance.loading import suite_origin
from upheld.claims.conformance.suite import SuiteClaim
from upheld.claims.deciding import decide_claims
from upheld.claims.groups import run_groups
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.kept_runs import CheckedClaim, encode_checked_run
from upheld.harness.campaigns.options import Options
from upheld.harness.services.machines.host import close_servers

ROOT = Path(__file__).resolve().parents[2]
DOCUMENTED = ROOT / "tests" / "stored" / "programs" / "documented"

ORIGINS = [
    *(pytest.param(suite.name, suite.reference, id=suite.name) for suite in all_suites().values()),
    pytest.param("raft", str(ROOT / "examples/suites/raft_log.py"), id="log interface"),
    pytest.param("linearizable-store", str(DOCUMENTED / "unsynced_store.py"), id="user's nodes"),
    pytest.param(
        "linearizable-store", str(DOCUMENTED / "file_store.py"), id="service", marks=pytest.mark.linux("a service")
    ),
]


def summarize(verdict):
    return verdict_name(verdict), verdict.checker, verdict.anomaly.kind if isinstance(verdict, Refuted) else None


@pytest.mark.slow
@pytest.mark.parametrize(("suite", "source"), ORIGINS)
def test_a_kept_run_gets_the_verdicts_of_its_suite(suite, source, tmp_path, request):
    request.addfinalizer(close_servers)
    registry = open_registry([suite_origin(all_suites()[suite], source)])
    claims = [each for each in registry.claims.values() if isinstance(each, SuiteClaim)]
    group = run_groups([each for each in claims if not each.not_applicable], registry, Options())[0]
    run = group.judge.run(generate_plan(group.system, workload=group.workload, profile=group.profile, seed=0))
    checked = [CheckedClaim(prop, run, group.judge.check(prop, run)) for prop in group.properties]
    (path := tmp_path / "kept.jsonl").write_bytes(encode_checked_run(run, checked))

    history = read_history(path)
    rebuilt = select_claims("*", history.header.system, history.kept.record.suite)
    assert [(each.id, each.statement, each.not_applicable) for each in rebuilt] == [
        (each.id, each.statement, each.not_applicable) for each in claims
    ]
    expected = {each.prop.claim: summarize(each.verdict) for each in checked}
    assert {each.name: summarize(each.verdict) for each in decide_claims(history)} == expected
