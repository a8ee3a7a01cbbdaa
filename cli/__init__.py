"""The command line: `upheld verify`, `run`, `replay`, `check`, `stress`, `show`, `report`, and what helps them.

Each command is a module of its own here. Whatever is heavy is imported inside of it, so that `upheld --help` is quick.
"""

from __future__ import annotations

import atexit
import gc
import io
import os
import sys
from collections.abc import Iterator, Mapping
from importlib import import_module
from pathlib import Path
from typing import Final, cast

import click

from ..histories.errors import UpheldError
from ..histories.standard_output import standard_output
from .epilogs import epilog
from .output import Commands, command, complain, write
from .signals import stopped_by_signals
from .status import Status

BROKEN: Final = 70
"""The exit status when upheld itself has a bug (EX_SOFTWARE of sysexits.h): it must not look like a verdict."""

NAMES: Final = (
    "verify", "run", "exhaust", "replay", "check", "stress", "live", "maelstrom", "node", "show", "report", "list", "explain",
    "runs", "convert", "generate", "examples", "spec",
)  # fmt: skip


class _Loaded(Mapping[str, click.Command]):
    """The commands; the module of one is imported when somebody asks for it."""

    def __getitem__(self, name: str) -> click.Command:
        if name not in NAMES:
            raise KeyError(name)
        module, function = ("listing", "list_known") if name == "list" else (name, name)
        found = getattr(import_module(f".{module}", __name__), function)
        return found if isinstance(found, click.Group) else command(name, found, epilog(name))

    def __iter__(self) -> Iterator[str]:
        return iter(NAMES)

    def __len__(self) -> int:
        return len(NAMES)


def _answer(context: click.Context, option: click.Parameter, is_wanted: object) -> None:
    """Do what an option asks for that stands in the place of a command."""
    if is_wanted and not context.resilient_parsing:
        from .completion import install, script
        from .version import version

        told = version() if option.name == "version" else (script if option.name == "show_completion" else install)(app)
        write(f"{told}\n")
        context.exit()


app: Final = Commands(
    "upheld",
    cast("dict[str, click.Command]", _Loaded()),  # none is added
    help="""Does a distributed system do what it claims? Run it under faults, record what clients saw, judge the history.

    Exit status: 0 upheld, 1 refuted, 2 misuse, malformed input or unwritable output, 3 undecided, 130 interrupted.
    """,
    params=[
        click.Option([name], is_flag=True, is_eager=True, expose_value=False, callback=_answer, help=told)
        for name, told in {
            "--version": "The version, and the engine that serves.",
            "--install-completion": "Install completion for the current shell.",
            "--show-completion": "Show completion for the current shell, to copy it or customize the installation.",
        }.items()
    ],
    context_settings={"help_option_names": ["-h", "--help"]},
)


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
    atexit.register(gc.freeze)  # a process that ends need not collect its modules
    sys.exit(status)


def _run() -> int:
    """Run the command; answers the exit status, whatever happens."""
    try:
        try:
            return _invoke()
        finally:
            with standard_output():
                pass  # what click has printed is written, or it is said here that it cannot be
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
        import traceback

        traceback.print_exc()
        complain("this is a bug of upheld, and no verdict")
        return BROKEN


def _invoke() -> int:
    if (asked := os.environ.get("_UPHELD_COMPLETE", "")).startswith("complete_"):
        from .completion import answer

        words, succeeds = answer(app, asked.removeprefix("complete_"))
        write(words)
        return int(not succeeds)
    try:
        return int(app.main(prog_name="upheld", standalone_mode=False))
    except click.ClickException as error:
        error.show()
        return Status.MISUSE
    except click.Abort as error:  # click's word for an interrupt, and for an EOFError
        raise (error.__cause__ or KeyboardInterrupt) from None
