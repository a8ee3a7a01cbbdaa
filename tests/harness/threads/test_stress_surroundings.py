"""What outlives an object is before each run as it was before the first, and its locks are seen."""

from __future__ import annotations

import threading
from importlib import import_module
from pathlib import Path

import pytest

from upheld.checkers.verdict import Refuted, Upheld
from upheld.harness.threads import stress
from upheld.histories.errors import UsageError

lasting = import_module("lasting")


@pytest.mark.parametrize("what", lasting.RIGHT)
@pytest.mark.slow
def test_an_object_begins_anew_whatever_outlives_it(what: str) -> None:
    before = dict(vars(lasting))
    verdict = stress(lasting.RIGHT[what], "counter", runs=50).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ()
    assert vars(lasting) == before
    assert (lasting.Shared.value, lasting.Only._made, lasting.totals, lasting.there.value) == (0, None, {}, 0)


@pytest.mark.slow
def test_an_object_that_does_not_begin_anew_is_misuse(tmp_path: Path) -> None:
    class OnDisk:
        file = tmp_path / "total"

        def add(self, number: int) -> None:
            self.file.write_text(str(self.read() + number))

        def read(self) -> int:
            return int(self.file.read_text()) if self.file.exists() else 0

    def cleared() -> OnDisk:
        OnDisk.file.unlink(missing_ok=True)
        return OnDisk()

    with pytest.raises(UsageError, match="a new OnDisk starts with the state of the previous one"):
        stress(OnDisk, "counter")
    assert isinstance(stress(cleared, "counter").verdict, Refuted)


@pytest.mark.slow
def test_two_that_should_be_the_only_one_are_found() -> None:
    assert isinstance(stress(lasting.AskingHastily, "counter").verdict, Refuted)


@pytest.mark.sampled
@pytest.mark.parametrize("module", [property(lambda _: "elsewhere"), None], ids=["property", "none"])
def test_state_is_restored_in_a_class_whose_module_is_no_string(module):
    cell = type("Cell", (), {"__module__": module})()
    cell.value, cell.lock = 0, threading.Lock()

    class Shared:
        def read(self):
            return cell.value

        def add(self, amount):
            with cell.lock:
                cell.value += amount

    assert isinstance(stress(Shared, "counter", runs=5).verdict, Upheld)
