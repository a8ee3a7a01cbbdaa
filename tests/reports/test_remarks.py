"""The output of a failure ends at the next command, while other verdicts say what was not tested."""

import pytest

from upheld.claims.results import ClaimResult, DistinctResult, GroupResult, SystemResult
from upheld.claims.suite_runs import SuiteResult
from upheld.histories.coverage import Coverage, CoverageEntry
from upheld.reports.conformance import render_suite
from upheld.reports.distinct import render_distinct_run
from upheld.reports.run_coverage import extra_run_lines, first_screen_lines
from upheld.testing.campaign import format_failure
from upheld.testing.keywords import render_text

UNTRIED = CoverageEntry(kind="caveat", name="faults not tried: pause", treatment="ignored")
ERROR = CoverageEntry(kind="error", name="KeyError at store.py:7", treatment="interpreted", count=1)
SUITE_REMARKS = ("white-box tier", "skipped: raft.durable", "faults injected: crash", "persistence was not tested")


def group(**fields):
    return GroupResult(system="s", variant="reference", workload="w", profile="calm", completed=2, **fields)


def row(verdict, name="raft.safe", **fields):
    coverage = Coverage((UNTRIED, ERROR))
    common = {"chapter": "", "system": "s", "variant": "reference", "kind": "always", "statement": ""}
    return ClaimResult(id=name, verdict=verdict, coverage=coverage, faults={"crash": 1}, **common, **fields)


def suite(verdict, *others, plan="runs/s/first/plan.json"):
    rows = [row(verdict), *others]
    failure = DistinctResult(id="safe:wrong", claim="raft.safe", anomaly="wrong", story=("It is wrong.",), plan=plan)
    return SuiteResult(
        suite="raft",
        implementation="raft.py",
        verdict=verdict,
        claims=rows,
        tiers={each.id: "white-box" for each in rows},
        notes={"raft.safe": ("leads",)},
        is_log=True,
        not_applicable=[],
        skipped=["raft.durable"],
        groups=[group(runs=2)],
        failures=[failure] if verdict == "refuted" else [],
        remarks=("persistence was not tested",),
    )


@pytest.mark.parametrize(
    ("options", "ending"),
    [
        pytest.param({}, "`upheld show latest` explains the run; --details lists every claim", id="command"),
        pytest.param({"in_test": True}, "`upheld show s/first` explains the run", id="pytest"),
    ],
)
def test_a_failure_of_a_suite_has_no_standing_remarks(options, ending):
    lines = render_text([render_suite(suite("refuted"), **options)]).splitlines()
    assert lines[3:] == ["    It is wrong.", f"1 operation ended with {ERROR.name}", f"next: {ending}"]


def test_details_have_the_remarks_on_a_failure():
    text = render_text([render_suite(suite("refuted"), has_details=True)])
    for remark in (*SUITE_REMARKS, UNTRIED.name, "Runs are grouped", "rests on the reported state"):
        assert remark in text


@pytest.mark.parametrize("verdict", ["upheld", "undecided"])
def test_other_verdicts_of_a_suite_say_what_was_not_tested(verdict):
    text = render_text([render_suite(suite(verdict))])
    for remark in (*SUITE_REMARKS, UNTRIED.name):
        assert remark in text


def test_a_refuted_claim_without_a_failure_of_its_own_is_named():
    assert "also refuted: raft.other" in render_text([render_suite(suite("refuted", row("refuted", "raft.other")))])


def test_the_next_command_names_a_run_in_another_folder():
    assert "upheld show elsewhere" in render_text([render_suite(suite("refuted", plan="elsewhere/s/first/plan.json"))])


@pytest.mark.parametrize(
    ("claim", "has_details", "has_remark"),
    [
        pytest.param(row("refuted"), False, False, id="failure"),
        pytest.param(row("refuted"), True, True, id="failure with details"),
        pytest.param(row("refuted", required=False), False, True, id="optional failure"),
        pytest.param(row("undecided"), False, True, id="undecided"),
        pytest.param(row("upheld"), False, True, id="pass"),
    ],
)
def test_run_keeps_errors_and_leaves_remarks_out_only_after_a_failure(claim, has_details, has_remark):
    result = SystemResult(claims=[claim], groups=[group(runs=2)])
    text = render_text([render_distinct_run(result, has_details=has_details)])
    assert (ERROR.name in text, UNTRIED.name in text) == (True, has_remark)


@pytest.mark.parametrize("verdict", ["refuted", "undecided"])
def test_a_marked_test_leaves_remarks_out_only_after_a_failure(verdict):
    text = format_failure([row(verdict)], "pytest")
    assert (ERROR.name in text, UNTRIED.name in text) == (True, verdict == "undecided")


def test_extra_runs_have_one_reason():
    extended = group(runs=20, extended_to="try every kind of fault")
    assert extra_run_lines([extended], 5) == ["Made 20 runs, to try every kind of fault."]


@pytest.mark.parametrize(("succeeded", "ending"), [(0, "(crash \N{MULTIPLICATION SIGN}7)"), (3, "during faults")])
def test_a_pass_counts_its_faults_if_no_operation_succeeded_during_them(succeeded, ending):
    upheld = row("upheld", operations=9, ok_during_faults=succeeded, faults_injected={"crash": 7})
    assert first_screen_lines([upheld])[0].endswith(ending)


@pytest.mark.parametrize(
    ("claim", "options", "hint"),
    [
        pytest.param(row("refuted"), {"stops_at_failure": True}, "--keep-going", id="command"),
        pytest.param(row("refuted"), {"stops_at_failure": True, "in_test": True}, "keep_going=True", id="pytest"),
        pytest.param(row("refuted"), {}, None, id="the search went on"),
        pytest.param(row("refuted", required=False), {"stops_at_failure": True}, None, id="optional failure"),
        pytest.param(row("upheld"), {"stops_at_failure": True}, None, id="pass"),
    ],
)
def test_a_failure_that_ended_the_search_says_how_to_go_on(claim, options, hint):
    text = render_text([render_distinct_run(SystemResult(claims=[claim], groups=[group(runs=2)]), **options)])
    assert [line.split()[0] for line in text.splitlines() if "other failures" in line] == [hint] * bool(hint)
