"""The debugger in the report: stepping, the state of the nodes, links between steps, long runs and hostile text."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias

import pytest
from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from upheld import parse
from upheld.histories.steps import (
    Branch,
    Change,
    Effect,
    Function,
    KeyStep,
    Line,
    Raised,
    Selection,
    SentMessage,
    Step,
    StepRecord,
    Suspect,
    format_tree,
)
from upheld.histories.trace import Note, Trace
from upheld.reports.inputs import ReportInput
from upheld.reports.page.write import report_on

Visit: TypeAlias = Callable[..., webdriver.Chrome]

SOURCE = """\
def on_message(self, sender, message, out):
    if message.number < 0:
        return
    self.count = message.number
    out.send(sender, Ball(self.count + 1))
"""
EVIL = "</script><script>hacked = 1</script><img src=x onerror='hacked = 2'>\u202e`${hacked = 3}`"


def ping_pong(length: int, text: str = "plain") -> ReportInput:
    """Return a run in which n1 takes the odd steps and n2 the even ones. Each handles the previous step's message.

    A node sets `count` to the step's number. In every tenth step n2 also logs and stores it, and syncs in its next step.
    """
    memory = Branch(text, {".count": "0", ".log": Branch("dict"), ".name": text})
    steps, messages = [], []
    for number in range(1, length + 1):
        node, other = ("n1", "n2") if number % 2 else ("n2", "n1")
        step = Step(number, number * 10**6, node, "start", changes=(Change((), None, memory),))
        if number > 2:
            step.kind, step.name, step.message, step.cause, step.ran = "message", text, number - 2, number - 1, 0
            step.changes = (Change((".count",), str(number - 2), str(number), Line(0, 13)),)
        if number % 10 == 0:
            step.changes += (Change((".log", f"[{number}]"), None, text),)
            step.unsynced, step.timers = {text: str(number)}, {text: number * 10**6 + 2 * 10**6}
        if number % 10 == 2 and number > 10:
            step.synced, step.unsynced, step.timers = {text: str(number - 2)}, {text: None}, {text: None}
        step.effects = (Effect("send", other, line=Line(0, 14), applied=number, message=number - 1),)
        message = SentMessage(node, other, text, f"Ball({number}, {text})", number, "in-flight", left=number)
        if number == 1:
            message.fate, message.reason, message.gone = "dropped", text, 1
        elif number < length:
            message.fate, message.deliveries, message.gone = "delivered", (number + 1,), number + 1
        steps.append(step)
        messages.append(message)
    steps[-1].raised = Raised(text, text)
    record = StepRecord(
        steps=tuple(steps),
        messages=tuple(messages),
        functions=(Function(text, f"{text}.py", 10, f"{SOURCE}    # {text}"),),
        line_lists=((Line(0, 11), Line(0, 13), Line(0, 14)),),
        selections={"c": Selection(length - 5, (KeyStep(length - 5, "noted", text), KeyStep(10, "wrote", "log", 20)))},
    )
    anomaly = {"kind": "stuck", "operations": [], "story": ["It is stuck."], "facts": [], "graph": []}
    verdict = {"verdict": "refuted", "checker": "c", "method": "m", "operations": 0, "reason": "", "notes": []}
    return ReportInput(
        path="history.jsonl",
        history=parse(""),
        verdicts=[{**verdict, "claim": "c", "evidence": {}, "anomaly": anomaly}],
        trace=Trace([Note(10**6, "n1", "start"), Note(2 * 10**6, "n2", "start")], nodes=["n1", "n2"]),
        steps=record,
    )


class Page:
    """An open report, with the actions of a user."""

    def __init__(self, browser: webdriver.Chrome) -> None:
        self.browser = browser

    def find(self, selector: str) -> Any:
        return self.browser.find_element(By.CSS_SELECTOR, selector)

    def texts(self, selector: str) -> list[str]:
        script = "return [...document.querySelectorAll(arguments[0])].map((each) => each.textContent)"
        return [" ".join(text.split()) for text in self.browser.execute_script(script, selector)]

    @property
    def number(self) -> int:
        """The current step, on which the status line, the slider, the list and the panel must agree."""
        number = int(self.texts("output.step")[0].split()[1].rstrip(":"))
        assert self.find(".stepper input").get_attribute("value") == str(number - 1)
        assert self.texts(".step-list [aria-current] b") == [str(number)]
        assert self.texts(".call h3")[0].startswith(f"{number}. ")
        return number

    def press(self, keys: str, *, shift: bool = False) -> int:
        actions = webdriver.ActionChains(self.browser)
        if shift:
            actions.key_down(Keys.SHIFT)
        actions.send_keys(keys).key_up(Keys.SHIFT).perform()
        return self.number

    def click(self, selector: str, text: str) -> int:
        buttons = self.browser.find_elements(By.CSS_SELECTOR, f"{selector} button")
        next(button for button in buttons if text in button.text).click()
        return self.number

    def slide(self, number: int) -> None:
        script = "arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))"
        self.browser.execute_script(script, self.find(".stepper input"), number - 1)


@pytest.fixture
def open_run(visit: Visit, tmp_path: Path) -> Callable[[ReportInput], Page]:
    def open_report(run: ReportInput) -> Page:
        path = tmp_path / "report.html"
        path.write_bytes(report_on([run]))
        return Page(visit(path))

    return open_report


@pytest.fixture
def page(open_run: Callable[[ReportInput], Page]) -> Page:
    return open_run(ping_pong(40))


def test_the_report_opens_at_the_suspected_line(open_run: Callable[[ReportInput], Page]) -> None:
    run = ping_pong(40)
    assert run.steps is not None
    suspect = Suspect(10, "last-write", Line(0, 13), "count", 20)
    run.steps.selections["c"] = Selection(35, run.steps.selections["c"].steps[::-1], suspect)
    page = open_run(run)
    assert (page.number, page.texts(".line.suspected > span")) == (10, ["13"])
    assert page.texts(".call .suspicion") == ["Suspected cause: step 10 is the last to write count."]
    assert [page.press(key) for key in "vc"] == [35, 10]


def test_an_old_record_opens_at_its_first_key_step_with_the_other_steps_folded(page: Page) -> None:
    assert page.number == 35
    assert page.texts(".step-list .matters b") == ["10", "35"]
    assert page.texts(".step-list .fold span") == ["9 other steps", "24 other steps", "5 other steps"]
    assert page.texts(".sheet .recorded text") == ["10", "35"]
    page.click(".fold", "24 other")
    assert page.texts(".step-list li:not(.fold) b") == [str(number) for number in range(10, 36)]


def test_keys_step_through_all_steps_the_steps_that_matter_and_one_node(page: Page) -> None:
    assert [page.press(key) for key in (Keys.RIGHT, Keys.LEFT, Keys.LEFT)] == [36, 35, 34]
    assert [page.press(key, shift=True) for key in (Keys.LEFT, Keys.LEFT, Keys.RIGHT)] == [32, 30, 32]
    assert [page.press(key) for key in "ppnnpv"] == [10, 10, 35, 35, 10, 35]
    page.find(".stepper input").send_keys(Keys.RIGHT)
    assert page.number == 36
    page.find(".scroller").send_keys(Keys.HOME, Keys.LEFT)
    assert page.number == 1
    assert page.press(Keys.END + Keys.RIGHT) == 40


def test_a_step_shows_its_changes_disk_timers_messages_and_source(page: Page) -> None:
    page.slide(20)
    assert page.texts("[data-node=n2] .memory .changed") == ["count 18 20", "[20] plain"]
    assert page.texts("[data-node=n1] .changed") == []
    assert page.texts(".unsynced .field, .synced .field") == ["plain 20", "plain 10"]
    assert page.texts(".timers .field") == ["plain at 22 ms"]
    assert page.texts(".network li") == ["n2 → n1 Ball(20, plain) sent in step 20, handled in step 21"]
    assert page.texts(".line.ran > span") == ["11", "13", "14"]
    assert page.texts(".line.acts em") == ["changes count", "send"]
    page.press(Keys.RIGHT, shift=True)
    assert page.texts(".unsynced .field, .synced .field") == ["plain is no longer pending", "plain 10 20"]
    page.slide(9)
    assert page.texts("[data-node=n2] .field") == ["count 8", "log {}"]


def test_a_guessed_line_a_tuple_of_one_and_a_long_name(open_run: Callable[[ReportInput], Page]) -> None:
    run = ping_pong(30, "long" * 40)
    assert run.steps is not None
    single = Branch("tuple", {"[0]": Branch("list")})
    run.steps.step(25).changes = (Change((".count",), "23", single, Line(0, 13), is_line_guessed=True),)
    page = open_run(run)
    assert page.texts(".call .location")[0].endswith(".py:13?")
    assert page.texts(".line.acts em")[0] == "may change count"
    assert page.texts("[data-node=n1] .memory ins") == ["([],)"]
    steps = page.find(".step-list")
    assert steps.get_property("scrollWidth") == steps.get_property("clientWidth")


def test_a_click_on_a_field_goes_to_the_step_that_last_changed_it(page: Page) -> None:
    assert [page.click("[data-node=n2]", "log") for _ in range(4)] == [30, 20, 10, 2]
    assert [page.press("b") for _ in range(4)] == [10, 20, 30, 35]
    assert page.click("[data-node=n2] .synced", "plain") == 32
    assert page.press(Keys.ENTER) == 22, "the field keeps the focus"


def test_a_click_on_a_message_goes_to_its_delivery_or_its_send(page: Page) -> None:
    assert page.click(".call p", "step") == 34
    assert page.click(".call li", "step") == 35
    assert page.click(".network", "step 36") == 36
    arrow = page.browser.find_elements(By.CSS_SELECTOR, ".sheet .message")[29]
    visited = []
    for _ in range(2):
        page.browser.execute_script("arguments[0].dispatchEvent(new Event('click', {bubbles: true}))", arrow)
        visited.append(page.number)
    assert visited == [31, 30]


def test_a_message_in_flight_at_the_end_is_not_lost(page: Page) -> None:
    assert (len(page.texts(".sheet .message.lost")), len(page.texts(".sheet .message.in-flight"))) == (1, 1)
    page.slide(40)
    assert page.texts(".network .outcome") == ["sent in step 40, in flight at the end"]


def test_a_liveness_failure_links_what_each_node_repeats(page: Page) -> None:
    assert page.texts(".activity th") == ["n1", "n2"]
    assert page.click(".activity", "step") == 39


def test_a_long_run_renders_only_what_is_near_the_current_step(open_run: Callable[[ReportInput], Page]) -> None:
    page = open_run(ping_pong(20_000))
    count = "return document.querySelectorAll('*').length"
    for keys, number in (("", 19_995), ("p", 10), (Keys.RIGHT, 11), ("v" + Keys.LEFT * 5, 19_990)):
        assert page.press(keys) == number
        assert len(page.texts(".sheet .recorded.now")) == 1
        assert page.browser.execute_script(count) < 4_000
    assert page.texts("[data-node=n2] .memory .changed") == ["count 19988 19990", "[19990] plain"]
    page.click(".fold", "19,979 other")
    assert page.browser.execute_script(count) < 4_000


def test_values_and_source_stay_text(open_run: Callable[[ReportInput], Page]) -> None:
    page = open_run(ping_pong(40, EVIL))
    page.click("[data-node=n1]", "set only at the start")
    page.slide(40)
    for panel in (
        ".step-list",
        ".call",
        ".line:last-child",
        "[data-node=n1] .memory",
        ".synced",
        ".timers",
        ".network",
    ):
        assert EVIL.replace("\u202e", "\\u202e") in page.texts(panel)[0], panel
    assert page.texts("img") == []
    assert page.browser.execute_script("return typeof hacked") == "undefined"


def test_the_state_of_a_real_run_agrees_with_its_record(
    recorded: Path, recorded_run: ReportInput, visit: Visit
) -> None:
    page, record = Page(visit(recorded)), recorded_run.steps
    assert record is not None
    assert page.number == record.selections["raft.durable"].opening
    assert page.press("v") == record.selections["raft.durable"].violation
    assert any(".sync()" in line or ".note(" in line for line in page.texts(".line.acts"))
    for number in [*range(len(record.steps), 0, -9), *range(1, len(record.steps), 13)]:
        page.slide(number)
        node = record.step(number).node
        state = record.state_at(node, number)
        assert page.texts(".network header span") == [str(len(record.in_flight(number)))]
        for part in ("synced", "unsynced", "timers"):
            assert page.texts(f".current .{part} .field > .link") == list(getattr(state, part)), (number, part)
        fields = state.memory.items if isinstance(state.memory, Branch) else {}
        scalar = ".current .memory > .field:not(:has(.twist))"
        names, values = page.texts(f"{scalar} > .link"), page.texts(f"{scalar} > :is(span, ins)")
        assert values == [format_tree(fields[f".{name}"], 1000) for name in names], number


def test_a_sync_shows_the_effects_that_waited_for_it(recorded: Path, recorded_run: ReportInput, visit: Visit) -> None:
    page, record = Page(visit(recorded)), recorded_run.steps
    assert record is not None
    waits = ((step.number, effect.applied) for step in record.steps for effect in step.effects if effect.kind == "send")
    call, synced = next((number, applied) for number, applied in waits if applied and applied > number)
    page.slide(call)
    assert page.click(".call", f"step {synced}") == synced
    assert f"from step {call}" in page.texts(".call .outcome")
    assert "send" in page.texts(".line.acts em")


def test_a_cited_note_leads_to_the_step_that_recorded_it(recorded: Path, visit: Visit) -> None:
    page = Page(visit(recorded))
    page.click(".quoted", "acknowledged")
    assert page.texts(".call h3")[0].split()[1] == "n1"
    assert page.texts(".sheet .recorded.now") != []
    assert "notes acknowledged" in page.texts(".call")[0]


def test_keys_move_only_the_run_that_is_open(visit: Visit, tmp_path: Path) -> None:
    path = tmp_path / "report.html"
    path.write_bytes(report_on([ping_pong(40), ping_pong(30)]))
    page = Page(visit(path, anchor="#case-1"))
    page.find("#case-1 .back").click()
    page.find("a[href='#case-2']").click()
    page.find("#case-2 .scroller").send_keys(Keys.LEFT)
    assert page.texts(".step-list [aria-current] b") == ["35", "24"]
