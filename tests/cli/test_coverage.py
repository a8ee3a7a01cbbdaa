"""Coverage in every kind of output, and the rule by which unchecked input makes a verdict undecided."""

import json
from pathlib import Path

import pytest

from upheld import KeyValue, Linearizable, Refuted, Undecided, Upheld, check_linearizability, read_history
from upheld.checkers.invariants import Set
from upheld.testing.fixtures import CheckHistory


def table(result=1, column="ttl", cells=("60", "")):
    path = Path("cache.csv")
    path.write_text(
        f"client,op,key,value,result,start,end,{column},latency\n"
        f"A,put,x,1,,1,2,{cells[0]},4\nB,get,x,,{result},3,4,{cells[1]},2\n"
    )
    return str(path)


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("result", "column", "accept", "expected"),
    [
        pytest.param(1, "region", (), Upheld, id="an ignored column"),
        pytest.param(1, "ttl", (), Undecided, id="an unchecked column"),
        pytest.param(1, "only_when", (), Undecided, id="a condition"),
        pytest.param(1, "ttl", ["ttl"], Upheld, id="accepted by name"),
        pytest.param(1, "ttl", ["all"], Upheld, id="all accepted"),
        pytest.param(1, "ttl", ["other"], Undecided, id="another name accepted"),
        pytest.param("", "ttl", (), Undecided, id="an expiry may explain the violation"),
        pytest.param("", "ttl", ["ttl"], Refuted, id="an accepted expiry explains nothing"),
        pytest.param("", "if_modified_since", (), Refuted, id="a condition cannot explain it"),
    ],
)
def test_unchecked_input_decides_whether_a_verdict_stands(result, column, accept, expected):
    history = read_history(table(result, column))
    assert isinstance(check_linearizability(history, "kv", accept=accept), expected)
    assert isinstance(Linearizable(KeyValue(), accept=accept).check(history), expected)


@pytest.mark.parametrize(("result", "expected"), [(1, Upheld), ("", Undecided)])
def test_a_constant_consistency_level_hides_no_violation_but_may_explain_one(result, expected):
    history = read_history(table(result, "consistency", ("ONE", "ONE")))
    assert isinstance(check_linearizability(history, "kv"), expected)


def test_the_first_screen_names_what_was_not_checked_and_details_list_everything(upheld):
    brief, accepted = upheld("check", table()), upheld("check", table(), "--accept", "ttl")
    details = upheld("check", table(), "--details")
    assert (brief.status, accepted.status, details.status) == (3, 0, 3)
    assert "pass --accept ttl" in brief.out
    assert "accepted without checking: field ttl" in accepted.out
    assert "latency" not in brief.out
    assert "field latency" in details.out
    assert "put: 1 ok, 0 fail, 0 info" in details.out


def test_json_has_the_entries_and_claims_no_other_model(upheld):
    (history,) = json.loads(upheld("check", table(), "--json").out)["histories"]
    coverage = history["verdicts"][0]["coverage"]
    treatments = {entry["name"]: entry["treatment"] for entry in coverage["entries"]}
    assert (treatments["ttl"], treatments["latency"]) == ("unchecked", "ignored")
    assert coverage["operations"]["get"] == {"ok": 1, "fail": 0, "info": 0}
    assert history["frontier"]["upheld"] == []


def test_the_report_has_the_coverage_as_text(upheld):
    assert upheld("report", table(column="<b>x</b>"), "-o", "page.html").status == 0
    page = Path("page.html").read_text()
    assert "field &lt;b&gt;x&lt;/b&gt;" in page
    assert "coverage: 2 operations (2 ok, 0 fail, 0 info)" in page


def test_the_fixture_fails_on_unchecked_input_unless_it_is_accepted(tmp_path):
    with pytest.raises(pytest.fail.Exception, match=r"(?s)field ttl.*coverage: 2 operations"):
        CheckHistory(tmp_path)(table())
    CheckHistory(tmp_path)(table(), accept=["ttl"])


def test_a_late_unknown_field_is_not_upheld_when_following(upheld):
    write = '{"process":0,"type":"invoke","f":"write","value":1%s}\n{"process":0,"type":"ok","f":"write"}\n'
    read = '{"process":0,"type":"invoke","f":"read"}\n{"process":0,"type":"ok","f":"read","value":1}\n'
    Path("long.jsonl").write_text((write % "" + read) * 5_000 + write % ',"ttl":5')
    assert "field ttl" in upheld("check", "long.jsonl", "--follow", "--timeout", "0.1s").out


def test_converting_warns_of_fields_that_the_new_format_loses(upheld):
    assert "omits fields that could change a verdict: ttl" in upheld("convert", table(), "out.csv").err
    assert upheld("convert", table(), "out.jsonl").err == ""
    assert upheld("check", "out.jsonl").status == 3


def test_a_checker_that_is_called_directly_accounts_for_its_input(tmp_path):
    Path("set.csv").write_text("client,op,value,result,start,end,ttl\nA,add,1,,1,2,60\nA,read,,[1],3,4,\n")
    history = read_history("set.csv")
    assert isinstance(Set().check(history), Undecided)
    assert isinstance(Set().check(history, accept=["ttl"]), Upheld)
    CheckHistory(tmp_path)(history, by=Set(), accept=["ttl"])
    with pytest.raises(pytest.fail.Exception, match="field ttl"):
        CheckHistory(tmp_path)(history, by=Set())


def test_the_first_screen_names_an_ignored_column_of_unknown_meaning(upheld):
    assert "ignored (mood)" in upheld("check", table(column="mood")).out
