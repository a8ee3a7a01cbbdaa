"""Explanations of races in code that calls an installed library."""

from __future__ import annotations

from pathlib import Path

import pytest

from upheld import Refuted, stress
from upheld.harness.threads import StressResult

pytestmark = pytest.mark.slow

LIBRARY = """
import threading

class Cell:
    def __init__(self):
        self.lock, self.value = threading.Lock(), 0

    def prepare(self):
        for number in range(10):
            self.last = str(number)

    def load(self):
        self.prepare()
        with self.lock:
            return self.value

    def store(self, value):
        self.prepare()
        with self.lock:
            self.value = value

    def increment(self):
        self.prepare()
        self.value = value = abs(self.value) + 1
        return value
"""

APPLICATION = """
from cell_library import Cell

class Own:
    def __init__(self):
        self._cell = Cell()

    def add(self):
        value = self._cell.load()
        self._cell.store(value + 1)
        return value

class Wrapper(Own):
    def add(self):
        return self._cell.increment()
"""


def refute(name: str, seed: int, folder: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[StressResult, str]:
    (installed := folder / "site-packages").mkdir()
    (installed / "cell_library.py").write_text(LIBRARY)
    (folder / "cell_user.py").write_text(APPLICATION)
    monkeypatch.syspath_prepend(installed)
    result = stress(f"{folder / 'cell_user.py'}:{name}", seed=seed)
    assert isinstance(result.verdict, Refuted)
    assert not any("GIL" in note for note in result.verdict.notes)
    return result, "\n".join(result.verdict.anomaly.explanation)


@pytest.mark.parametrize("seed", range(3))
def test_a_race_of_the_application_is_shown_without_lines_of_the_library(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    result, text = refute("Own", seed, tmp_path, monkeypatch)
    assert text.count("-- preempted") == text.count("-- preempted in add") == 1
    assert text.count("value = self._cell.load()") >= 2
    assert "... in cell_library.py" in text
    assert "cell_library.py:" not in text
    assert any(row.place.startswith("cell_library.py:") for row in result.interleaving)


def test_a_race_inside_the_library_is_shown_below_the_line_that_calls_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    _, text = refute("Wrapper", 0, tmp_path, monkeypatch)
    assert text.index("self._cell.increment()") < text.index("abs(self.value) + 1") < text.index("-- preempted in incr")
    assert "self._cell.increment()  (resumed)" in text


def test_the_called_method_is_shown_if_the_library_is_not_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    steps = "".join(f"        self.last = {number}\n" for number in range(20))
    (tmp_path / "copied_library.py").write_text(LIBRARY.replace("        self.prepare()\n", steps))
    (tmp_path / "copy_user.py").write_text(APPLICATION.replace("cell_library", "copied_library"))
    monkeypatch.syspath_prepend(tmp_path)
    verdict = stress(f"{tmp_path / 'copy_user.py'}:Wrapper", threads=2, operations=1).verdict
    assert isinstance(verdict, Refuted)
    text = "\n".join(verdict.anomaly.explanation)
    assert text.index("self._cell.increment()") < text.index("-- preempted in increment")
