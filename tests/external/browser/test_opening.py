"""The first screen of a report has the verdict, the start of its explanation, and the violation, which is selected."""

from dataclasses import replace
from pathlib import Path

import pytest
from selenium.webdriver.common.by import By

from upheld import parse
from upheld.histories.trace import CITED, OUTPUT, Note, Trace
from upheld.reports.inputs import ReportInput, load_run
from upheld.reports.page.write import report_on

CORPUS = Path(__file__).resolve().parents[3] / "histories" / "corpus"
WINDOWS = {"phone": {"width": 375, "height": 667}, "laptop": {"width": 1280, "height": 720}}
in_each_window = pytest.mark.parametrize("window", WINDOWS.values(), ids=WINDOWS)

READ_PAGE = """
const texts = (selector) => [...document.querySelectorAll(selector)].map((each) => each.textContent.trim());
const read = () => ({
  overflow: document.documentElement.scrollWidth - document.documentElement.clientWidth,
  scrolled: scrollY,
  isRefuted: texts(".story .verdict.refuted").length > 0,
  hasCitations: texts(".sheet .marked").length > 0,
  selected: texts(".sheet .now"),
  selectedCitations: texts(".sheet .now.marked"),
  cycle: texts(".cycle .transaction b"),
  status: texts("output.step")[0],
});
requestAnimationFrame(() => requestAnimationFrame(() => arguments[0](read())));
"""


@pytest.fixture(scope="module")
def frame(chromium):
    """The ID of the browser's frame, with a blank page."""
    chromium.get("about:blank")
    return chromium.execute_cdp_cmd("Page.getFrameTree", {})["frameTree"]["frame"]["id"]


@pytest.fixture
def open_page(chromium, frame, assert_in_view):
    """`open_page(path, window)`: checks the first screen of a page, and returns what `READ_PAGE` finds."""

    def check(path, window):
        size = {**window, "deviceScaleFactor": 1, "mobile": False}
        chromium.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        # Replacing the document costs a fraction of a navigation.
        content = {"frameId": frame, "html": path.read_text(encoding="utf-8")}
        chromium.execute_cdp_cmd("Page.setDocumentContent", content)
        page = chromium.execute_async_script(READ_PAGE)
        assert chromium.get_log("browser") == []
        assert page["status"], "the script has run"
        assert (page["overflow"], page["scrolled"]) == (0, 0)
        if page["isRefuted"]:
            assert len(page["selected"]) == 1
            assert page["selectedCitations"] or not page["hasCitations"]
            assert_in_view(".case h1", ".story .verdict", ".story p", ".sheet .now")
        if page["cycle"]:
            assert any(f": {name} " in page["status"] for name in page["cycle"])
        return page

    return check


@pytest.mark.parametrize("path", sorted(CORPUS.rglob("*.jsonl")), ids=lambda path: path.relative_to(CORPUS).as_posix())
def test_each_file_of_the_corpus_opens_on_its_violation(path, report, open_page):
    written = report(path)
    for window in WINDOWS.values():
        page = open_page(written, window)
        assert page["isRefuted"] or path.parent.name != "refuted"


@pytest.mark.parametrize(
    "options",
    [
        "--operations 12 --anomaly stale-read --seed 1",
        "--operations 20000 --anomaly stale-read --model kv --keys 9 --seed 1",
        "--operations 5000 --anomaly stale-read --pending 0.02 --failing 0.02 --processes 20 --seed 3",
        "--operations 300 --anomaly G-single --model list-append --seed 1",
        "--operations 3000 --anomaly G-single --model list-append --processes 25 --seed 2",
    ],
)
def test_a_generated_history_opens_on_its_violation(options, upheld, report, open_page):
    assert upheld("generate", "history.jsonl", *options.split()).status == 0
    written = report("history.jsonl")
    for window in WINDOWS.values():
        page = open_page(written, window)
        assert page["selectedCitations"]
        assert bool(page["cycle"]) == ("G-single" in options)


@in_each_window
def test_a_compose_project_opens_on_its_failed_property(window, compose, open_page):
    assert open_page(compose, window)["selectedCitations"][0].startswith("charged_once(run)")


@in_each_window
def test_a_service_opens_on_its_violation(window, service, open_page):
    assert open_page(service, window)["selectedCitations"]


@in_each_window
def test_the_debugger_opens_with_its_step_in_view(window, recorded, visit, assert_in_view):
    visit(recorded, **window)
    assert_in_view(".case h1", ".story p", ".sheet .recorded.now")


@in_each_window
def test_a_case_among_several_opens_on_its_violation(window, claims, visit, assert_in_view):
    visit(claims, anchor="#case-1", **window)
    assert_in_view("#case-1 h1", "#case-1 .story p", "#case-1 .sheet .marked.now")


def refute(folder, cited, trace=(), history="", story=("Two nodes lead.",)):
    """Return the page of a failure that cites these notes."""
    facts = [[note.time, note.node, note.kind, list(note.facts)] for note in cited]
    anomaly = {"kind": "two-leaders", "operations": [], "story": list(story), "facts": facts, "graph": []}
    verdict = {"verdict": "refuted", "checker": "c", "method": "", "operations": 0, "reason": "", "notes": []}
    item = ReportInput(
        path="history.jsonl",
        history=parse(history),
        verdicts=[{**verdict, "evidence": {}, "anomaly": anomaly}],
        trace=Trace(trace, nodes=sorted({note.node for note in trace})),
    )
    (folder / "page.html").write_bytes(report_on([item]))
    return folder / "page.html"


LEADERS = [Note(5, "n01", "leads", (1,)), Note(900, "n30", "leads", (1,))]
STARTS = [Note(0, f"n{number:02}", "start") for number in range(1, 31)]


@in_each_window
@pytest.mark.parametrize("trace", [[], [*STARTS, *LEADERS]], ids=["only the verdict has them", "thirty nodes"])
def test_a_failure_without_clients_opens_on_its_last_cited_note(window, trace, tmp_path, open_page, chromium):
    page = open_page(refute(tmp_path, LEADERS, trace), window)
    assert page["status"].endswith("n30: leads (term 1)")
    assert page["selectedCitations"] == ["leads (term 1)"]
    assert len(chromium.find_elements(By.CSS_SELECTOR, ".sheet .note.marked")) == 2


@in_each_window
@pytest.mark.parametrize("time", [0, 4_005, 10**6], ids=["before", "between", "after"])
def test_a_cited_note_is_found_among_many_operations(window, time, tmp_path, open_page):
    history = "\n".join(f"0 invoke read time={10 * at + 1}\n0 ok read 1 time={10 * at + 2}" for at in range(900))
    cited = [Note(time, "n1", "leads", (1,))]
    assert open_page(refute(tmp_path, cited, cited, history), window)["selectedCitations"] == ["leads (term 1)"]


@in_each_window
def test_a_failure_that_cites_nothing_opens_at_its_end(window, tmp_path, open_page):
    assert open_page(refute(tmp_path, [], LEADERS), window)["status"].endswith("n30: leads (term 1)")


def test_what_is_cut_off_to_fit_the_screen_can_be_unfolded(tmp_path, open_page, chromium):
    story = [f"Line {number}." for number in range(60)]
    open_page(refute(tmp_path, LEADERS, [*STARTS, *LEADERS], story=story), WINDOWS["laptop"])
    buttons = chromium.find_elements(By.CSS_SELECTOR, ".uncut")
    assert [button.text for button in buttons] == ["Show the whole explanation ▾", "Show all lanes ▾"]
    for button in buttons:
        button.click()
    for part in chromium.find_elements(By.CSS_SELECTOR, ".explanation, .frame"):
        assert part.get_property("scrollHeight") == part.get_property("clientHeight")


@in_each_window
def test_a_failed_property_opens_on_the_line_that_it_cites(window, tmp_path, open_page):
    run = load_run(Path(__file__).with_name("compose_run"))
    line = next(note for note in run.trace.of_kind(OUTPUT) if "POST /orders" in str(note.facts))
    citation = Note(run.trace[-1].time, "observer", CITED, (line.time, line.node, *line.facts))
    trace = Trace([*run.trace, citation], nodes=run.trace.nodes)
    (tmp_path / "page.html").write_bytes(report_on([replace(run, trace=trace)]))
    assert "storefront: prints" in open_page(tmp_path / "page.html", window)["status"]


def test_the_check_of_a_page_notices_an_error_in_the_console(tmp_path, open_page):
    path = refute(tmp_path, LEADERS)
    path.write_bytes(path.read_bytes().replace(b'"faults":[]', b'"faults":null'))
    with pytest.raises(AssertionError, match="SEVERE"):
        open_page(path, WINDOWS["phone"])


def test_a_history_with_nothing_to_draw_says_so(tmp_path, visit):
    browser = visit(refute(tmp_path, [], history="phases info storm"))
    assert browser.find_element(By.CSS_SELECTOR, "output.step").text == "There are no operations or notes to draw."
    assert not browser.find_element(By.CSS_SELECTOR, ".frame").is_displayed()
