"""What all commands have in common: quick help, colour, silence, progress, readers that leave."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld.cli.options import json_value
from upheld.cli.output import Output, print_error
from upheld.cli.status import Status, most_severe
from upheld.histories.durations import parse_duration

STALE = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n"
HEAVY = ("networkx", "hypothesis", "pytest", "numpy", "rich", "jinja2", "dask", "multiprocessing")
NOT_FOR_CHECK = (
    "pydantic",
    "html",
    "zipfile",
    "upheld.harness",
    "upheld.claims",
    "upheld.cli.verify",
    "upheld.checkers.invariants",
    "upheld.checkers.linearizability.monitors.containers",
    "upheld.checkers.linearizability.repair",
    "upheld.histories.formats.embedded_events",
    "upheld.histories.loading.spilling",
)
"""Modules that checking a small register history does not need."""
NOT_AFTER_A_MONITOR = (
    *(f"upheld.checkers.linearizability.{name}" for name in ("explain", "search", "beam", "bounds", "restart")),
    *(f"upheld.specs.objects.{name}" for name in ("mutex", "lru_cache", "unique_ids")),
)
"""The strategies and some of the models that an upheld register history does not need."""
FORMATS = "upheld.histories.formats"
EVENTS = ("invoke", "write"), ("ok", "write"), ("invoke", "read"), ("ok", "read")
JSON_LINES = "".join(f'{{"process": 0, "type": "{kind}", "f": "{action}", "value": 7}}\n' for kind, action in EVENTS)
EDN = "".join(f"{{:process 0, :type :{kind}, :f :{action}, :value 7}}\n" for kind, action in EVENTS)
CSV = "process,type,f,value\n" + "".join(f"0,{kind},{action},7\n" for kind, action in EVENTS)
COMMANDS = ("verify", "run", "replay", "check", "show", "list", "runs", "convert")


@pytest.mark.slow
def test_help_imports_nothing_heavy() -> None:
    code = "import sys; sys.argv = ['upheld', '--help']\nfrom upheld.cli import main\ntry: main()\nexcept SystemExit: pass\n"
    code += f"print([name for name in {HEAVY!r} if name in sys.modules], file=sys.stderr)"
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert "Usage: upheld" in result.stdout
    assert result.stderr.strip() == "[]"


@pytest.mark.parametrize(
    ("text", "verdict", "unneeded"),
    [
        (STALE, "refuted", (f"{FORMATS}.tables.rows",)),
        (STALE.replace("null", "7"), "upheld", (*NOT_AFTER_A_MONITOR, f"{FORMATS}.third_party.otlp")),
        (JSON_LINES, "upheld", (*NOT_AFTER_A_MONITOR, f"{FORMATS}.parsing.edn", f"{FORMATS}.tables.rows")),
        (EDN, "upheld", (*NOT_AFTER_A_MONITOR, f"{FORMATS}.tables.records", f"{FORMATS}.tables.csv_table")),
        (CSV, "upheld", (*NOT_AFTER_A_MONITOR, f"{FORMATS}.parsing.edn", f"{FORMATS}.third_party.otlp")),
    ],
    ids=["refuted", "upheld", "jsonl", "edn", "csv"],
)
@pytest.mark.slow
def test_check_imports_nothing_heavy_but_numpy(
    text: str, verdict: str, unneeded: tuple[str, ...], tmp_path: Path
) -> None:
    (tmp_path / "history.txt").write_text(text)
    code = "import sys\nknown = set(sys.modules)\nfrom upheld.cli import main\n"
    code += "try: main()\nfinally: print(*sys.modules.keys() - known, file=sys.stderr)"
    plainly = {name: value for name, value in os.environ.items() if name not in {"FORCE_COLOR", "TTY_COMPATIBLE"}}
    command = [sys.executable, "-c", code, "check", tmp_path / "history.txt"]
    result = subprocess.run(command, capture_output=True, text=True, check=False, env=plainly)
    assert f"1 history: 1 {verdict}" in result.stdout
    assert {*HEAVY, *NOT_FOR_CHECK, *unneeded} & {*result.stderr.split()} == {"numpy"}


def test_a_suite_is_imported_without_the_other_suites_and_without_its_checkers() -> None:
    """Each process of `conform` pays for these imports. With every suite and checker, they are over 600 modules."""
    code = "import sys\nfrom upheld.claims.conformance import loading\n"
    code += "loading.suite_named('linearizable-store')\nprint(*sys.modules)"
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    loaded = [name for name in result.stdout.split() if name.startswith("upheld.")]
    assert "upheld.claims.conformance.linearizable_store" in loaded
    assert not {"upheld.claims.conformance.crdts", "upheld.checkers.inference"} & {*loaded}
    assert len(loaded) <= 300


@pytest.mark.parametrize("name", COMMANDS)
def test_every_command_has_the_options_that_all_have(name: str, upheld: Callable[..., Any]) -> None:
    result = upheld(name, "--help")
    assert result.status == 0
    for option in ("--json", "--quiet", "--no-color", "--help"):
        assert option in result.out
    assert ("--seed" in result.out) == (name in {"verify", "run"})


def test_seed_is_accepted_only_if_it_is_used(upheld: Callable[..., Any]) -> None:
    seeded = upheld("explain", "G-single", "--seed", "7")
    assert (seeded.status, seeded.out) == (2, "")
    assert "--seed" in seeded.err
    assert "--seed" not in upheld("explain", "--help").out
    assert "--seed" in upheld("run", "--help").out


def test_the_version_says_which_engine_serves(upheld: Callable[..., Any]) -> None:
    result = upheld("--version")
    assert result.status == 0
    assert result.out.startswith("upheld ")
    assert result.out.strip().endswith(("(native backend)", "(pure backend)"))


def test_quiet_says_it_by_the_exit_status_alone(upheld: Callable[..., Any]) -> None:
    Path("stale.txt").write_text(STALE)
    result = upheld("check", "stale.txt", "--quiet")
    assert (result.status, result.out, result.err) == (1, "", "")


class TestColour:
    @pytest.fixture
    def terminal(self, tmp_path: Path) -> Callable[..., bytes]:
        """Run the command with a terminal for its output; answers what the terminal got."""
        pty = pytest.importorskip("pty")

        def run(*arguments: str, **more: str) -> bytes:
            (tmp_path / "stale.txt").write_text(STALE)
            ours, theirs = pty.openpty()
            environment = {name: value for name, value in os.environ.items() if name not in {"NO_COLOR", "FORCE_COLOR"}}
            process = subprocess.Popen(
                [sys.executable, "-m", "upheld", "check", "stale.txt", *arguments],
                stdout=theirs, cwd=tmp_path, env={**environment, "TERM": "xterm", **more},
            )  # fmt: skip
            os.close(theirs)
            process.wait()
            got = os.read(ours, 100_000)
            os.close(ours)
            return got

        return run

    @pytest.mark.slow
    def test_is_there_on_a_terminal(self, terminal: Callable[..., Any]) -> None:
        assert b"\x1b[" in terminal()

    @pytest.mark.slow
    def test_is_not_there_when_nobody_wants_it(self, terminal: Callable[..., Any]) -> None:
        assert b"\x1b[" not in terminal("--no-color")
        assert b"\x1b[" not in terminal(NO_COLOR="1")

    def test_is_not_there_when_it_is_no_terminal(self, upheld: Callable[..., Any]) -> None:
        Path("stale.txt").write_text(STALE)
        assert "\x1b[" not in upheld("check", "stale.txt").out


@pytest.mark.slow
def test_a_reader_that_leaves_changes_no_verdict(start: Callable[..., Any], tmp_path: Path) -> None:
    for number in range(50):
        (tmp_path / f"{number}.txt").write_text(STALE)
    ours, theirs = os.pipe()
    os.close(ours)
    process = start("check", str(tmp_path), stdout=theirs)
    os.close(theirs)
    _, err = process.communicate()
    assert process.returncode == 1
    assert b"Error" not in err  # on a machine that is busy, progress is reported


@pytest.mark.slow
def test_a_terminal_without_the_signs_gets_them_spelt_out(start: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "stale.txt").write_text(STALE)
    process = start("check", str(tmp_path / "stale.txt"), env={**os.environ, "PYTHONIOENCODING": "ascii"})
    out, err = process.communicate()
    assert process.returncode == 1
    assert b"could not render" not in err
    assert b"refuted" in out


class TestProgress:
    def test_is_silent_about_what_is_quick(self, capsys: pytest.CaptureFixture[str]) -> None:
        with Output().progress("thinking"):
            pass
        assert capsys.readouterr().err == ""

    def test_speaks_on_standard_error_about_what_is_not(
        self, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("upheld.cli.progress.INITIAL_DELAY_S", 0.01)
        with Output().progress("thinking") as line:
            line.text = "thinking about 7"
            time.sleep(0.3)
        captured = capsys.readouterr()
        assert captured.err.startswith("thinking about 7 ... ")
        assert captured.out == ""

    def test_is_silent_when_silence_was_asked_for(
        self, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("upheld.cli.progress.INITIAL_DELAY_S", 0.01)
        with Output(quiet=True).progress("thinking"):
            time.sleep(0.1)
        assert capsys.readouterr().err == ""


GRAVITY = [
    ([], 0),
    ([0, 0], 0),
    ([0, 3], 3),
    ([3, 1, 0], 1),
    ([1, 2, 3], 2),
    ([0, 1, 2, 3, 130], 130),
]


@pytest.mark.parametrize(("statuses", "expected"), GRAVITY)
def test_of_many_inputs_the_gravest_decides(statuses: list[int], expected: int) -> None:
    assert most_severe(map(Status, statuses)) == expected


@pytest.mark.parametrize(("text", "expected"), [("90", 90), ("90s", 90), ("2m", 120), ("1.5h", 5400)])
def test_durations(text: str, expected: float) -> None:
    assert parse_duration(text, "--budget") == expected


@pytest.mark.parametrize(
    ("text", "expected"), [("5", 5), ('"5"', "5"), ("null", None), ("[1,2]", (1, 2)), ("blue", "blue"), ("", "")]
)
def test_an_initial_value_is_json_or_a_word(text: str, expected: object) -> None:
    assert json_value(text) == expected


def test_a_note_on_a_terminal_breaks_neither_words_nor_commands(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    print_error("the first failure of raft-kv as-written is saved, and `upheld replay runs/x` shows it", prefix="note")
    assert capsys.readouterr().err.splitlines() == [
        "note: the first failure of raft-kv",
        "  as-written is saved, and",
        "  `upheld replay runs/x` shows it",
    ]


def test_an_error_cannot_control_the_terminal(capsys):
    from upheld.cli.output import print_error

    print_error("first \x1b]0;title\x07\n\tsecond")
    assert capsys.readouterr().err == "upheld: first \\x1b]0;title\\x07\n        second\n"


def test_wide_characters_take_two_columns():
    from upheld.reports.text import pad, truncate

    assert pad("键值", 6) == "键值  "
    assert truncate("键值键值", 5) == "键值…"
