"""What linters cannot say about how this code is written."""

from __future__ import annotations

import ast
import re
from collections import Counter
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parent.parent
DETERMINISTIC = sorted(path for folder in ("impl", "harness") for path in (CHECKOUT / folder).rglob("*.py"))
SYSTEMS = sorted((CHECKOUT / "impl").rglob("*.py"))
OUTSIDE = {"time", "random", "socket", "threading", "asyncio", "os", "subprocess", "multiprocessing", "uuid", "secrets"}


def is_a_set(node: ast.expr) -> bool:
    match node:
        case ast.Set() | ast.SetComp():
            return True
        case ast.Call(func=ast.Name(id="set" | "frozenset")):
            return True
    return False


def loops_over_sets(path: Path) -> list[str]:
    nodes = ast.walk(ast.parse(path.read_text()))
    loops = (node.iter for node in nodes if isinstance(node, ast.For | ast.comprehension))
    return [ast.unparse(each) for each in loops if is_a_set(each)]


def reaches_outside(path: Path) -> set[str]:
    found = set()
    for node in ast.walk(ast.parse(path.read_text())):
        match node:
            case ast.Import(names=names):
                found |= {name.name.split(".")[0] for name in names}
            case ast.ImportFrom(module=str(module), level=0):
                found.add(module.split(".")[0])
    return found & OUTSIDE


def test_what_runs_in_the_world_never_iterates_over_a_set_which_has_no_order() -> None:
    assert {path: loops for path in DETERMINISTIC if (loops := loops_over_sets(path))} == {}


def test_a_system_under_test_has_no_clock_dice_socket_or_thread() -> None:
    assert {path: names for path in SYSTEMS if (names := reaches_outside(path))} == {}


ROOMS = ("checkers", "claims", "cli", "harness", "histories", "impl", "native", "reports", "specs", "testing")
OWN_WORDS = re.compile(
    r"impl/.+/\w*(messages|mutants|as_written|as_meant)\.py|specs/protocols/(?!rules|protocol|specification).*"
)
"""A system or a protocol has the words of its paper, and the names of messages and mutants stand in plans and traces."""
MODEL_AND_INVARIANT = {"Bank", "Counter", "Queue", "UniqueIds"}
"""An object gives its name to its model and to its invariant."""


def test_no_two_classes_have_one_name() -> None:
    names = Counter(
        name
        for room in ROOMS
        for path in (CHECKOUT / room).rglob("*.py")
        if not OWN_WORDS.fullmatch(path.relative_to(CHECKOUT).as_posix())
        for name in re.findall(r"^class ([A-Z]\w*)\b(?!\(Message\b)", path.read_text(), re.MULTILINE)
    )
    names.subtract(MODEL_AND_INVARIANT)
    assert {name for name, count in names.items() if count > 1} == set()
