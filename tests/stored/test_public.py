"""`public.toml` agrees with the exports of the package, the manual and the examples."""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path

import pytest
from surface import DOCUMENTED, TABLES

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]

# A line of a page may be indented, or be part of a diff.
FROM_IMPORT = re.compile(r"^[ +]*from (upheld(?:\.\w+)*) import (\([^)]*\)|.*)", re.MULTILINE)
MODULE_IMPORT = re.compile(r"^[ +]*import (upheld(?:\.\w+)*)(?: |$)", re.MULTILINE)


def find_imports(text: str) -> set[str]:
    """Return the full names that a Python file or a page imports from upheld, or uses through an imported module."""
    text = re.sub(r"#.*", "", text)
    names = set()
    for module, members in FROM_IMPORT.findall(text):
        names.update(f"{module}.{member}" for member in re.findall(r"(?:^|,)[\s(+]*(\w+|\*)", members))
    for module in MODULE_IMPORT.findall(text):
        names.add(module)
        names.update(re.findall(rf"\b{re.escape(module)}\.\w+", text))
    return names


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("from upheld import a, b as c  # d, e", {"upheld.a", "upheld.b"}, id="one line"),
        pytest.param("from upheld.x import (\n    a,\n    b,\n)", {"upheld.x.a", "upheld.x.b"}, id="several lines"),
        pytest.param("+from upheld.x import a", {"upheld.x.a"}, id="diff"),
        pytest.param("import upheld.x\nupheld.x.a.b()", {"upheld.x", "upheld.x.a"}, id="module"),
        pytest.param("import upheld.Env;", set(), id="Java"),
    ],
)
def test_imports_are_found(text: str, expected: set[str]) -> None:
    assert find_imports(text) == expected


def test_the_manual_and_the_examples_import_only_documented_names() -> None:
    allowed = {*DOCUMENTED, *TABLES["documented"]}
    patterns = ("README.md", "docs/**/*.md", "examples/**/*.md", "examples/**/*.py")
    paths = [path for pattern in patterns for path in ROOT.glob(pattern) if "node_modules" not in path.parts]
    assert paths
    unlisted = [
        f"{path.relative_to(ROOT)}: {name}"
        for path in paths
        for name in sorted(find_imports(path.read_text()) - allowed)
    ]
    assert unlisted == [], "use a public name, or add this one to [documented] in public.toml"


@pytest.mark.parametrize("module", ["upheld", "upheld.testing"])
def test_every_export_is_documented(module: str) -> None:
    assert set(import_module(module).__all__) == set(TABLES["documented"][module])


def test_no_name_is_listed_twice() -> None:
    assert sorted(DOCUMENTED) == sorted(set(DOCUMENTED))
