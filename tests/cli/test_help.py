"""The help teaches: an example for each command, names on Tab, and nothing cut off."""

from __future__ import annotations

import os
import re
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld.cli import app
from upheld.cli.epilogs import EXAMPLES
from upheld.cli.option_sections import EVERYDAY, long_name
from upheld.platforms.links import write_link

STORED = Path(__file__).resolve().parents[1] / "stored"
VERDICTS = {0, 1, 3}
COMMANDS = list(app.commands)


def test_every_command_has_an_example() -> None:
    assert set(EXAMPLES) == set(COMMANDS)


LONG = {
    "upheld verify",
    "upheld maelstrom -w lin-kv --bin 'upheld node raft-kv'",
    "upheld verify raft-kv chat",
    "upheld run raft-kv --mutant votes-twice",
    "upheld run raft-kv --faults crash,loss --runs 20",
    "upheld stress queue:Queue --model queue",
    *EXAMPLES["conform"],
    *EXAMPLES["live"],
    *EXAMPLES["sql"],
}
"""Examples that take a minute or more."""

LINES = [
    pytest.param(line, marks=[pytest.mark.long] if line in LONG else [], id=line)
    for examples in EXAMPLES.values()
    for line in examples
]


@pytest.fixture
def mine(upheld: Callable[..., Any]) -> None:
    """What somebody has who tries the examples: histories, a system, and a run."""
    shutil.copytree(STORED / "kept" / "store", "runs", symlinks=True)
    shutil.copy(STORED / "programs" / "lamp.py", "my_system.py")
    shutil.copy(STORED.parents[1] / "examples" / "servers" / "kv.py", "kv.py")
    shutil.copy(STORED.parents[1] / "examples" / "suites" / "raft.py", "my_raft.py")
    shutil.copy(STORED.parents[1] / "examples" / "suites" / "crdts.py", "adapters.py")
    for name, page, title in (
        ("my_protocol.py", "model-checking.md", "lock.py"),
        ("my_map.py", "trace-validation.md", "elections.py"),
        ("node.jsonl", "trace-validation.md", "nodes.jsonl"),
        *((name, "model-based-testing.md", name) for name in ("bank.py", "driver.py", "serve.py")),
    ):
        text = (STORED.parents[1] / "docs" / page).read_text()
        Path(name).write_text(text.partition(f'title="{title}"\n')[2].partition("```")[0])
    write_link(Path("runs/latest"), Path("runs/raft-kv/reference+log-not-persisted-raft.durable-0"))
    Path("store").mkdir()
    upheld("generate", "history.jsonl", "--model", "kv", "--operations", "20")
    upheld("convert", "history.jsonl", "history.edn")
    shutil.copy("history.jsonl", "store")


@pytest.mark.parametrize("line", LINES)
@pytest.mark.sampled
def test_an_example_is_a_command_that_can_be_given(line: str, mine: None, upheld: Callable[..., Any]) -> None:
    seen = b""
    if line == "upheld replay --all":  # the code of the other systems is not in this folder
        for folder in {*Path("runs").glob("*/")} - {Path("runs/raft-kv"), Path("runs/latest")}:
            shutil.rmtree(folder)
    for command in line.split(" | "):
        result = upheld(*shlex.split(command)[1:], stdin=seen)
        seen = result.out.encode()
    assert result.status in VERDICTS, result


@pytest.mark.parametrize("name", COMMANDS)
def test_examples_stand_in_the_help_of_their_command(name: str, upheld: Callable[..., Any]) -> None:
    help_text = upheld(name, "--help").out
    shown = [line for line in help_text.splitlines() if line.startswith("    upheld ")]
    assert len(shown) == len(EXAMPLES[name])
    assert max(map(len, shown)) <= 80


@pytest.mark.parametrize("name", EVERYDAY)
def test_everyday_options_come_first_and_none_is_lost(name: str, upheld: Callable[..., Any]) -> None:
    words = [name] if name in app.commands else ["spec", name]
    command: Any = app
    for word in words:
        command = command.commands[word]
    declared = [long_name(each) for each in command.params if each.param_type_name == "option" and not each.hidden]
    text = upheld(*words, "--help").out.partition("\nOptions:\n")[2]
    option = re.compile(r"^  (?:-\w, )?(--[\w-]+)", re.MULTILINE)
    assert option.findall(text.partition("\n\n")[0]) == [*EVERYDAY[name].split(), "--help"]
    assert sorted(option.findall(text)) == sorted([*declared, "--help"])


def test_version_as_a_command_points_to_the_option(upheld: Callable[..., Any]) -> None:
    result = upheld("version")
    assert (result.status, "`upheld --version`" in result.err) == (2, True)


def test_the_overview_cuts_no_command_short(upheld: Callable[..., Any]) -> None:
    assert "..." not in upheld("--help").out.partition("Options:")[2]


def test_the_overview_groups_the_commands_by_task(upheld: Callable[..., Any]) -> None:
    sections = re.findall(r"^(\w[\w ]*):$", upheld("--help").out, re.MULTILINE)
    tasks = ["Run the suites", "Inspect a failure", "Plug in your code", "Histories", "Specifications", "Reference"]
    assert sections == ["Options", *tasks]


FILES = {
    "seen.txt": "0 invoke write 7\n0 ok write\n",
    "plan.json": '{"upheld":1,\n "system":"none",\n "seed":0}\n',
    "system.py": "SYSTEM = None\n",
    "lock.py": "SPEC = None\n",
    "hits.py": "raise SystemExit('it must not be imported')\n",
    "Lock.tla": "---- MODULE Lock ----\n====\n",
    "diary.txt": "dear diary\n",
}


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("run seen.txt", "`upheld check seen.txt`"),
        ("stress seen.txt", "`upheld check seen.txt`"),
        ("replay seen.txt", "`upheld check seen.txt`"),
        ("spec explore seen.txt", "`upheld check seen.txt`"),
        ("seen.txt", "`upheld check seen.txt`"),
        ("check plan.json", "`upheld replay plan.json`"),
        ("check system.py", "`upheld run system.py`"),
        ("spec explore system.py", "`upheld run system.py`"),
        ("show lock.py", "`upheld spec explore lock.py`"),
        ("check hits.py", "`upheld stress hits.py:CLASS`"),
        ("check Lock.tla", "`upheld spec explore Lock.tla`"),
        ("spec explore Lock.tla", None),
        ("check diary.txt", None),
        ("check seen.txt --model none", None),
        ("check none.jsonl --model hits.py", None),
        ("convert none.jsonl plan.json", None),
        ("spec explore lock.py", None),
        ("stress hits.py", None),
    ],
)
def test_a_file_given_to_the_wrong_command_gets_the_right_one(
    line: str, advice: str | None, upheld: Callable[..., Any]
) -> None:
    for name, content in FILES.items():
        Path(name).write_text(content)
    result = upheld(*line.split())
    assert result.status == 2
    assert advice in result.err.partition("note: ")[2] if advice else "note: " not in result.err
    assert not advice or "--parse" not in result.out


TABS = {
    "upheld sh": ["show", "shrink"],
    "upheld check --consistency session,causal.conv": ["session,causal.convergence"],
    "upheld check --format jso": ["jsonl", "json"],
    "upheld run --faults crash,parti": ["crash,partitions", "crash,partition"],
    "upheld list mu": ["mutants"],
}


@pytest.mark.parametrize("line", TABS)
@pytest.mark.sampled
def test_tab_offers_the_names_that_begin_so(line: str, start: Callable[..., Any]) -> None:
    words = {"COMP_WORDS": line, "COMP_CWORD": str(len(line.split()) - 1), "_UPHELD_COMPLETE": "complete_bash"}
    out, _ = start(env={**os.environ, **words}).communicate()
    assert out.decode().split() == TABS[line]


@pytest.mark.parametrize(
    ("shell", "first"), [("bash", ".bashrc"), ("zsh", ".zshrc"), ("fish", ".config/fish/config.fish")]
)
@pytest.mark.posix("writes the start-up files of POSIX shells")
def test_completion_is_installed_once(shell, first, upheld, tmp_path, monkeypatch) -> None:
    for name, value in {"SHELL": f"/bin/{shell}", "HOME": tmp_path, "XDG_CONFIG_HOME": tmp_path / ".config"}.items():
        monkeypatch.setenv(name, str(value))
    assert [upheld("--install-completion").status for _ in range(2)] == [0, 0]
    word, script = shlex.split((tmp_path / first).read_text())
    assert word == "source"
    assert "_UPHELD_COMPLETE" in Path(script).read_text() in upheld("--show-completion").out


@pytest.mark.sampled
@pytest.mark.parametrize(("shell", "word"), [("zsh", "1"), ("fish", "veri")])
def test_the_script_of_another_shell_is_answered(shell, word, start) -> None:
    request = {"COMP_WORDS": "upheld veri", "COMP_CWORD": word, "_UPHELD_COMPLETE": f"{shell}_complete"}
    out, _ = start(env={**os.environ, **request}).communicate()
    assert "verify" in out.decode()
