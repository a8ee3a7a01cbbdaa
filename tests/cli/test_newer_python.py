"""The user's code may use lazy annotations and lazy imports."""

from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

LAZY_ANNOTATIONS = """
import threading

from upheld.specs.protocols import Specification, action, invariant

class Total:
    def __init__(self):
        self._lock, self._total = threading.Lock(), 0

    def add(self, amount: int, unit: Undefined | None = None) -> Undefined:
        with self._lock:
            self._total += amount

    def read(self) -> Undefined:
        return self._total

class Switch:
    def __init__(self, limit: Undefined = 2):
        self.limit = limit

    def initial(self) -> Undefined:
        return 0

    @action
    def flip(self, state: Undefined) -> Undefined:
        return (state + 1) % self.limit

    @invariant
    def is_small(self, state: Undefined) -> bool:
        return state < 2

SPEC = Specification(name="switch", protocol=Switch)
"""

LAZY_IMPORTS = """
import importlib
lazy from lazily_imported import ITEMS, LOCK

importlib.import_module("lazily_imported")

class Items:
    def add(self):
        with LOCK:
            ITEMS.append(None)
            return len(ITEMS)
"""


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("stress annotated.py:Total --runs 8 --details", "add(amount: int"),
        ("stress annotated.py:Total --model counter --runs 8", "upheld"),
        ("spec explore annotated.py", "2 states"),
    ],
)
def test_an_annotation_may_name_what_is_undefined(command, expected, upheld):
    Path("annotated.py").write_text(LAZY_ANNOTATIONS, encoding="utf-8")
    result = upheld(*command.split())
    assert result.status == 0, result
    assert expected in result.out


def test_stress_restores_the_state_behind_a_lazy_import(upheld):
    Path("lazily_imported.py").write_text("import threading\nITEMS, LOCK = [], threading.Lock()", encoding="utf-8")
    Path("lazy_items.py").write_text(LAZY_IMPORTS, encoding="utf-8")
    result = upheld("stress", "lazy_items.py:Items", "--runs", 12)
    assert result.status == 0, result
    assert "outside the scheduler's control" not in result.out
