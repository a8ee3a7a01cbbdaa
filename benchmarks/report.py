"""Measure the size of HTML reports and the time that a browser needs to open them.

    python benchmarks/report.py [REPORT.html ...]

By default it uses the report on a generated history of 100,000 operations with one stale read. `opened` is the median,
over five visits, of the time from the request until the page and its diagram are drawn. Requires selenium, chromium
and chromium-driver.
"""

from __future__ import annotations

import shutil
import sys
import tempfile
from pathlib import Path
from statistics import median
from time import process_time

from rich.console import Console
from rich.table import Table
from selenium import webdriver
from selenium.webdriver.chrome.service import Service

from upheld import read_history
from upheld.checkers.assess import assess
from upheld.checkers.verdict import describe
from upheld.reports.inputs import ReportInput
from upheld.reports.page.write import report_on
from upheld.specs.generation import GenerationOptions, generate

LONG = GenerationOptions(
    model="kv", operations=100_000, processes=20, keys=2_000, pending=0.01, failing=0.02, anomaly="stale-read"
)
VISITS = 5
DRAWN = "const done = arguments[0]; requestAnimationFrame(() => requestAnimationFrame(() => done(performance.now())))"


def made(folder: Path) -> Path:
    """Write the report on a long history, and return its path."""
    source, path = folder / "long.jsonl", folder / "long.html"
    source.write_bytes(b"".join(generate(LONG)))
    history = read_history(source)
    exhibit = ReportInput(path=source.name, history=history, verdicts=[describe(assess(history).verdict)])
    begun = process_time()
    path.write_bytes(report_on([exhibit]))
    print(f"{process_time() - begun:.1f} s of processor time to write {path.name}")
    return path


def opened_ms(browser: webdriver.Chrome, path: Path) -> float:
    """Return the milliseconds until the page is fully drawn."""
    browser.get("about:blank")
    browser.get(path.absolute().as_uri())
    taken: float = browser.execute_async_script(DRAWN)
    return taken


def main() -> None:
    """Open each report several times, and print the table."""
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium") or ""
    for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--window-size=1280,900"):
        options.add_argument(argument)
    table = Table("report", "MB", "opened, ms", box=None)
    browser = webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver")))
    with tempfile.TemporaryDirectory() as folder:
        for path in [Path(name) for name in sys.argv[1:]] or [made(Path(folder))]:
            times = [opened_ms(browser, path) for _ in range(VISITS)]
            table.add_row(path.name, f"{path.stat().st_size / 1e6:.2f}", f"{median(times):,.0f}")
    browser.quit()
    Console().print(table)


if __name__ == "__main__":
    main()
