"""The command line: `upheld verify`, `run`, `replay`, `check`, `stress`, `show`, `report`, and what helps them.

Each command is a module of its own here. Whatever is heavy is imported inside of it, so that `upheld --help` is quick.
"""

from __future__ import annotations

import io
import os
import sys
import traceback
from pathlib import Path
from typing import Annotated, Final

import typer

from ..histories.errors import UpheldError
from ..histories.standard_output import standard_output
from .check import check
from .convert import convert
from .epilogs import epilog
from .examples import examples
from .exhaust import exhaust
from .explain import explain
from .face import command, complain
from .generate import generate
from .listing import list_known
from .live import live
from .maelstrom import maelstrom
from .node import node
from .replay import replay
from .report import report
from .run import run
from .runs import runs
from .show import show
from .signals import stopped_by_signals
from .spec import spec
from .status import Status
from .stress import stress
from .verify import verify

app: Final = typer.Typer(
    name="upheld",
    no_args_is_help=True,
    rich_markup_mode=None,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)

BROKEN: Final = 70
"""The exit status when upheld itself has a bug (EX_SOFTWARE of sysexits.h): it must not look like a verdict."""

for name, function in (
    ("verify", verify),
    ("run", run),
    ("exhaust", exhaust),
    ("replay", replay),
    ("check", check),
    ("stress", stress),
    ("live", live),
    ("maelstrom", maelstrom),
    ("node", node),
    ("show", show),
    ("report", report),
    ("list", list_known),
    ("explain", explain),
    ("runs", runs),
    ("convert", convert),
    ("generate", generate),
    ("examples", examples),
):
    app.command(name, epilog=epilog(name))(command(function))
app.add_typer(spec)


def _version(*, wanted: bool) -> None:
    if wanted:
        from .version import version

        typer.echo(version())
        raise typer.Exit


@app.callback()
def _upheld(
    *,
    version: Annotated[
        bool,
        typer.Option("--version", callback=_version, is_eager=True, help="The version, and the engine that serves."),
    ] = False,
) -> None:
    """Does a distributed system do what it claims? Run it under faults, record what clients saw, judge the history.

    Exit status: 0 upheld, 1 refuted, 2 misuse, malformed input or unwritable output, 3 undecided, 130 interrupted.
    """


def main() -> None:
    """Run the command that `sys.argv` names, and exit with its status."""
    if sys.stdout is None:  # somebody closed it, and wants to hear nothing
        sys.stdout = Path(os.devnull).open("w", encoding="utf-8")  # noqa: SIM115  # until the end
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(
                errors="backslashreplace"
            )  # a path or a sign that the terminal cannot show is no failure
    with stopped_by_signals() as stopped:
        status = _run()
    if status == Status.INTERRUPTED and stopped.by:
        complain(f"stopped by {stopped.by.name}")
        status = 128 + stopped.by
    sys.exit(status)


def _run() -> int:
    """Run the command; answers the exit status, whatever happens."""
    try:
        try:
            app(prog_name="upheld")
        finally:
            with standard_output():
                pass  # what typer has printed is written, or it is said here that it cannot be
    except SystemExit as end:
        return int(end.code or 0)
    except UpheldError as error:
        complain(str(error))
        return Status.MISUSE
    except KeyboardInterrupt:
        return Status.INTERRUPTED
    except OSError as error:  # a full disk, a folder that is gone: nothing of ours
        complain(f"{error.filename}: {error.strerror}" if error.filename else error.strerror or str(error))
        return Status.MISUSE
    except Exception:  # noqa: BLE001  # shown in full; status 1 would say 'refuted'
        traceback.print_exc()
        complain("this is a bug of upheld, and no verdict")
        return BROKEN
    return Status.UPHELD
