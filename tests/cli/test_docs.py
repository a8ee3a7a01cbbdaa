"""Every command that the documents show is run, in the order of the page, and prints what the page says it prints."""

from __future__ import annotations

import ast
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

ROOT = Path(__file__).resolve().parents[2]
BLOCK = re.compile(r'^```(\w*)(?: title="([^"]*)")?\n(.*?)^```$|^((?: {4}[^\n]*\n)+)', re.MULTILINE | re.DOTALL)
VERDICTS = {0, 1, 3}
NOT_RUN = {
    "pip": "installs what is tested here: tox does it",
    "tox": "runs these tests",
    "git": "needs a repository to clone",
}
"""Programs that no command of a page is run with, and why."""
LONG_PAGES = {
    "servers.md",
    "services.md",
    "trace-validation.md",
}
ALONE = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "upheld.testing.pytest_plugin"}
"""Our plugin and no other: it need not be installed, and some take seconds to import."""


class Step(NamedTuple):
    """One thing that a reader does.

    Attributes:
        title: of a block that belongs to a file: its name, and after a colon the definition that it takes the place of.
        content: of that block.
        command: what is given to a shell; it stands alone.
        shown: the lines that the page shows below the command.
    """

    title: str = ""
    content: str = ""
    command: str = ""
    shown: tuple[str, ...] = ()


def steps(page: str) -> list[Step]:
    """What a page has its reader do, in order."""
    found: list[Step] = []
    for language, title, content, shown in BLOCK.findall(page):
        if title:
            found.append(Step(title=title, content=content))
        elif language == "sh":
            found += [Step(command=line) for line in content.splitlines() if line.split()[0] not in NOT_RUN]
        elif shown and found and found[-1].command:
            found[-1] = found[-1]._replace(shown=tuple(line.strip() for line in shown.splitlines() if line.strip()))
    return found


PAGES = sorted(
    page
    for page in (*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md"))
    if page.name != "extending.md"  # it changes the package; see test_extending.py
    and any(step.command for step in steps(page.read_text()))
)


def edited(source: str, name: str, definition: str) -> str:
    """The source with that definition, such as `SYSTEM` or `Store.put`, in the place of the one of that name."""
    found: Any = ast.parse(source)
    for part in name.split("."):
        found = next(each for each in found.body if part in names(each))
    lines = source.splitlines(keepends=True)
    return "".join([*lines[: found.lineno - 1], definition, *lines[found.end_lineno :]])


def names(statement: Any) -> Iterator[str]:
    yield from (target.id for target in getattr(statement, "targets", []))
    yield getattr(statement, "name", "")


def write(step: Step) -> None:
    """Write or change the file of a step; the modules of that folder, which may import it, are forgotten."""
    name, _, definition = step.title.partition(": ")
    path = Path(name)
    path.write_text(edited(path.read_text(), definition, step.content) if definition else step.content)
    for name, module in list(sys.modules.items()):
        if Path(getattr(module, "__file__", None) or "").parent == path.resolve().parent:
            del sys.modules[name]


def is_in_order(wanted: tuple[str, ...], lines: list[str]) -> bool:
    rest = iter(lines)
    return all(any(want == line.strip() for line in rest) for want in wanted)


@pytest.fixture
def no_detours() -> None:
    """What a page shows is as small as it gets."""


@pytest.mark.parametrize(
    "page",
    [pytest.param(page, id=page.name, marks=[pytest.mark.long] * (page.name in LONG_PAGES)) for page in PAGES],
)
@pytest.mark.slow
def test_what_a_page_shows_is_what_happens(page: Path, upheld: Callable[..., Any]) -> None:
    assert upheld("examples").status == 0
    for step in steps(page.read_text()):
        if "from aiohttp import" in step.content:
            pytest.importorskip("aiohttp")  # only here, so that the earlier examples of the page run without it
        if not step.command:
            write(step)
            continue
        status, out, err = run(step.command, upheld)
        assert status in VERDICTS, f"{step.command}\n{out}\n{err}"
        assert is_in_order(step.shown, out.splitlines()), f"{step.command}\n{out}"
        assert status == 1 or "✗ refuted" not in "".join(step.shown)


def run(command: str, upheld: Callable[..., Any]) -> tuple[int, str, str]:
    """The status, output and complaints of a command."""
    program, *arguments = shlex.split(command)
    if program == "upheld":
        result = upheld(*arguments)
        return result.status, result.out, result.err
    python = [sys.executable, *(("-m", "pytest") if program == "pytest" else ()), *arguments]
    environment = os.environ | ALONE | {"PYTHONSAFEPATH": ""}  # as for a reader, a script imports from its own folder
    done = subprocess.run(python, capture_output=True, text=True, check=False, env=environment)
    return done.returncode, done.stdout, done.stderr


def anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")]), ids=lambda page: page.name)
def test_every_link_works_without_the_generated_pages(page: Path) -> None:
    for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", page.read_text()):
        target = page.parent / path if path else page
        assert target.is_file(), path
        assert not anchor or anchor in anchors(target), f"{path}#{anchor}"


HELP_POINTER = re.compile(r"""(?:\bhelp\([\\"']*|\bpydoc )(upheld\.[\w.]*\w)""")


def test_no_page_or_message_refers_to_the_help_of_a_module_or_an_internal_name() -> None:
    """Rules for users belong in docs/reference/. Only a public class or function has its own help."""
    public = set(re.findall(r"^([\w.]+)(?:\(| has )", (ROOT / "tests/promises/names.txt").read_text(), re.MULTILINE))
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")]
    modules = [path for package in ROOT.glob("*/__init__.py") for path in package.parent.rglob("*.py")]
    for path in (*pages, *ROOT.glob("*.py"), *modules):
        text = path.read_text()
        if "help(" in text or "pydoc" in text:  # much faster than the pattern
            assert set(HELP_POINTER.findall(text)) - public == set(), path


def test_the_table_of_the_readme_is_part_of_that_of_the_index() -> None:
    rows = re.findall(r"^\|.*", (ROOT / "README.md").read_text().replace("](docs/", "]("), re.MULTILINE)
    assert rows
    assert set(rows) <= set((ROOT / "docs" / "index.md").read_text().splitlines())


EXAMPLES = {
    "check_a_history.py": "read() must return 7; it returned null",
    "instrumented_client.py": " must return ",
}


@pytest.mark.parametrize("name", EXAMPLES)
@pytest.mark.slow
def test_an_example_runs_and_finds_what_is_wrong(name: str) -> None:
    result = subprocess.run([sys.executable, ROOT / "examples" / name], capture_output=True, text=True, check=True)
    assert EXAMPLES[name] in result.stdout


@pytest.mark.slow
def test_a_server_that_was_mended_is_upheld() -> None:
    command = [sys.executable, str(ROOT / "examples" / "instrumented_client.py"), "fixed"]
    assert "\nUpheld: " in subprocess.run(command, capture_output=True, text=True, check=True).stdout


def test_every_example_is_run() -> None:
    """The cell and the store are tested in `test_trials.py`."""
    assert {path.name for path in (ROOT / "examples").glob("*.py")} == {*EXAMPLES, "cell.py", "my_kv.py"}


def test_the_architecture_lists_every_package_and_no_other() -> None:
    picture = (ROOT / "ARCHITECTURE.md").read_text().split("```")[1]
    drawn = {room for path in re.findall(r"\b([a-z_/]+)/", picture) for room in path.split("/")}
    rooms = {path.parent.name for top in ROOT.glob("*/__init__.py") for path in top.parent.rglob("__init__.py")}
    crate = {path.parent.name for path in (ROOT / "native" / "src").rglob("*.rs")}
    assert rooms <= drawn <= rooms | crate


def test_whoever_installed_a_package_can_have_the_examples(upheld: Callable[..., Any]) -> None:
    for _ in range(2):
        result = upheld("examples")
        assert result.status == 0
        assert "A minimal system" in result.out
    assert Path("examples/cell.py").read_bytes() == (ROOT / "examples" / "cell.py").read_bytes()
    Path("examples/cell.py").write_text("mine")
    refused = upheld("examples")
    assert (refused.status, Path("examples/cell.py").read_text()) == (2, "mine")
    assert f"{Path('examples/cell.py')} already exists with different content; choose another directory" in refused.err
