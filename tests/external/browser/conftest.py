"""A browser without a window, and pages to open in it."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from selenium import webdriver
from selenium.webdriver.chrome.service import Service

from upheld import parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import describe
from upheld.claims.registry import open_registry
from upheld.claims.replay import replay
from upheld.claims.worlds import SimulatorWorld
from upheld.harness.campaigns.store import Store
from upheld.harness.world import ReplayOptions
from upheld.reports.inputs import ReportInput, load_run, load_runs
from upheld.reports.page.write import report_on, report_on_claims

CORPUS = Path(__file__).resolve().parents[3] / "histories" / "corpus"
FAILURES = ("raft-kv/refuted/log-not-persisted", "bank/refuted/as-written-bank.all_or_none")
OFFLINE = (
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--host-resolver-rules=MAP * ~NOTFOUND",
)

FIND_CLIPPERS = """
function findClipper(element) {
  if (!element?.checkVisibility()) return "it is not displayed";
  let box = element.getBoundingClientRect();
  if (element.matches(".operation") && box.width > element.closest(".scroller").clientWidth - 24) {
    const label = element.lastChild.getBoundingClientRect();
    const cursor = element.parentElement.querySelector(".cursor").getBoundingClientRect();
    box = { top: box.top, bottom: box.bottom, left: Math.min(label.left, cursor.left), right: Math.max(label.right, cursor.right) };
  }
  const isWithin = ({ left, right, top, bottom }) =>
    box.left >= left - 1 && box.right <= right + 1 && box.top >= top - 1 && box.bottom <= bottom + 1;
  for (let parent = element.parentElement; parent; parent = parent.parentElement) {
    if (getComputedStyle(parent).overflow !== "visible" && !isWithin(parent.getBoundingClientRect())) return parent.getAttribute("class");
  }
  return isWithin({ left: 0, top: 0, right: innerWidth, bottom: innerHeight }) ? null : "the window";
}
return [...arguments].map((selector) => findClipper(document.querySelector(selector)));
"""
"""Returns what hides a part of each element, or null. Of a bar that fills the view, the label and the cursor count."""


@pytest.fixture(scope="session")
def chromium() -> Iterator[webdriver.Chrome]:
    """Debian's, with Debian's driver: selenium is given both, and fetches nothing."""
    browser, driver = shutil.which("chromium"), shutil.which("chromedriver")
    if browser is None or driver is None:
        pytest.fail("chromium and chromium-driver are missing; `tox -e browser` installs them")
    options = webdriver.ChromeOptions()
    options.binary_location = browser
    for argument in ("--headless=new", "--disable-gpu", "--disable-dev-shm-usage", *OFFLINE):
        options.add_argument(argument)
    if hasattr(os, "geteuid") and os.geteuid() == 0:
        options.add_argument("--no-sandbox")  # Chromium has no sandbox for root
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    started = webdriver.Chrome(options=options, service=Service(driver))
    yield started
    started.quit()


@pytest.fixture
def visit(chromium: webdriver.Chrome) -> Iterator[Callable[..., webdriver.Chrome]]:
    """`visit(path, anchor="", width=1280, height=900, dark=False)`: the page, opened; in the end nothing may have gone wrong in it."""

    def go(
        path: Path, *, anchor: str = "", width: int = 1280, height: int = 900, dark: bool = False
    ) -> webdriver.Chrome:
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        chromium.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        chromium.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [scheme]})
        if anchor:
            chromium.get("about:blank")  # so that an address with another anchor is a new visit, too
        chromium.get(path.as_uri() + anchor)
        # The pictures are drawn again once their size is known, which replaces their elements.
        chromium.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")
        return chromium

    yield go
    assert chromium.get_log("browser") == []


@pytest.fixture(scope="session")
def claims(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on two claims that were refuted; their minimal runs are replayed, and have no recorded steps."""
    folder = tmp_path_factory.mktemp("claims")
    rows = []
    for name in FAILURES:
        store = Store(folder / name)
        replayed = replay(CORPUS / f"{name}.plan.json", open_registry(), store)
        (store.find("latest") / "steps.json").unlink(missing_ok=True)
        path = str(store.find("latest") / "history.jsonl")
        rows += [replace(row, history=path) for row in replayed.results]
    return written(folder, report_on_claims(rows, load_runs(rows)))


@pytest.fixture(scope="session")
def recorded_run(tmp_path_factory: pytest.TempPathFactory) -> ReportInput:
    """A failure of Raft with the record of its steps."""
    store = tmp_path_factory.mktemp("recorded")
    SimulatorWorld.replay(CORPUS / f"{FAILURES[0]}.plan.json", ReplayOptions(store=store))
    return load_run(Store(store).find("latest"))


@pytest.fixture(scope="session")
def recorded(recorded_run: ReportInput, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on that failure, which has the debugger."""
    return written(tmp_path_factory.mktemp("debugger"), report_on([recorded_run], open_registry().claims))


@pytest.fixture(scope="session")
def foreign(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on a history of which only clients are known."""
    text = "0 invoke write 1\n0 ok write\n1 invoke read\n1 ok read 1\n0 invoke write 2\n0 ok write\n1 invoke read\n1 ok read 1"
    return written(tmp_path_factory.mktemp("foreign"), report_on([judged(text)]))


@pytest.fixture(scope="session")
def hebrew(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on a history in which somebody wrote letters that run from right to left."""
    text = '0 invoke write "\u05d0\u05d1"\n0 ok write\n0 invoke read\n0 ok read 7'
    return written(tmp_path_factory.mktemp("hebrew"), report_on([judged(text)]))


@pytest.fixture(scope="session")
def long(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on a history of 5,000 operations, of which one is stale; a partition goes from 10 to 20 s."""
    lines = []
    for at in range(5000):
        key, begin = f"k{at // 50}", at * 10_000_000
        ended = "fail" if 1000 <= at < 2000 and at % 3 == 0 else "ok"
        lines.append(f"{at % 7} invoke put {key}: {at} time={begin}\n{at % 7} {ended} put time={begin + 5}")
    lines.insert(1000, 'nemesis info partition [["n1"],["n2"]] time=9999999990')
    lines.insert(2001, 'nemesis info undo-partition [["n1"],["n2"]] time=19999999990')
    lines[4002:4002] = ["8 invoke get k79: time=39999999990\n8 ok get k79: 3951 time=39999999991"]
    return written(tmp_path_factory.mktemp("long"), report_on([judged("\n".join(lines))]))


@pytest.fixture(scope="session")
def cap(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report of `upheld verify cap`."""
    folder = tmp_path_factory.mktemp("cap")
    run_upheld(folder, "verify", "cap", "--runs", "1", "--jobs", "1")
    return folder / "runs" / "report.html"


@pytest.fixture(scope="session")
def service(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on a service with two nodes that forget a write, which refutes a model and a property."""
    folder = tmp_path_factory.mktemp("service")
    shutil.copy(Path(__file__).with_name("forgetful.py"), folder)
    second = 10**9
    plan = {
        "upheld": 1,
        "system": "forgetful-service",
        "module": "forgetful.py:SERVICE",
        "python": {"hash_seed": 0},
        "nodes": 2,
        "client_timeout_ns": second,
        "operations": [
            {"client": 0, "at_ns": second // 2, "action": "put", "key": "x", "argument": 1, "node": "n1"},
            {"client": 1, "at_ns": 3 * second, "action": "put", "key": "y", "argument": 2, "node": "n2"},
            {"client": 1, "at_ns": 4 * second, "action": "get", "key": "x", "node": "n1"},
        ],
        "faults": [{"fault": "crash", "at_ns": second, "undo_after_ns": second, "nodes": ["n1"]}],
        "phases": {"heal_ns": 5 * second, "quiet_ns": 6 * second, "final_ns": 6 * second, "end_ns": 7 * second},
    }
    (folder / "plan.json").write_text(json.dumps(plan))
    run_upheld(folder, "replay", "plan.json")
    run_upheld(folder, "report", "latest", "-o", "report.html")
    return folder / "report.html"


@pytest.fixture(scope="session")
def compose(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The report on the shop of docs/compose.md, whose service `api` is named `storefront`. The run is a stored one."""
    run = load_run(Path(__file__).with_name("compose_run"))
    return written(tmp_path_factory.mktemp("compose"), report_on([run]))


@pytest.fixture
def report(upheld: Callable[..., Any], tmp_path: Path) -> Callable[..., Path]:
    """`report(*arguments)`: the page that `upheld report` writes, in this process."""

    def write(*arguments: object) -> Path:
        result = upheld("report", *arguments, "-o", "page.html")
        assert result.status == 0, result
        return tmp_path / "page.html"

    return write


@pytest.fixture
def assert_in_view(chromium: webdriver.Chrome) -> Callable[..., None]:
    """`assert_in_view(*selectors)`: the first element of each is within the window and within all that clips it."""

    def check(*selectors: str) -> None:
        clippers = chromium.execute_script(FIND_CLIPPERS, *selectors)
        assert dict(zip(selectors, clippers, strict=True)) == dict.fromkeys(selectors)

    return check


def run_upheld(folder: Path, *arguments: str) -> None:
    words = [sys.executable, "-m", "upheld", *arguments]
    done = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode in {0, 1, 3}, done.stderr


def judged(text: str) -> ReportInput:
    history = parse(text)
    return ReportInput(path="history.txt", history=history, verdicts=[describe(assess(history).verdict)])


def written(folder: Path, page: bytes) -> Path:
    path = folder / "report.html"
    path.write_bytes(page)
    return path
