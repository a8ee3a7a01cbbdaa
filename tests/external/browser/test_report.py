"""The report as somebody uses it: with a mouse, with keys alone, on a wide and on a narrow screen, by day and by night."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias

import pytest
from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select
from selenium.webdriver.support.wait import WebDriverWait

from upheld import History, parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import describe
from upheld.histories.event import Event, Kind
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map
from upheld.reports.inputs import ReportInput
from upheld.reports.page.write import report_on

Visit: TypeAlias = Callable[..., webdriver.Chrome]

CONTRAST = """
const channel = (value) => { const part = value / 255; return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4; };
const light = (color) => { const [r, g, b] = color.match(/[\\d.]+/g).map(Number).map(channel); return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
const ground = light(getComputedStyle(document.body).backgroundColor);
return [...document.querySelectorAll("h1, .summary, .verdict, code, a, th, td")].filter((element) => element.offsetParent).map((element) => {
  const ink = light(getComputedStyle(element).color);
  return (Math.max(ink, ground) + 0.05) / (Math.min(ink, ground) + 0.05);
});
"""
"""The contrast of each text with the page, as WCAG 2 defines it."""


def one(browser: webdriver.Chrome, selector: str) -> Any:
    """The first element of this kind that can be seen."""
    return next(element for element in browser.find_elements(By.CSS_SELECTOR, selector) if element.is_displayed())


@pytest.mark.parametrize("width", [1280, 400])
def test_a_click_on_a_failure_tells_its_story_and_draws_its_run(width: int, visit: Visit, claims: Path) -> None:
    browser = visit(claims, width=width)
    assert "References violate 1 of 1 claim" in one(browser, "h1").text
    one(browser, ".failures a").click()
    assert "was acknowledged, and n3 has lost it" in one(browser, ".story").text
    assert one(browser, ".sheet .operation")
    assert one(browser, ".sheet .message")
    assert one(browser, ".sheet .note.crash")
    assert "upheld replay" in one(browser, ".replay pre").text
    one(browser, ".back").click()
    assert "References violate 1 of 1 claim" in one(browser, "h1").text


def test_the_anomaly_is_in_sight_when_a_run_is_opened_by_its_address(visit: Visit, claims: Path) -> None:
    browser = visit(claims, anchor="#case-1", width=400)
    frame, mark = one(browser, ".scroller").rect, one(browser, ".note.marked.now").rect
    assert frame["x"] <= mark["x"] <= frame["x"] + frame["width"]


def test_the_slider_steps_through_the_run_and_says_what_happens(visit: Visit, claims: Path) -> None:
    browser = visit(claims)
    one(browser, ".systems a").click()
    one(browser, ".evidence a").click()
    slider = one(browser, ".stepper input")
    said = []
    for _ in range(5):
        slider.send_keys(Keys.ARROW_LEFT)
        said.append(one(browser, ".step").text)
        assert said[-1].startswith(slider.get_attribute("aria-valuetext"))
    assert len(set(said)) == 5
    assert browser.find_elements(By.CSS_SELECTOR, ".later")


def test_what_the_story_quotes_leads_to_where_it_is_drawn(visit: Visit, claims: Path) -> None:
    browser = visit(claims, anchor="#case-1")
    one(browser, ".quoted button").click()
    assert "n1 acknowledged" in one(browser, ".story").text
    assert "n1: " in one(browser, ".step").text
    assert browser.find_elements(By.CSS_SELECTOR, ".note.marked.now")


def test_each_row_of_a_counterexample_leads_to_its_operation(visit: Visit, hebrew: Path) -> None:
    browser = visit(hebrew)
    for row, action in zip(browser.find_elements(By.CSS_SELECTOR, ".quoted button"), ("write", "read"), strict=True):
        row.click()
        assert f"{action}(" in one(browser, ".step").text


def test_a_message_shows_its_body_under_the_mouse(visit: Visit, claims: Path) -> None:
    browser = visit(claims)
    one(browser, ".systems a").click()
    one(browser, ".evidence a").click()
    webdriver.ActionChains(browser).move_to_element(one(browser, ".message .tip")).perform()
    assert "body" in one(browser, ".card").text


def test_everything_can_be_done_with_keys_alone(visit: Visit, claims: Path) -> None:
    browser = visit(claims)

    def press(*keys: str) -> None:
        webdriver.ActionChains(browser).send_keys(*keys).perform()

    def tab_to(selector: str) -> None:
        for _ in range(40):
            press(Keys.TAB)
            focused = browser.switch_to.active_element
            if browser.execute_script("return arguments[0].matches(arguments[1])", focused, selector):
                assert browser.execute_script("return getComputedStyle(arguments[0]).outlineStyle", focused) != "none"
                return
        raise AssertionError(f"no way to {selector}")

    tab_to(".systems a")
    press(Keys.ENTER)
    tab_to(".evidence a")
    press(Keys.ENTER)
    tab_to(".stepper input")
    press(Keys.HOME, Keys.ARROW_RIGHT)
    assert "Step 1 of" in one(browser, ".step").text
    tab_to(".scroller")
    press(Keys.END)
    last = one(browser, ".step").text
    tab_to(".steps summary")
    press(Keys.ENTER)
    rows = WebDriverWait(browser, 5).until(lambda _: browser.find_elements(By.CSS_SELECTOR, ".steps tbody tr"))
    assert rows[-1].text.split()[0] == last.split()[1]
    tab_to(".plan summary")
    press(Keys.ENTER)
    assert '"system":"raft-kv"' in one(browser, ".plan pre").text


@pytest.mark.parametrize("width", [1280, 400])
def test_a_filter_shows_what_it_says_and_says_what_it_hides(width: int, visit: Visit, claims: Path) -> None:
    browser = visit(claims, width=width)

    def left() -> list[str]:
        return [row.text for row in browser.find_elements(By.CSS_SELECTOR, ".chapter tbody tr") if row.is_displayed()]

    told = one(browser, ".filters output")
    assert (told.text, len(left())) == ("2 rows", 0)
    one(browser, "select[name=variant]").send_keys("as-written")
    assert told.text == "1 of 2 rows; the others are hidden by the variant as-written. Show all"
    assert ["bank.all_or_none" in row for row in left()] == [True]
    one(browser, "input[type=search]").send_keys("raft")
    assert told.text.startswith("No row matches; all 2 are hidden by the words “raft” and the variant as-written.")
    assert left() == []
    told.find_elements(By.TAG_NAME, "button")[1].click()
    assert ["raft.durable" in row for row in left()] == [True]
    told.find_elements(By.TAG_NAME, "button")[-1].click()
    for summary in browser.find_elements(By.CSS_SELECTOR, ".chapter > summary"):
        summary.click()
    assert len(left()) == 2


def test_a_cell_unfolds_its_claims_and_a_run_leads_back_to_them(visit: Visit, claims: Path) -> None:
    browser = visit(claims)
    for cell, claim in ((".finding", "bank.all_or_none"), (".refuted", "raft.durable"), (".refuted", "raft.durable")):
        one(browser, f".systems {cell}").click()
        assert one(browser, ".chapter code").text == claim
        assert one(browser, ".statement").text.startswith("Refuted for ")
        assert one(browser, ".filters output").text.startswith("1 of 2 rows; the others are hidden by the cell")
    browser = visit(claims, anchor="#case-1")
    one(browser, ".back").click()
    WebDriverWait(browser, 5).until(lambda _: browser.find_element(By.ID, "raft.durable").is_displayed())


def test_messages_are_named_on_their_arrows(visit: Visit, claims: Path) -> None:
    browser = visit(claims, anchor="#case-1")
    names = [text.text for text in browser.find_elements(By.CSS_SELECTOR, ".sheet .message .type")]
    assert {"append_entries", "appended", "write", "answer"} <= set(names)


def test_an_order_leads_through_the_operations_to_the_one_that_fits_nowhere(visit: Visit, foreign: Path) -> None:
    browser = visit(foreign)
    points = browser.find_elements(By.CSS_SELECTOR, ".sheet .order circle")
    bars = {bar.text: bar.rect for bar in browser.find_elements(By.CSS_SELECTOR, ".sheet .operation")}
    assert [point.get_attribute("class") for point in points][-1] == "stuck"
    places = [point.rect["x"] + point.rect["width"] / 2 for point in points]
    assert places == sorted(places)
    stale = max(bars.values(), key=lambda bar: bar["x"])
    assert stale["x"] <= places[-1] <= stale["x"] + stale["width"]


def test_latency_and_rate_are_drawn_with_bands_where_faults_were_in_force(visit: Visit, long: Path) -> None:
    browser = visit(long)
    told = "5,001 operations in 49.99 s. Latency: median 5 ns, 95th percentile 5 ns, maximum 5 ns."
    assert one(browser, ".over-time figcaption").text == told
    assert one(browser, ".chart .dots.ok")
    assert one(browser, ".chart .bandname").text == "partition n1 | n2"


def test_text_from_the_right_does_not_move_its_neighbours(visit: Visit, hebrew: Path) -> None:
    browser = visit(hebrew)
    script = """
    const text = [...document.querySelectorAll(".quoted button")].find((each) => each.textContent.includes("write")).firstChild;
    const place = (letter) => { const range = document.createRange(); const at = text.data.indexOf(letter);
      range.setStart(text, at); range.setEnd(text, at + 1); return range.getBoundingClientRect().left; };
    return ["(", "\u05d1", "\u05d0", ")"].map(place);
    """
    places = browser.execute_script(script)
    assert places == sorted(places)


@pytest.mark.parametrize("dark", [False, True])
@pytest.mark.parametrize("width", [1280, 400])
@pytest.mark.parametrize(
    ("page", "anchor"),
    [("claims", ""), ("claims", "#case-1"), ("foreign", ""), ("long", ""), ("recorded", ""), ("service", "")],
)
def test_nothing_sticks_out_and_all_text_is_legible(
    page: str, anchor: str, width: int, *, dark: bool, visit: Visit, request: pytest.FixtureRequest
) -> None:
    browser = visit(request.getfixturevalue(page), anchor=anchor, width=width, dark=dark)
    assert browser.execute_script("return document.documentElement.scrollWidth") <= width
    assert min(browser.execute_script(CONTRAST)) >= 4.5


def test_a_history_of_others_is_drawn_without_nodes(visit: Visit, foreign: Path) -> None:
    browser = visit(foreign)
    assert [name.text for name in browser.find_elements(By.CSS_SELECTOR, ".names text")] == ["process 0", "process 1"]
    assert len(browser.find_elements(By.CSS_SELECTOR, ".operation.marked")) >= 2


def test_nothing_that_a_history_says_is_run(visit: Visit, tmp_path: Path) -> None:
    evil = "</script><script>hacked = 1</script><img src=x onerror='hacked = 2'>\u2028`${hacked = 3}`"
    said: dict[str, Any] = {"action": evil, "key": evil, "value": evil, "session": evil, "node": evil}
    began = Event(process=0, kind=Kind.INVOKE, **said)
    ended = Event(process=0, kind=Kind.INFO, error=evil, **said)
    history = History.of_events([began, Event(process=evil, kind=Kind.INFO, action=evil, value=evil), ended])
    anomaly = {"kind": evil, "operations": [0], "story": [evil, f"  {evil}"], "facts": [], "graph": [[0, evil, evil]]}
    verdict = {"verdict": "refuted", "checker": evil, "method": evil, "operations": 1, "reason": "", "notes": [evil]}
    told = {**verdict, "claim": evil, "evidence": {}, "anomaly": anomaly}
    trace = Trace([Note(0, "c0", "send", (1, evil, evil, Map({evil: evil})))], nodes=[evil])
    page = tmp_path / "evil.html"
    page.write_bytes(report_on([ReportInput(path=evil, history=history, verdicts=[told], trace=trace)]))
    browser = visit(page)
    one(browser, ".steps summary").click()
    for line in browser.find_elements(By.CSS_SELECTOR, ".steps tbody button"):
        line.click()
        assert "</script>" in one(browser, ".below").text
    webdriver.ActionChains(browser).move_to_element(one(browser, ".sheet .operation")).perform()
    assert "onerror" in one(browser, ".card").text
    assert browser.execute_script("return typeof hacked") == "undefined"


def test_a_long_history_is_seen_from_far_away_and_from_near(visit: Visit, long: Path) -> None:
    browser = visit(long)
    partition = next(row for row in browser.find_elements(By.CSS_SELECTOR, ".windows tr") if "partition" in row.text)
    assert "33.3 %" in partition.text
    assert browser.find_elements(By.CSS_SELECTOR, ".operation.marked")
    partition.find_element(By.TAG_NAME, "button").click()
    assert "Operations 1,001 to 1,120 of 5,001" in one(browser, ".picture .tools output").text


def texts(browser: webdriver.Chrome, selector: str) -> list[str]:
    return [element.text for element in browser.find_elements(By.CSS_SELECTOR, selector) if element.is_displayed()]


def report_file(folder: Path, text: str) -> Path:
    history = parse(text)
    item = ReportInput(path="history.txt", history=history, verdicts=[describe(assess(history).verdict)])
    path = folder / "report.html"
    path.write_bytes(report_on([item]))
    return path


def test_every_case_of_a_verification_opens_without_an_error(visit: Visit, cap: Path) -> None:
    browser = visit(cap)
    cases = browser.find_elements(By.CSS_SELECTOR, ".case")
    assert len(cases) > 5
    for case in cases:
        name = case.get_attribute("id")
        browser.execute_script("location.hash = arguments[0]", name)
        WebDriverWait(browser, 30, 0.05).until(lambda _, case=case: case.find_elements(By.CSS_SELECTOR, ".sheet *"))
        assert browser.get_log("browser") == [], name


def test_a_counterexample_of_one_operation_is_drawn(visit: Visit, tmp_path: Path) -> None:
    browser = visit(report_file(tmp_path, "0 invoke write 1\n0 fail write\n1 invoke read\n1 ok read 1"))
    assert len(browser.find_elements(By.CSS_SELECTOR, ".sheet .order circle")) == 1
    assert browser.get_log("browser") == []


@pytest.mark.parametrize("width", [1280, 375])
@pytest.mark.parametrize("reads", [100, 1000], ids=["whole", "with an overview"])
def test_a_long_history_opens_at_its_wrong_result(visit: Visit, tmp_path: Path, reads: int, width: int) -> None:
    lines = ["0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write", *["1 invoke read\n1 ok read 2"] * reads]
    lines += ["2 invoke read\n2 ok read 1", *["1 invoke read\n1 ok read 2"] * 30]
    browser = visit(report_file(tmp_path, "\n".join(lines)), width=width)
    assert "process 2: read() completes: 1" in one(browser, ".step").text
    frame, bar = one(browser, ".scroller").rect, one(browser, ".operation.marked.now").rect
    assert frame["x"] <= bar["x"] <= frame["x"] + frame["width"] - bar["width"]


def test_a_key_far_from_the_anomaly_has_its_operations(visit: Visit, long: Path) -> None:
    browser = visit(long)
    key = one(browser, ".picture input[type=search]")
    key.clear()
    key.send_keys("k3")
    assert one(browser, ".picture .tools output").text == "Operations 1 to 50 of 50"
    key.send_keys("x")
    assert one(browser, ".picture .tools output").text == "No operations on this key"
    assert texts(browser, ".sheet .operation") == []


@pytest.mark.parametrize("result", ["", "null", "{}"], ids=["nothing", "null", "its argument"])
def test_a_write_has_one_result(visit: Visit, tmp_path: Path, result: str) -> None:
    writes = [f"0 invoke write {value}\n0 ok write {result.format(value)}" for value in (1, 2)]
    browser = visit(report_file(tmp_path, "\n".join([*writes, "1 invoke read\n1 ok read 1"])))
    assert "An order that explains" in one(browser, ".story").text
    assert set(re.findall(r"write\(\d\) (?:->|→) (\w+)", one(browser, ".case").text)) == {"ok"}


def test_the_arrow_keys_step_after_a_click_on_a_cited_operation(visit: Visit, foreign: Path) -> None:
    browser = visit(foreign)
    one(browser, ".quoted button").click()
    number = int(one(browser, ".step").text.split()[1])
    webdriver.ActionChains(browser).send_keys(Keys.ARROW_RIGHT).perform()
    assert one(browser, ".step").text.startswith(f"Step {number + 1} of")
    assert "an operation of the anomaly" in one(browser, ".picture .legend").text


def test_a_service_has_one_unit_of_time_one_name_for_a_client_and_no_raw_names(visit: Visit, service: Path) -> None:
    browser = visit(service)
    one(browser, ".steps summary").click()
    WebDriverWait(browser, 5).until(lambda _: browser.find_elements(By.CSS_SELECTOR, ".steps tbody tr"))
    row = browser.find_elements(By.CSS_SELECTOR, ".quoted button")[1]
    row.click()
    assert row.text.startswith("2. c1 ")
    assert ', 4.000000s: c1: get("x")' in one(browser, ".step").text
    text = browser.execute_script("return document.querySelector('.case').innerText")
    assert "reads_find_a_value(run) →" in text
    assert re.findall(r"\d ms\b|process \d|`|upheld\.\w+", text) == []


def test_the_events_of_a_service_can_be_limited_to_one_node(visit: Visit, service: Path) -> None:
    browser = visit(service)
    one(browser, ".events summary").click()
    everything = texts(browser, ".account td:nth-child(2)")
    choice = Select(one(browser, ".events select"))
    choice.select_by_visible_text("n2")
    assert texts(browser, ".account td:nth-child(2)") == [each for each in everything if "n2" in each or not each]
    assert "main events" in one(browser, ".events output").text
    choice.select_by_visible_text("all")
    assert texts(browser, ".account td:nth-child(2)") == everything
    assert "a client" in one(browser, ".events .legend").text


def test_each_node_of_a_service_has_its_command_and_output(visit: Visit, service: Path) -> None:
    browser = visit(service)
    for summary in browser.find_elements(By.CSS_SELECTOR, ".nodes summary"):
        summary.click()
    assert texts(browser, ".nodes div > code") == ["python forgetful.py {port}"] * 2
    first, second = texts(browser, ".nodes pre")
    assert re.fullmatch(r"0\.5\d+s \| stored x\n1\.000000s crash.*\n2\.000000s restarts", first)
    assert re.fullmatch(r"3\.\d+s \| stored y", second)


def test_the_events_of_a_service_fit_on_a_phone(visit: Visit, service: Path) -> None:
    browser = visit(service, width=375)
    one(browser, ".events summary").click()
    for table in browser.find_elements(By.CSS_SELECTOR, ".account"):
        assert table.get_property("scrollWidth") == table.get_property("clientWidth")
