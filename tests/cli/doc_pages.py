"""Reads the examples of a Markdown page, and renders their outputs. CONTRIBUTING.md describes the notation."""

from __future__ import annotations

import ast
import re
import shutil
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[2]
BLOCK = re.compile(
    r'^```(?P<language>\w*)(?: title="(?P<title>[^"]*)")?\n(?P<content>(?s:.*?))^```\n'
    r"(?:\n<!-- show: (?P<selection>.*) -->\n)?"
    r"(?:\n(?P<shown> {4}.*\n(?:\n* {4}.*\n)*))?",
    re.MULTILINE,
)
VERDICT = re.compile(r"^ *(✓ upheld|✗ refuted|\? undecided)", re.MULTILINE)
CUT = "[...]"
NOT_RUN = {
    "pip": "installs what is tested here: tox does it",
    "tox": "runs these tests",
    "git": "needs a repository to clone",
}
"""Programs that no command of a page is run with, and why."""


class Step(NamedTuple):
    """One thing that a reader does: write a file, or run a command.

    Attributes:
        title: The name of the file, and after a colon the definition that `content` replaces.
        content: The text of the file, definition or diff.
        is_diff: Whether `content` is a diff.
        command: The command, or "" for a file.
        shown: The indented block below the command, or "" if there is none.
        offset: The position of that block in the page.
        selection: The parts of the output that belong in the block.
    """

    title: str = ""
    content: str = ""
    is_diff: bool = False
    command: str = ""
    shown: str = ""
    offset: int = 0
    selection: str = ".."


def read_steps(page: str) -> list[Step]:
    """Return the steps of a page in order."""
    steps: list[Step] = []
    for block in BLOCK.finditer(page):
        if block["title"]:
            steps.append(Step(block["title"], block["content"], is_diff=block["language"] == "diff"))
        elif block["language"] == "sh":
            commands = [Step(command=line) for line in block["content"].splitlines()]
            if block["shown"]:
                selection = block["selection"] or ".."
                commands[-1] = commands[-1]._replace(
                    shown=block["shown"], offset=block.start("shown"), selection=selection
                )
            steps += [step for step in commands if step.command.split()[0] not in NOT_RUN]
    return steps


def copy_corpus_files(command: str, folder: Path) -> None:
    """Copy the files of the corpus that a command names into `folder`, because a reader runs it in a checkout."""
    for word in command.split():
        if word.startswith("histories/corpus/"):
            (folder / word).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / word, folder / word)


def replace_definition(source: str, name: str, definition: str) -> str:
    """Return `source` with a new definition of `name`, such as `SYSTEM` or `Store.put`."""
    found: Any = ast.parse(source)
    for part in name.split("."):
        found = next(each for each in found.body if part in list_names(each))
    lines = source.splitlines(keepends=True)
    return "".join([*lines[: found.lineno - 1], definition, *lines[found.end_lineno :]])


def list_names(statement: Any) -> Iterator[str]:
    yield from (target.id for target in getattr(statement, "targets", []))
    yield getattr(statement, "name", "")


def apply_diff(source: str, diff: str) -> str:
    """Return `source` after one hunk without a header, whose old lines must occur exactly once."""
    lines = diff.splitlines(keepends=True)
    before, after = ("".join(line[1:] for line in lines if line[0] in kept) for kept in (" -", " +"))
    assert source.count(before) == 1, f"these lines must occur once in the file:\n{before}"
    return source.replace(before, after)


def find_line(lines: list[str], pattern: str, start: int) -> int:
    for index in range(start, len(lines)):
        if re.search(pattern, lines[index]):
            return index
    raise AssertionError("\n".join([f"{pattern!r} matches nothing from line {start + 1} of this output:", *lines]))


def select_lines(lines: list[str], selection: str) -> list[str]:
    """Return the selected lines, with a mark in place of each omission."""
    selected: list[str] = []
    end = 0
    for part in selection.split("; "):
        first, dots, stop = map(str.strip, part.partition(".."))
        start = find_line(lines, first, end)
        if any(lines[end:start]):
            selected.append(CUT)
        if not dots:
            end = start + 1
        elif stop:
            end = find_line(lines, stop, start + 1)
        else:
            end = len(lines)
        selected += lines[start:end]
    if any(lines[end:]):
        selected.append(CUT)
    return selected


def render_output(step: Step, output: str) -> str:
    """Return the block that shows `output`. The verdict must stay the same, because the prose depends on it."""
    lines = [line.rstrip() for line in output.strip("\n").splitlines()]
    block = textwrap.indent("\n".join(select_lines(lines, step.selection)).strip("\n"), "    ") + "\n"
    lost = set(VERDICT.findall(step.shown)) - set(VERDICT.findall(block))
    assert not lost, f"`{step.command}` no longer prints {sorted(lost)}; change the example:\n{output}"
    return block


def replace_outputs(page: str, blocks: dict[Step, str]) -> str:
    """Return `page` with new output blocks for these steps, which must be in the order of the page."""
    for step, block in reversed(blocks.items()):
        page = page[: step.offset] + block + page[step.offset + len(step.shown) :]
    return page
