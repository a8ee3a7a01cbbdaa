"""The figure of an isolation anomaly, in reports that the command writes."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias

import pytest
from selenium import webdriver
from selenium.webdriver.common.by import By

Visit: TypeAlias = Callable[..., webdriver.Chrome]


def report(folder: Path, transactions: list[Any], level: str = "isolation.serializable") -> Path:
    """Return the report on transactions that ran one after another, each in its own process."""
    events = []
    for process, steps in enumerate(transactions):
        asked = [[name, key, None if name == "r" else value] for name, key, value in steps]
        events += [
            {"process": process, "type": kind, "f": "txn", "value": value}
            for kind, value in (("invoke", asked), ("ok", steps))
        ]
    (folder / "history.jsonl").write_text("".join(f"{json.dumps(each)}\n" for each in events))
    command = [sys.executable, "-m", "upheld", "report", "history.jsonl", "--consistency", level]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    return folder / "report.html"


def ring(size: int) -> list[Any]:
    """Return transactions of which each misses the append of the next."""
    return [[["r", (at + 1) % size, []], ["append", at, 1]] for at in range(size)]


def find(browser: webdriver.Chrome, selector: str) -> list[Any]:
    return browser.find_elements(By.CSS_SELECTOR, selector)


def texts(browser: webdriver.Chrome, selector: str) -> list[str]:
    return [each.text for each in find(browser, selector)]


def fits(browser: webdriver.Chrome) -> bool:
    return bool(browser.execute_script("return document.documentElement.scrollWidth <= innerWidth"))


@pytest.mark.parametrize(("size", "width"), [(2, 1280), (4, 400), (8, 1280), (40, 1280)])
def test_cycle_has_a_box_and_an_edge_for_each_transaction(visit: Visit, tmp_path: Path, size: int, width: int) -> None:
    browser = visit(report(tmp_path, ring(size)), width=width)
    assert texts(browser, ".cycle .transaction b") == [f"T{at + 1}" for at in range(size)]
    assert texts(browser, ".cycle .cited")[:2] == ["r(1) -> []", "append(0, 1)"]
    assert texts(browser, ".dependency .kind") == ["rw"] * size
    assert f"T{size} read [] from key 0" in texts(browser, ".dependency")[-1]
    assert not find(browser, ".quoted, .graph")
    upheld, refuted, *_ = texts(browser, ".frontier div")
    assert "isolation.snapshot" in upheld
    assert "isolation.repeatable-read" in refuted
    assert fits(browser)


def test_each_box_links_to_its_bar_in_a_long_history(visit: Visit, tmp_path: Path) -> None:
    spread = [each for at, one in enumerate(ring(9)) for each in (one, *([["append", f"k{at}", n]] for n in range(70)))]
    browser = visit(report(tmp_path, spread))
    for number in (9, 1, 5):
        find(browser, ".transaction button")[number - 1].click()
        assert f"T{number} r(" in texts(browser, ".sheet .marked.now")[0]
    find(browser, ".picture input[type=search]")[0].send_keys("3")
    assert len(find(browser, ".sheet .operation")) == 2


def test_long_list_is_abbreviated_around_the_element_in_question(visit: Visit, tmp_path: Path) -> None:
    appends = [[["append", "x", at], *([["append", "y", 1]] * (at == 150))] for at in range(300)]
    browser = visit(report(tmp_path, [*appends, [["r", "y", []], ["r", "x", [*range(300)]]]]), width=400)
    assert any(",150," in text and "(300 elements)" in text for text in texts(browser, ".cited"))
    find(browser, ".transaction summary")[0].click()
    assert ",".join(map(str, range(300))) in texts(browser, ".transaction details")[0]
    assert fits(browser)


def test_anomaly_without_a_cycle_has_only_boxes(visit: Visit, tmp_path: Path) -> None:
    browser = visit(report(tmp_path, [[["w", "x", 1], ["w", "x", 2]], [["r", "x", 1]]]))
    assert texts(browser, ".transaction b") == ["T1", "T2"]
    assert not find(browser, ".cycle")


def test_markup_in_keys_and_values_stays_text(visit: Visit, tmp_path: Path) -> None:
    key, value = "</script><script>ran=1</script>", "<img src=x onerror=ran=2>&lt;"
    skew = [[["r", key, []], ["append", "<i>", value]], [["r", "<i>", []], ["append", key, value * 9]]]
    browser = visit(report(tmp_path, skew))
    for control in find(browser, ".transaction summary, .transaction button"):
        control.click()
    assert texts(browser, ".cited")[:2] == [f'r("{key}") -> []', f'append("<i>", "{value}")']
    assert key in texts(browser, ".dependency")[0]
    assert value * 9 in texts(browser, ".transaction details")[0]
    assert key in texts(browser, "output.step")[0]
    assert not find(browser, "img, i, .story script")
    assert browser.execute_script("return typeof ran") == "undefined"
