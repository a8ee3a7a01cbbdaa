"""The functions in a service's `always` and `eventually`, and services without clients."""

import json
from pathlib import Path

import pytest

from upheld import History, Service, Undecided, UsageError, parse
from upheld.claims.services.properties import with_new_numbers
from upheld.harness.campaigns.features import RuleFeature, count_uses, select_features
from upheld.harness.plan import read_plan
from upheld.harness.services.observed import OutputSearch
from upheld.histories.evidence import Evidence
from upheld.reports.services.payloads import describe_bytes
from upheld.services import ObservedRun, PrintedLine

pytestmark = pytest.mark.linux("runs simulated services")

FILE = Path(__file__).resolve().parent / "programs" / "mailer.py"
LOST_LINE = 1 + FILE.read_text().partition("# lost")[0].count("\n")
ASSERTS_A_TUPLE = """
import time
from upheld import Service

def check(run):
    assert run.faults_ended > 0
    assert ({condition}, "a message")

SERVICE = Service(lambda _: time.sleep(1000), nodes=1, faults="pause", always=check)
"""


@pytest.fixture
def run(upheld):
    return lambda name, *options: upheld("run", f"{FILE}:{name}", "--executor", "inline", "--runs", "3", *options)


def words(text):
    return " ".join(text.split())


def observe(*lines):
    return ObservedRun([], [PrintedLine(0, "n1", each) for each in lines], 0, {})


@pytest.mark.parametrize(
    ("pattern", "line", "is_found"),
    [
        ("job 1", "did job 1.", True),
        ("job 1", "job 12", False),
        ("job 1", "nojob 1", False),
        ("job 1|job 2", "job 12", False),
        ("(?i)job 1", "JOB 1", True),
        ("job=", "job=1", True),
        (r"\[1\]", "job[1]done", True),
        (r"^job \d+$", "job 12", True),
    ],
)
def test_a_pattern_does_not_match_part_of_a_word(pattern, line, is_found):
    assert bool(observe(line).printed(pattern)) == is_found


def test_in_searches_the_text_of_a_line():
    assert "ERROR" in PrintedLine(0, "n1", "an ERROR occurred")


def test_patterns_that_differ_in_numbers_count_as_one():
    run = observe("sent 1", "done 9f-ab")
    for pattern in ("sent 1", "sent 22", "done 9f-ab", r"done ab\-7c", r"snet \d{1,3}"):
        run.printed(pattern)
    assert run._patterns == {"sent N": True, "done N": True, r"snet \d{1,3}": False}


def test_a_function_cannot_change_the_output():
    run = observe("sent 1")
    run.output.clear()
    assert run.printed("sent 1")


def test_each_subject_of_a_rule_must_be_met():
    rule = RuleFeature(name="n", uses=lambda _: {"a": 1, "b": 0}, reason="unmet", remedy="", is_essential=False)
    uses = count_uses([rule], Evidence(History.of_events([])))
    assert [each.reason for each in select_features([rule], uses)] == ["unmet: b"]
    assert not select_features([rule], {**uses, "unmet: b": 1})


def test_a_repeated_call_gets_a_new_number():
    history = parse("0 invoke call 7\n0 info call")
    verdict = with_new_numbers(Undecided("", retries=tuple(history.operations) * 2), Evidence(history))
    assert [each.argument for each in verdict.retries] == [8, 9]


@pytest.mark.parametrize(
    ("options", "model", "actions"),
    [
        ({}, None, ("call",)),
        ({"actions": "send"}, None, ("send",)),
        ({"model": "counter"}, "counter", ()),
        ({"consistency": "causal"}, "kv", ()),
    ],
)
def test_defaults(options, model, actions):
    service = Service(print, lambda _, __: None, always=bool, **options)
    assert (service.model, service.actions) == (model, actions)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"always": lambda: None}, "`always` must be a function of"),
        ({"eventually": [bool, "name"]}, "`eventually` must be a function of"),
        ({"always": False}, "`always` must be a function of"),
        ({}, "give a client function"),
        ({"always": bool, "model": "kv"}, "`model` must be omitted"),
        ({"always": bool, "must_recover": True}, "`must_recover` must be omitted"),
    ],
)
def test_invalid_options_are_rejected(options, message):
    with pytest.raises(UsageError, match=message):
        Service(print, **options)


@pytest.mark.parametrize("command", [["live"], ["conform", "linearizable-store"]])
def test_other_commands_refuse_the_functions(upheld, command):
    result = upheld(*command, f"{FILE}:STORE")
    assert (result.status, "cannot check `eventually`" in words(result.err)) == (2, True)


@pytest.mark.slow
def test_a_lost_letter_is_shrunk_and_replayed(run, upheld):
    [failure] = json.loads(run("VOLATILE", "--json").out)["claims"][0]["failures"]
    plan = read_plan(Path(failure["plan"]))
    assert (failure["anomaly"], len(plan.operations), len(plan.faults)) == ("eventually-violated", 1, 1)
    replayed = upheld("replay", "latest")
    assert replayed.status == 1
    assert f"mailer.py:{LOST_LINE}: letter {plan.operations[0].argument} is lost" in replayed.out
    assert "observer is_posted(run) ->" in upheld("show", "latest").out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "status", "text"),
    [
        ("SPOOLED", 0, "upheld"),
        ("WAITS", 0, "upheld"),
        ("STORE", 0, "upheld"),
        ("UNMODELED_STORE", 0, "no model checked the results"),
        ("TICKS", 0, "upheld"),
        ("STARTED", 0, "upheld"),
        ("TWICE", 1, "assert len(run.printed(f'posted {call.argument}')) <= 1"),
        ("FULL_SPOOL", 1, "it returned False"),
        ("MISSPELLED", 1, "Even without faults, <lambda> still failed"),
        ("FORGETFUL_STORE", 1, "it returned null"),
        ("STOPS_TICKING", 1, "the ticks have stopped"),
        ("UNDEFINED", 2, "observer raised NameError"),
        ("RAISES", 2, "observer raised ValueError: no such letter"),
        ("RAISES", 2, "use `assert` if this is a violation"),
        ("WRONG_PORT", 2, "has no result even without faults"),
        ("HANGS", 2, "it did not return within 10 s"),
        ("ITERATES", 2, "returned <generator object"),
        ("BROKEN", 2, "ValueError"),
        ("TYPO", 3, "matches this pattern: `psoted N`"),
        ("SKIPS", 3, "in skips_every_call; correct"),
        ("SILENT", 3, "matches this pattern: `.*`"),
        ("THREAD", 1, "an assertion failed in a thread or task"),
        ("UNDEFINED_IN_THREAD", 2, "observer raised NameError"),
        ("GROUP", 1, "there are calls"),
        ("LISTS", 2, "could mean success or failure"),
        ("PAIRS", 2, "could mean success or failure"),
        ("DECORATED", 3, "in skips_every_call; correct"),
        ("PARTIALS", 3, "in checks_action #2; correct"),
        ("RETURNS_NUMBERS", 2, "could mean success or failure"),
        ("FORGETS_ASSERT", 3, "an assertion or a result in forgets_to_assert"),
        ("SECOND_SKIPPED", 3, "no run reached this check: the assertion at mailer.py"),
        ("ALL_OF_NONE", 3, "a value for all() at mailer.py"),
        ("ANY_OF_NONE", 3, "a value for any() at mailer.py"),
        ("UNREAD_FUTURE", 1, "assert not run.printed"),
        ("FUTURE", 0, "upheld"),
        ("COROUTINE", 2, "was never awaited"),
        ("GENERATOR", 2, "a generator is always true"),
        ("LITERAL", 2, "this list is always true"),
        ("STRING_IN_OUTPUT", 2, "a printed line is not a string"),
        ("STRING_UNEQUAL", 2, "a printed line is not a string"),
        ("LINE_IN_OUTPUT", 0, "upheld"),
        ("RETURNS_LINES", 2, "could mean success or failure"),
        ("PYTEST_FAIL", 1, "letter 2 was posted"),
        ("RAISE_REACHED", 0, "upheld"),
        ("RAISE_SKIPPED", 3, "no run reached this check: the assertion at mailer.py"),
        ("OTHER_FILE", 0, "upheld"),
        ("OTHER_FILE_SKIPPED", 3, "no run reached this check: the assertion at mailer_checks.py:6"),
        ("OTHER_FILE_EMPTY", 3, "a value for all() at mailer_checks.py:10"),
        ("APPLICATION", 0, "upheld"),
        ("VALIDATES", 3, "an assertion or a result in forgets_to_assert_after_validating"),
        ("EXPECTED_IN_FUTURE", 0, "upheld"),
        ("UNDEFINED_IN_FUTURE", 2, "observer raised NameError"),
        ("PYTEST_FAIL_IN_FUTURE", 1, "letter 2 was posted"),
        ("SWALLOWED", 1, "assert not run.printed"),
        ("SWALLOWED_FROM_FUTURE", 1, "assert not run.printed"),
        ("EXPECTED", 0, "upheld"),
        ("ONLY_QUERIES", 3, "an assertion or a result in forgets_to_assert_after_a_query"),
        ("SUBCLASS", 0, "upheld"),
        ("SUBCLASS_SKIPPED", 3, "no run reached this check: the assertion at mailer_checks.py"),
        ("RAISE_IN_HANDLER", 0, "upheld"),
        ("OWN_FAILED", 2, "observer raised Failed"),
        ("HALF_LINE", 0, "upheld"),
        ("HELPED", 0, "upheld"),
        ("BACKLOG", 0, "upheld"),
        ("RAW_OUTPUT", 0, "tested: 3 conclusive runs (crash"),
        ("DOWN", 3, "had no result by the recovery deadline"),
    ],
)
def test_verdicts(run, name, status, text):
    result = run(name)
    assert result.status == status, result.out + result.err
    assert text in words(result.out + result.err)
    assert "Traceback" not in result.err


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::SyntaxWarning")
@pytest.mark.parametrize("condition", ["not run.calls", "False"])
def test_a_tuple_of_a_condition_and_a_message_is_refused(upheld, condition):
    Path(f"tuple_{len(condition)}.py").write_text(ASSERTS_A_TUPLE.format(condition=condition))
    result = upheld("run", f"tuple_{len(condition)}.py", "--executor", "inline", "--runs", "1")
    assert result.status == 2
    assert ".py:7: this tuple is always true" in words(result.err)


@pytest.mark.slow
def test_an_assertion_in_a_loop_over_calls_cites_the_call(run):
    marked = [line for line in run("INDIRECT").out.splitlines() if line.startswith("*")]
    assert any("calls call(" in line for line in marked), marked


@pytest.mark.slow
def test_pythonoptimize_does_not_remove_the_assertions(run, monkeypatch):
    monkeypatch.setenv("PYTHONOPTIMIZE", "1")
    assert run("GROUP").status == 1


@pytest.mark.slow
def test_a_pattern_that_never_matches_can_be_accepted(run):
    result = run("TYPO", "--accept", "patterns")
    assert (result.status, "no effect" in result.out + result.err) == (0, False)


@pytest.mark.long
def test_the_output_of_an_executable_is_observed(run):
    assert run("EXECUTABLE").status == 0


@pytest.mark.slow
def test_from_pytest(check_service):
    with pytest.raises((AssertionError, pytest.fail.Exception), match="is lost"):
        check_service(f"{FILE}:VOLATILE", runs=3)


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"*2\r\n$3\r\nGET\r\n$1\r\nx\r\n*1\r\n$4\r\nPING\r\n", "GET x; PING"),
        (b"*2\r\n$3\r\nGET\r\n$1", r"'*2\r\n$3\r\nGET\r\n$1'"),
    ],
)
def test_the_account_omits_the_lengths_in_a_whole_redis_command(data, text):
    assert describe_bytes(data) == text


def test_a_repeated_search_sees_new_and_completed_lines():
    search = OutputSearch()
    output = [PrintedLine(0, "n1", "sent 1"), PrintedLine(1, "n1", "sent 1")]
    search.finished_count = 1
    assert search.find("sent 1", output) == output

    output[1:] = [PrintedLine(1, "n1", "sent 12"), PrintedLine(2, "n1", "sent 1")]
    search.finished_count = 3
    search.find("sent 1", output).clear()
    assert search.find("sent 1", output) == [output[0], output[2]]
