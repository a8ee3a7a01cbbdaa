"""Every limit is documented, can be set from the command line, and is named by its option when it is reached."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld import cli
from upheld.checkers import limits, subset_sums
from upheld.checkers.crdt import registers
from upheld.checkers.linearizability import subhistory, transitions
from upheld.checkers.staleness import measure
from upheld.cli.limits import _parse
from upheld.harness.simulator import kernel
from upheld.harness.threads import campaign
from upheld.harness.threads.control import progress
from upheld.harness.threads.sequential import orders
from upheld.histories.formats import sampling
from upheld.histories.io.limits import DEFAULT_LIMITS, FIELDS_BY_NAME, Limits
from upheld.histories.values import DEPTH_CEILING

Upheld = Callable[..., Any]
PAGE = (Path(__file__).parents[2] / "docs" / "limits.md").read_text()
EVENTS = (("invoke", "write", "V"), ("ok", "write", "V"), ("invoke", "read", "N"), ("ok", "read", "R"))
TEMPLATES = {
    "jsonl": ("", '{{"process":0,"type":"{}","f":"{}","value":{}}}\n', "null"),
    "edn": ("", "{{:process 0, :type :{}, :f :{}, :value {}}}\n", "nil"),
    "log": ("", "0\t:{}\t:{}\t{}\n", "nil"),
    "short": ("", "0 {} {} {}\n", "null"),
    "csv": ("process,type,f,value\n", "0,{},{},{}\n", "null"),
}


def history(form: str, written: str, read: str | None = None) -> Path:
    head, line, null = TEMPLATES[form]
    values = {"V": written, "N": null, "R": read or written}
    path = Path(f"history.{form}")
    path.write_text(head + "".join(line.format(kind, action, values[value]) for kind, action, value in EVENTS))
    return path


def parameters_of(name: str) -> dict[str, Any]:
    command: Any = cli.app
    for word in name.split():
        command = command.commands[word]
    return {option: parameter for parameter in command.params for option in parameter.opts}


def test_the_page_lists_each_name_of_the_option_with_its_default() -> None:
    documented = _parse([f"{name}={value}" for name, value in re.findall(r"`--limit ([\w-]+)` \| (\w+) \|", PAGE)])
    assert documented == {name: getattr(DEFAULT_LIMITS, field) for name, field in FIELDS_BY_NAME.items()} | {
        **limits.DEFAULTS
    }
    assert set(FIELDS_BY_NAME.values()) == set(Limits.__struct_fields__)


def test_the_page_gives_the_defaults_of_other_options() -> None:
    rows = re.findall(r"^\| (`[a-z].*?) \| `(--[\w-]+)[^|]*\| ([^|]*) \|", PAGE, re.MULTILINE)
    assert len(rows) > 20
    for commands, option, default in rows:
        for command in re.findall("`(.*?)`", commands):
            declared = parameters_of(command)[option].default
            if isinstance(declared, str | int | float):
                assert default == (declared if isinstance(declared, str) else f"{declared:.0f}"), (command, option)


def test_the_page_lists_every_option_that_stops_a_search() -> None:
    for command in ("check", "show", "run", "verify", "exhaust", "spec explore"):
        names = {parameter.opts[0] for parameter in parameters_of(command).values()}  # without aliases
        for option in {"--steps", "--memory", "--timeout", "--max-time", "--states"} & names:
            assert re.search(rf"`{command}`[^|\n]*\| `{option}`", PAGE), (command, option)


def test_the_page_gives_the_constants_of_the_code() -> None:
    phrases = [
        f"{subhistory.STEPS_MAX:,}, or 8", f"{measure.STEPS_MAX:,}, or 8", f"`--memory` | {transitions.MEMORY_MAX >> 30}G",
        f"{kernel.EVENTS_MAX:,} events", f"{progress.STEPS_MAX:,} switch points", f"{orders.RUNS_MAX:,} sequential runs",
        f"{campaign.UNDECIDED_MAX} undecided runs", f"{registers.CHOICES_MAX:,} choices of surviving",
        f"{subset_sums.SUMS_MAX:,} sums", f"at most {DEPTH_CEILING}",
        f"{sampling.LOG_LINES_MAX:,} distinct",
    ]  # fmt: skip
    assert [phrase for phrase in phrases if phrase not in PAGE] == []


@pytest.mark.sampled
@pytest.mark.parametrize("command", [("check",), ("check", "--lenient"), ("show",), ("report",), ("convert",)], ids=str)
@pytest.mark.parametrize("name", ["bytes", "line", "events"])
def test_a_limit_is_named_by_its_option(upheld: Upheld, command: tuple[str, ...], name: str) -> None:
    arguments = (*command, history("jsonl", "7"), *(["out.edn"] if command == ("convert",) else []))
    refused = upheld(*arguments, "--limit", f"{name}=3")
    assert refused.status == 2
    assert f"--limit {name}=N" in refused.err
    assert upheld(*arguments, "--limit", f"depth=5,{name}=3", "--limit", f"{name}=1K").status == 0


@pytest.mark.parametrize(
    ("text", "message"),
    [("size=1", "no limit 'size'"), ("depth", "NAME=N"), ("depth=0", "positive"), ("depth=2001", "at most 2000")],
)
def test_an_invalid_limit_is_a_usage_error(upheld: Upheld, text: str, message: str) -> None:
    result = upheld("check", history("jsonl", "7"), "--limit", text)
    assert result.status == 2
    assert message in result.err


@pytest.fixture
def _recursion_limit() -> Any:

    before = sys.getrecursionlimit()
    yield
    sys.setrecursionlimit(before)


@pytest.mark.usefixtures("_recursion_limit")
@pytest.mark.parametrize("form", TEMPLATES)
@pytest.mark.sampled
def test_a_raised_depth_works(upheld: Upheld, form: str) -> None:
    seven, eight = ("[" * 600 + digit + "]" * 600 for digit in "78")
    refused = upheld("check", history(form, seven))
    assert refused.status == 2
    assert "--limit depth=N" in refused.err
    assert upheld("check", history(form, seven), "--limit", "depth=600").status == 0
    assert upheld("check", history(form, seven, eight), "--limit", "depth=600").status == 1


def test_a_cell_may_be_as_large_as_a_line(upheld: Upheld) -> None:
    assert upheld("check", history("csv", "a" * 200_000)).status == 0
    many_lines = history("csv", '"' + "abcdefg\n" * 30_000 + '"')
    assert upheld("check", many_lines).status == 0
    assert "line 2: a quotation mark is missing, or a cell" in upheld("check", many_lines, "--limit", "line=64K").err


def test_a_search_limit_lasts_for_one_command(upheld: Upheld) -> None:
    Path("stale.txt").write_text(
        "0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n1 invoke read\n1 ok read 1\n"
    )
    limited = upheld("check", "stale.txt", "--consistency", "causal.*", "--limit", "clock-entries=1")
    assert limited.status == 3
    assert "--limit clock-entries=N" in limited.out
    assert limits.search_limit("clock-entries") == limits.DEFAULTS["clock-entries"]
