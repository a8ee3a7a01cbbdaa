"""Nothing on the page is covered, cut off without a cue, broken up or named in two ways."""

import json
from itertools import combinations
from pathlib import Path

import pytest
from selenium.webdriver.common.by import By

STALE = "0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n1 invoke read\n1 ok read 1\n"


def find(browser, selector):
    return browser.find_elements(By.CSS_SELECTOR, selector)


def texts(browser, selector):
    script = "return [...document.querySelectorAll(arguments[0])].map((each) => each.textContent.trim())"
    return browser.execute_script(script, selector)


@pytest.fixture
def open_text(report, visit):
    """`open_text(history, name, **window)`: the page of a history in the short format."""

    def open_report(history, name="history.txt", **window):
        Path(name).write_text(history, encoding="utf-8")
        return visit(report(name), **window)

    return open_report


def test_a_long_path_does_not_widen_the_page(open_text):
    browser = open_text(STALE, f"{'long' * 40}.txt", width=375)
    assert browser.execute_script("return document.documentElement.scrollWidth") <= 375


@pytest.mark.parametrize("width", [375, 1280])
def test_the_labels_of_phases_cover_no_other(open_text, width):
    phases = [f"phases info {name}\n" for name in ("storm", "heal", "quiet", "final", "probes")]
    browser = open_text("".join([phases[0], STALE, *phases[1:]]), width=width)
    (sheet,), labels = ([each.rect for each in find(browser, selector)] for selector in (".sheet", "text.phase"))
    assert len(labels) == 5
    for one, other in combinations(labels, 2):
        is_beside = one["x"] + one["width"] <= other["x"] or other["x"] + other["width"] <= one["x"]
        assert is_beside or abs(one["y"] - other["y"]) >= 12
    assert all(sheet["x"] <= each["x"] <= sheet["x"] + sheet["width"] - each["width"] for each in labels)


@pytest.mark.parametrize(("page", "table"), [("cap", "[aria-label=Systems]"), ("long", ".windows")])
def test_a_table_says_if_it_scrolls(page, table, visit, request):
    for width, expected in ((375, "Scroll the table sideways for more columns →"), (1280, "")):
        browser = visit(request.getfixturevalue(page), width=width)
        assert find(browser, f".cue:has(+ {table})")[0].text == expected


def test_the_output_and_the_events_of_a_service_need_no_sideways_or_inner_scrolling(compose, visit):
    browser = visit(compose, width=375, height=667)
    for summary in find(browser, ".nodes summary"):
        summary.click()
    outputs, events = find(browser, ".nodes pre"), find(browser, ".account")[0]
    assert [each.get_property("scrollWidth") - each.get_property("clientWidth") for each in outputs] == [0, 0]
    assert events.get_property("scrollHeight") == events.get_property("clientHeight") > 667


@pytest.mark.parametrize("width", [375, 1280])
def test_the_wrong_result_is_in_view_beside_a_long_call(open_text, assert_in_view, width):
    key = "k" * 90
    browser = open_text(f"0 invoke put {key}: 1\n0 ok put\n0 invoke get {key}:\n0 ok get {key}: null", width=width)
    assert texts(browser, ".sheet .now text")[0].endswith("… → null")
    assert_in_view(".sheet .now text")


@pytest.mark.parametrize("width", [375, 1280])
def test_the_name_of_a_node_is_on_one_line(compose, visit, width):
    names = find(visit(compose, width=width), ".nodes b")
    assert [name.text for name in names] == ["db", "storefront", "pay.example"]
    script = "const range = new Range(); range.selectNodeContents(arguments[0]); return range.getClientRects().length"
    assert [name.parent.execute_script(script, name) for name in names] == [1, 1, 1]


def test_a_process_that_took_over_a_lane_has_its_own_name(open_text):
    browser = open_text("0 invoke write 9\n0 info write\n" + STALE.replace("0 ", "7 "))
    assert texts(browser, ".names text") == ["process 7", "process 1"]
    assert texts(browser, ".sheet .operation text")[0].startswith("0: write(9)")
    find(browser, ".quoted button")[0].click()
    assert "process 7: write(" in texts(browser, "output.step")[0]


def test_the_lane_of_a_session_also_has_its_process(open_text):
    browser = open_text("3 invoke write 1 session=5\n3 ok write\n3 invoke read session=5\n3 ok read null")
    assert texts(browser, ".names text") == ["process 3", "session 5"]
    assert "process 3: read()" in texts(browser, "output.step")[0]


def test_messages_are_labeled_with_their_decoded_text_in_full_ink(compose, visit):
    browser = visit(compose)
    labels = texts(browser, ".message .type")
    assert {"SISMEMBER paid 1", "200 OK paid"} <= set(labels)
    assert [label for label in labels if "\\r" in label or "HTTP/1" in label] == []
    ink = find(browser, ".names text")[0].value_of_css_property("fill")
    assert find(browser, ".message .type")[0].value_of_css_property("fill") == ink


def test_a_level_that_includes_session_order_says_so(report, visit):
    steps = [("invoke", "w", 1), ("ok", "w", 1), ("invoke", "r", None), ("ok", "r", None)]
    events = [{"process": 0, "type": kind, "f": "txn", "value": [[name, "x", value]]} for kind, name, value in steps]
    Path("history.jsonl").write_text("".join(f"{json.dumps(each)}\n" for each in events), encoding="utf-8")
    levels = dict(text.split(" ", 1) for text in texts(visit(report("history.jsonl")), ".frontier p"))
    assert "need not respect session order" in levels["isolation.serializable"]
    assert "its own session's earlier ones" in levels["isolation.read-atomic"]


def test_a_heading_does_not_run_the_verdict_and_its_checker_together(compose, visit):
    assert texts(visit(compose), ".story h2") == ["✗ refuted checker: always"]
