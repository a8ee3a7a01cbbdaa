"""An object is upheld only where something could have gone wrong, and something else is said where nothing could."""

from __future__ import annotations

import queue
import re
import sys
from collections import deque
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.verdict import Undecided, Upheld
from upheld.harness.threads import replay, stress

objects = import_module("shared_objects")


class Thin:
    """Hands on to what is written in C, and has no code of its own."""

    def __init__(self) -> None:
        items: deque[int] = deque()
        self.enqueue, self.dequeue = items.append, items.popleft


class Half(deque[int]):
    """Adds in C, and takes out in Python."""

    def dequeue(self) -> int | None:
        try:
            return self.popleft()
        except IndexError:
            return None


class Away:
    """Answers nothing, as a client does whose server is away."""

    def add(self, _number: int) -> None:
        raise ConnectionRefusedError("nobody listens")

    def read(self) -> int:
        raise ConnectionRefusedError("nobody listens")


class Abstract:
    """Is still to be written."""

    def add(self, _number: int) -> None:
        raise NotImplementedError

    read = add


class Closed:
    """Lets itself be looked at, but not changed."""

    def add(self, _number: int) -> None:
        raise PermissionError("read only")

    def read(self) -> int:
        return 0


class Mute(objects.LockedCounter):  # type: ignore[misc]
    """Never tells what it holds."""

    def read(self) -> int:
        raise ValueError("no total yet")


NOTHING: list[tuple[Callable[[], Any], str, dict[str, Any], str]] = [
    (deque, "queue", {}, "no thread can be switched inside deque: it is written in C"),
    (queue.SimpleQueue, "queue", {}, "no thread can be switched inside SimpleQueue"),
    (dict, "kv", {"calls": {"put": "__setitem__"}}, "no thread can be switched inside dict"),
    (Thin, "queue", {}, "no thread can be switched inside Thin"),
    (
        Away,
        "counter",
        {},
        "no operation of Away succeeded; the first error: thread 0: add raises ConnectionRefusedError",
    ),
    (
        Abstract,
        "counter",
        {},
        "no operation of Abstract succeeded; the first error: thread 0: add raises NotImplementedError",
    ),
    (
        Closed,
        "counter",
        {},
        "nothing ever changed the state: no add succeeded; .* the first error: .* PermissionError: read only",
    ),
    (
        Mute,
        "counter",
        {},
        "no call returned a result .* first error: .* read raises ValueError: no total yet in read at",
    ),
    (objects.LockedCounter, "counter", {"threads": 1}, "only one thread used the object"),
    (objects.LockedCounter, "counter", {"runs": 0}, "no run was made"),
]


@pytest.mark.parametrize(("factory", "model", "options", "reason"), NOTHING)
@pytest.mark.sampled
def test_where_nothing_could_have_gone_wrong_nothing_was_proven(
    factory: Callable[[], Any], model: str, options: dict[str, Any], reason: str
) -> None:
    verdict = stress(factory, model, **{"runs": 20, **options}).verdict
    assert isinstance(verdict, Undecided)
    assert verdict.is_vacuous
    assert verdict.reason.startswith("nothing was proven: ")
    assert re.search(reason, verdict.reason)


LOSING = """
class Hits:
    value = 0
    def add(self, number):
        self.value += number
"""

MENDED = """
class Hits:
    def __init__(self):
        self.added = []
        self.add = self.added.append
    def read(self):
        return sum(self.added)
"""


@pytest.mark.slow
def test_a_plan_that_its_object_has_outgrown_proves_nothing(tmp_path: Path) -> None:
    file = tmp_path / "hits.py"
    file.write_text(LOSING)
    folder = stress(f"{file}:Hits", "counter", store=tmp_path).folder
    assert folder is not None
    file.write_text(MENDED)
    for name in [name for name in sys.modules if name.partition("_")[0] == "hits"]:
        del sys.modules[name]
    verdict = replay(folder / "stress.json").verdict
    assert isinstance(verdict, Undecided)
    assert f"search again: upheld stress {file}:Hits --model counter" in verdict.reason


def test_a_verdict_names_what_could_not_be_switched() -> None:
    verdict = stress(Half, "queue", runs=50).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ("no thread can be switched inside enqueue: that part of Half is written in C",)
