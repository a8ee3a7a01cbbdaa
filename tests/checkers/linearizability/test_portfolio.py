"""The portfolio is the only module that combines strategies, and it skips the beam search without the Rust core."""

from __future__ import annotations

import ast
from importlib.util import resolve_name
from pathlib import Path

import pytest

from upheld import Undecided, Upheld, check_linearizability, checkers, native, read_history
from upheld.specs.generation import GenerationOptions, generate

PACKAGE = "upheld.checkers.linearizability"
STRATEGIES = {"monitors", "bounds", "counting", "search", "restart", "repair", "beam"}


def strategies_used(path: Path, root: Path) -> set[str]:
    """Return the strategies that a module imports or belongs to."""
    module = ".".join(("upheld.checkers", *path.relative_to(root).with_suffix("").parts))
    names = [module]
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), module.rpartition(".")[0])
            names += [f"{source}.{alias.name}" for alias in node.names]
    return {name.removeprefix(f"{PACKAGE}.").partition(".")[0] for name in names} & STRATEGIES


@pytest.mark.slow
def test_only_the_portfolio_uses_more_than_one_strategy() -> None:
    root = Path(checkers.__file__).parent
    used = {path.relative_to(root).as_posix(): strategies_used(path, root) for path in root.rglob("*.py")}
    assert {name: each for name, each in used.items() if len(each) > 1} == {"linearizability/portfolio.py": STRATEGIES}


def crowded_history(tmp_path, **order):
    path = tmp_path / "history.jsonl"
    path.write_bytes(b"".join(generate(GenerationOptions(**order, operations=300, processes=32, pending=0.05))))
    return read_history(path)


BEAM_MODELS = pytest.mark.parametrize(
    "order",
    [{"model": "counter"}, {"model": "bank"}, {"model": "lru-cache", "size": 4, "keys": 8}],
    ids=lambda order: order["model"],
)


@BEAM_MODELS
def test_an_undecided_verdict_without_the_core_says_how_to_get_it(order, tmp_path, monkeypatch) -> None:
    history = crowded_history(tmp_path, **order)
    monkeypatch.setattr(native, "core", None)
    verdict = check_linearizability(history, steps_max=100, engine="pure")
    assert isinstance(verdict, Undecided)
    assert "The Rust core's beam search may decide this history: install upheld with Rust" in verdict.reason


@pytest.mark.skipif(native.core is None, reason="needs the Rust core")
@BEAM_MODELS
def test_with_the_core_installed_only_the_fallback_suggests_it(order, tmp_path) -> None:
    history = crowded_history(tmp_path, **order)
    assert check_linearizability(history, steps_max=100, engine="pure").reason.endswith("use the native engine")
    assert "Rust" not in check_linearizability(history, steps_max=100, engine="native").reason


@pytest.mark.skipif(native.core is None, reason="needs the Rust core")
def test_the_core_decides_what_the_hint_promises(tmp_path) -> None:
    assert isinstance(check_linearizability(crowded_history(tmp_path, model="counter")), Upheld)


def test_a_model_without_a_beam_search_gets_no_hint(tmp_path) -> None:
    history = crowded_history(tmp_path, model="multi-register")
    verdict = check_linearizability(history, "multi-register", steps_max=10, engine="pure")
    assert "Rust" not in verdict.reason
