"""The report: one file that needs nothing else, says the same for the same input, and runs nothing that a history says."""

from __future__ import annotations

import json
import os
import re
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest

from upheld import History, parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import describe
from upheld.claims.results import ClaimResult
from upheld.harness.plan import Plan
from upheld.histories.event import Event, Kind
from upheld.histories.steps import Step, StepRecord
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map, to_json
from upheld.reports.faults import faults_in
from upheld.reports.inputs import ReportInput
from upheld.reports.page.drawing import drawing
from upheld.reports.page.escaping import exact, is_all_visible, visible, with_code
from upheld.reports.page.write import report_on, report_on_claims

STALE = """\
0 invoke write 7 time=1000000
0 ok write time=2000000
nemesis info partition [["n1"],["n2","n3"]] time=2500000
1 invoke read time=3000000
1 ok read null time=4000000
"""
EVIL = "</script><script>alert(1)</script><img src=x onerror=alert(2)>'\"`${alert(3)}\u2028]]>"


def exhibit(text: str, path: str = "stale.txt") -> ReportInput:
    history = parse(text)
    return ReportInput(path=path, history=history, verdicts=[describe(assess(history).verdict)])


def data_of(page: str) -> list[dict[str, Any]]:
    return [json.loads(text) for text in re.findall(r'<script type="application/json">(.*?)</script>', page, re.DOTALL)]


def test_a_report_is_one_page_that_loads_nothing() -> None:
    page = report_on([exhibit(STALE)]).decode()
    assert re.findall(r'(?:src|href)="(?!#|data:)[^"]*"', page) == []
    assert "default-src 'none'" in page


def test_the_same_input_gives_the_same_bytes() -> None:
    assert report_on([exhibit(STALE)]) == report_on([exhibit(STALE)])


def test_a_report_tells_the_story_and_marks_its_operations() -> None:
    page = report_on([exhibit(STALE)]).decode()
    assert "read() must return 7; it returned null." in page
    assert data_of(page)[0]["operations"]["marked"] == [0, 1]


@pytest.mark.parametrize(
    ("verdict", "expected"),
    [("refuted", "Refuted claim"), ("undecided", "Undecided claim"), ("upheld", "Upheld in this run")],
)
def test_a_report_on_a_run_opens_with_its_verdict(verdict: str, expected: str) -> None:
    one = exhibit(STALE)
    verdicts = [{**one.verdicts[0], "verdict": verdict, "claim": "bank.total"}]
    claims: dict[str, Any] = {"bank.total": row("bank.total", "reference", verdict)}
    page = report_on([replace(one, verdicts=verdicts)], claims).decode()
    headline = f"{expected}: “bank.total holds.”"
    assert re.findall(r"<(?:h1|title)[^>]*>(.*?)</", page) == [headline] * 3
    assert re.sub(r"<[^>]*>", "", page.partition("<main>")[2]).strip().startswith(headline)


@pytest.mark.parametrize(
    ("folder", "argument"), [("work/runs/kv/a", "kv/a"), ("work/kept/a", "kept/a"), ("kept/a", "../kept/a")]
)
def test_the_replay_command_has_a_relative_path(
    folder: str, argument: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    run = replace(exhibit(STALE, str(tmp_path / folder / "history.jsonl")), plan=Plan(system="kv"))
    assert f"<code>upheld replay {argument}</code>" in report_on([run]).decode().replace(os.sep, "/")


def row(name: str, variant: str, verdict: str, **more: Any) -> ClaimResult:
    told = {"chapter": "cap", "system": name.partition(".")[0], "kind": "always", "statement": f"{name} holds."}
    return ClaimResult(id=name, variant=variant, verdict=verdict, **{**told, **more})


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ([], "No claim was tested"),
        ([("reference", "upheld"), ("as-written", "refuted")], "References satisfy 1 claim"),
        (
            [("reference", "upheld"), ("reference", "undecided")],
            "References satisfy 1 of 2 claims; 1 undecided",
        ),
        ([("reference", "undecided"), ("reference", "refuted")], "References violate 1 of 2 claims"),
        ([("as-written", "upheld"), ("as-written", "refuted")], "Refuted: 1 of 2 claims about other variants"),
    ],
)
def test_the_first_line_is_the_answer(rows: list[tuple[str, str]], expected: str) -> None:
    results = [row(f"bank.{number}", *each) for number, each in enumerate(rows)]
    assert f'<h1 id="title">{expected}</h1>' in report_on_claims(results, []).decode()


def test_of_many_histories_those_that_fail_come_first_each_with_its_first_sentence() -> None:
    right = exhibit("0 invoke write 7\n0 ok write\n0 invoke read\n0 ok read 7", "right.txt")
    page = report_on([right, exhibit(STALE)]).decode()
    places = [page.index(each) for each in ("stale.txt</a>", "it returned null.</p></li>", "right.txt</a>")]
    assert places == sorted(places)


def test_a_report_on_claims_opens_with_what_failed() -> None:
    one = exhibit(STALE)
    rows = [
        row("bank.even", "reference", "upheld"),
        row("feed.late", "as-meant", "refuted", source="guide, 1: 'never late'", story=("It is late:", "  0: read")),
        row("bank.total", "reference", "refuted", history=one.path, story=("Money is gone:", "  0: write")),
    ]
    page = report_on_claims(rows, [one]).decode()
    told = ["References violate 1 of 2 claims", "Money is gone:", 'href="#case-1"', "Refuted claim: “feed.late",
            "It is late:", 'href="#feed.late"', "All claims</h2>"]  # fmt: skip
    places = [page.index(each) for each in told]
    assert places == sorted(places)
    assert 'id="case-1"' in page
    assert 'id="feed.late"' in page


def test_what_nobody_knows_is_told_once_for_each_reason() -> None:
    rows = [row(f"bank.{number}", "reference", "undecided", reason="no crash changed anything") for number in range(9)]
    page = report_on_claims(rows, []).decode()
    assert page.count("no crash changed anything") == 1 + len(rows)  # and in each row
    assert '<a href="#bank.8">bank.8</a>' in page


@pytest.mark.parametrize(
    ("source", "expected"),
    [("guide, 1: 'it holds'", "a port of the guide&#39;s code with nothing"), ("", "the code under test with nothing")],
)
def test_what_a_variant_is_stands_beside_its_name(source: str, expected: str) -> None:
    page = report_on_claims([row("shop.total", "as-written", "refuted", source=source)], []).decode()
    assert f"<dt>as-written</dt><dd>{expected}" in page


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("plain text", "plain text"),
        ("x\u202egnp.exe\x07", "x\\u202egnp.exe\\x07"),
        ('["\u05d0 \u05d1",7]', '["\u2068\u05d0 \u05d1\u2069",7]'),
    ],
)
def test_nothing_invisible_steers_a_page_and_text_from_the_right_keeps_to_its_place(text: str, expected: str) -> None:
    assert visible(text) == expected


def test_what_is_copied_has_no_marks_that_nobody_sees() -> None:
    assert exact("replay <\u05d0>\nthen") == "replay &lt;<bdi>\u05d0</bdi>&gt;\nthen"


def test_the_picture_knows_the_order_that_explains_all_answers_but_the_last() -> None:
    told = drawing(
        exhibit(
            "0 invoke write 1\n1 invoke write 2\n1 ok write\n2 invoke read\n2 ok read 1\n0 ok write\n2 invoke read\n2 ok read 2"
        )
    )
    assert told["operations"]["order"] == [1, 0, 2, 3]


def test_of_many_verdicts_only_the_stories_are_told() -> None:
    one = exhibit(STALE)
    others = [{**one.verdicts[0], "verdict": word, "anomaly": None, "claim": word} for word in ("upheld", "undecided")]
    same = {**one.verdicts[0], "claim": "the same"}
    page = report_on(
        [ReportInput(path=one.path, history=one.history, verdicts=[*one.verdicts, same, *others])]
    ).decode()
    assert page.count('<section class="story">') == 1
    assert page.count('<p class="others">') == 2


def test_nothing_that_a_history_says_becomes_part_of_the_page() -> None:
    def event(**more: Any) -> Event:
        said: dict[str, Any] = {
            "action": EVIL,
            "key": EVIL,
            "value": (EVIL, Map({EVIL: EVIL})),
            "session": EVIL,
            "node": EVIL,
        }
        return Event(**{"process": 0, "kind": Kind.INVOKE, **said, **more})

    history = History.of_events([
        event(), event(kind=Kind.INFO, error=EVIL), event(process=EVIL, kind=Kind.INFO), event(process="phases", kind=Kind.INFO),
    ])  # fmt: skip
    facts = [[0, EVIL, EVIL, [EVIL]]]
    anomaly = {"kind": EVIL, "operations": [0], "story": [EVIL], "facts": facts, "graph": [[0, EVIL, EVIL]]}
    refuted = describe(assess(history).verdict) | {
        "verdict": "refuted",
        "anomaly": anomaly,
        "notes": [EVIL],
        "claim": EVIL,
    }
    trace = Trace([Note(0, EVIL, "start"), Note(0, EVIL, "send", (1, EVIL, EVIL, Map({"type": EVIL})))], nodes=[EVIL])
    page = report_on([ReportInput(path=EVIL, history=history, verdicts=[refuted], trace=trace)]).decode()
    harmless = report_on([exhibit(STALE)]).decode()
    assert tags(page) - tags(harmless) <= {"figure", "figcaption", "ol", "li", "b"}
    assert page.count("<script") == page.count("</script>") == harmless.count("<script")
    assert data_of(page)[0]["operations"]["actions"] == [visible(EVIL)]


def tags(page: str) -> set[str]:
    """The names of all elements, as a browser sees them."""
    found = set()

    class Tags(HTMLParser):
        def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
            found.add(tag)
            assert not [name for name, _ in attrs if name.startswith("on")]

    Tags().feed(page)
    return found


def test_a_request_comes_after_its_invocation_and_an_answer_before_the_completion() -> None:
    history = parse("0 invoke read time=5 session=0\n0 ok read 1 time=9 session=0")
    notes = [
        Note(0, "n1", "start"),
        Note(5, "c0", "send", (1, "n1", "get", Map())),
        Note(7, "n1", "deliver", (1, "c0", "get")),
        Note(7, "n1", "send", (2, "c0", "got", Map())),
        Note(9, "c0", "deliver", (2, "n1", "got")),
    ]
    told = drawing(ReportInput(path="", history=history, verdicts=[], trace=Trace(notes, nodes=["n1"])))
    assert told["lanes"] == ["c0", "n1"]
    assert (told["operations"]["begin"], told["operations"]["span"]) == ([1], [5])
    assert [message[:4] for message in told["messages"]] == [[0, 1, 2, 3], [1, 0, 4, 5]]


def test_recorded_steps_put_a_crash_between_the_operations_of_a_history_without_times() -> None:
    history = parse("0 invoke write 1 session=0\n0 ok write\n0 invoke read session=0\n0 ok read null")
    steps = (
        Step(1, 0, "n1", "start"),
        Step(2, 1, "c0", "invoke", events=(0, 1)),
        Step(3, 2, "n1", "crash"),
        Step(4, 3, "c0", "invoke", events=(2,)),
    )
    trace = Trace([Note(0, "n1", "start"), Note(2, "n1", "crash", ("crash",))], nodes=["n1"])
    record = StepRecord(is_timed=False, steps=steps)
    data = drawing(ReportInput(path="", history=history, verdicts=[], trace=trace, steps=record))
    assert [step["position"] for step in data["record"]["steps"]] == [0, 1, 4, 5]
    assert [note[0] for note in data["notes"]] == [0, 4]
    assert data["events"] == [-1, -1, 0, 1, -1, -1, 2, 3], "the last event has no step, and follows the one before it"


def test_a_message_that_was_lost_says_why_and_one_that_came_twice_arrives_twice() -> None:
    notes = [
        Note(0, "n1", "send", (1, "n2", "vote", Map())),
        Note(0, "n1", "drop", (1, "n2", "partition")),
        Note(1, "n1", "send", (2, "n2", "vote", Map())),
        Note(2, "n2", "deliver", (2, "n1", "vote")),
        Note(3, "n2", "deliver", (2, "n1", "vote")),
    ]
    told = drawing(ReportInput(path="", history=parse(""), verdicts=[], trace=Trace(notes, nodes=["n1", "n2"])))
    lost, *copies = told["messages"]
    assert (lost[3], told["texts"][lost[6]]) == (-1, "partition")
    assert sorted(copy[3] for copy in copies) == [3, 4]


def test_a_process_that_ended_with_an_info_leaves_its_lane_to_a_new_one() -> None:
    told = drawing(
        exhibit("0 invoke write 1\n1 invoke write 2\n0 info write\n2 invoke write 3\n2 ok write\n1 ok write")
    )
    assert (told["lanes"], told["operations"]["lane"]) == (["process 0", "process 1"], [0, 1, 0])


def test_many_processes_that_come_and_go_share_lanes() -> None:
    lines = [f"{process} invoke write {process}\n{process} ok write" for process in range(100)]
    assert drawing(exhibit("\n".join(lines)))["lanes"] == ["process 0"]
    assert len(drawing(exhibit("\n".join(lines[:30])))["lanes"]) == 30


@pytest.mark.parametrize(
    ("events", "faults"),
    [
        (["partition [[n1],[n2,n3]]", "undo-partition [[n1],[n2,n3]]"], [("partition n1 | n2 n3", 0, 1)]),
        (["crash [n1]", "crash [n2]", "undo-crash [n1]"], [("crash n1", 0, 2), ("crash n2", 1, None)]),
        (["start", "start [n1]", "stop", "stop"], [("start n1", 1, 3)]),
        (["start-partition", "start-partition [n1]", "stop-partition"], [("partition n1", 1, 2)]),
        (["kill [n1]", "start [n1]"], [("kill n1", 0, 1)]),
        (["bump-clock {}"], [("bump-clock {}", 0, None)]),
    ],
)
def test_faults_are_told_from_their_begin_to_their_end(events: list[str], faults: list[Any]) -> None:
    lines = [re.sub(r"(n\d)", r'"\1"', event) for event in events]
    found = faults_in(parse("\n".join(f"nemesis info {line}" for line in lines)))
    assert [(fault.name, fault.begin, fault.end) for fault in found] == faults


def test_json_counts_as_visible_only_if_its_text_needs_no_change() -> None:
    assert is_all_visible(to_json({"text": 'a "quoted" word'}))
    texts = [chr(code) for code in (*range(0x100), 0x5D0, 0x202E, 0xD800)]
    assert not any(is_all_visible(to_json([text])) for text in texts if visible(text) != text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("set `a<b` now", "set <code>a&lt;b</code> now", id="name"),
        pytest.param('put("`a`") & `b`', "put(&#34;`a`&#34;) &amp; <code>b</code>", id="value"),
        pytest.param("one ` \x1b", r"one ` \x1b", id="unpaired"),
    ],
)
def test_only_names_in_backticks_become_code(text: str, expected: str) -> None:
    assert with_code(text) == expected


@pytest.mark.parametrize(
    ("cited", "expected"),
    [
        pytest.param({"operations": [0, 2]}, ("operations", 1), id="last operation"),
        pytest.param({"operations": [0, 2], "order": [2, 0]}, ("operations", 0), id="end of the order"),
        pytest.param({"operations": [0, 2, 4], "graph": [[0, 2, ""], [2, 0, ""]]}, ("operations", 1), id="cycle"),
        pytest.param({"operations": [0], "facts": [[35, "n1", "leads", [2]]]}, ("notes", 1), id="later note"),
        pytest.param({"operations": [4], "facts": [[35, "n1", "leads", [2]]]}, ("operations", 2), id="earlier note"),
        pytest.param({"operations": []}, ("end", 0), id="nothing"),
    ],
)
def test_the_violation_is_where_the_anomaly_shows(cited: dict[str, Any], expected: tuple[str, int]) -> None:
    history = parse("\n".join(f"0 invoke read time={at}\n0 ok read 1 time={at + 10}" for at in (0, 20, 40)))
    trace = Trace([Note(15, "n1", "leads", (1,)), Note(35, "n1", "leads", (2,))], nodes=["n1"])
    verdict = {**exhibit(STALE).verdicts[0], "anomaly": cited}
    assert drawing(ReportInput(path="", history=history, verdicts=[verdict], trace=trace))["violation"] == expected
