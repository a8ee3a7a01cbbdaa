"""What linters cannot say about how this code is written."""

from __future__ import annotations

import ast
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parent.parent
DETERMINISTIC = sorted(path for folder in ("impl", "harness") for path in (CHECKOUT / folder).rglob("*.py"))
SYSTEMS = sorted((CHECKOUT / "impl").rglob("*.py"))
PRODUCT = ("checkers", "claims", "cli", "harness", "histories", "platforms", "reports", "specs", "testing", "usercode")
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


def calls_with_default_encoding(path: Path) -> list[int]:
    source = path.read_text(encoding="utf-8")
    nodes = ast.walk(ast.parse(source)) if "_text(" in source else ()
    return [
        node.lineno
        for node in nodes
        if isinstance(node, ast.Call)
        and getattr(node.func, "attr", "") in {"read_text", "write_text"}
        and len(node.args) == (node.func.attr == "write_text")
        and "encoding" not in {each.arg for each in node.keywords}
    ]


def test_text_files_are_not_opened_in_the_encoding_of_the_locale() -> None:
    paths = (path for folder in PRODUCT for path in (CHECKOUT / folder).rglob("*.py"))
    assert {path: lines for path in paths if (lines := calls_with_default_encoding(path))} == {}


def test_what_runs_in_the_world_never_iterates_over_a_set_which_has_no_order() -> None:
    assert {path: loops for path in DETERMINISTIC if (loops := loops_over_sets(path))} == {}


def test_a_system_under_test_has_no_clock_dice_socket_or_thread() -> None:
    assert {path: names for path in SYSTEMS if (names := reaches_outside(path))} == {}


def test_a_campaign_does_not_know_what_it_tests() -> None:
    """What differs for a service belongs in its `Tactics`."""
    harness = CHECKOUT / "harness"
    paths = [*(harness / "campaigns").rglob("*.py"), *(harness / "styles").rglob("*.py"), harness / "swarm.py"]
    sources = {path: path.read_text(encoding="utf-8") for path in paths}
    assert [path for path, source in sources.items() if "is_service" in source or "`eventually`" in source] == []
