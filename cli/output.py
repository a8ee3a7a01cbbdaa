"""How a command speaks to whoever called it: text or one JSON object, in colour or plain, or not at all."""

from __future__ import annotations

import inspect
import io
import json as json_text
import os
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, fields, is_dataclass
from functools import cached_property
from time import monotonic
from typing import TYPE_CHECKING, Annotated, Any, Concatenate, Final

import click

from ..histories.errors import no_such
from ..histories.standard_output import standard_output
from .parameters import Option, for_click
from .progress import ProgressLine
from .status import Status

if TYPE_CHECKING:
    from rich.console import Console, RenderableType


UNLIMITED: Final = 100_000
"""The width of what is no terminal: lines are never broken, so that they can be searched."""

SHARED: Final[Mapping[str, Any]] = {
    "json": Annotated[bool, Option("--json", help="One JSON object on standard output, and nothing else.")],
    "seed": Annotated[int | None, Option("--seed", help="The first seed of whatever luck there is.", min=0)],
    "quiet": Annotated[bool, Option("--quiet", "-q", help="Say nothing; the exit status does.")],
    "no_color": Annotated[bool, Option("--no-color", help="Plain text, also on a terminal.")],
}
"""The options that every command has."""


@dataclass(kw_only=True)
class Output:
    """What every command is given: its manner of speaking, and the seed.

    Attributes:
        json, quiet, color, seed: the options that every command has.
        started: when, by the monotonic clock.
        line: the progress that is being reported.
    """

    json: bool = False
    quiet: bool = False
    color: bool = True
    seed: int | None = None
    started: float = field(default_factory=monotonic)
    line: ProgressLine | None = None

    @cached_property
    def _console(self) -> Console:
        from rich.console import Console

        is_terminal = sys.stdout.isatty()
        return Console(
            file=io.TextIOWrapper(io.BytesIO(), sys.stdout.encoding),  # all that is drawn is captured
            force_terminal=is_terminal or None,
            color_system="auto" if self.color else None,
            width=None if is_terminal else UNLIMITED,
            highlight=False,
            markup=False,
            emoji=False,
        )

    def show(self, draw: Callable[[], RenderableType]) -> None:
        """Print what `draw` makes, unless JSON or silence was asked for.

        Whatever goes wrong while drawing is reported and changes nothing else: a verdict stands before it is shown.
        """
        if self.json or self.quiet:
            return
        try:
            lines = self._lines(draw())
        except Exception as error:  # noqa: BLE001  # a verdict must not be lost because its picture is
            self.complain(f"this could not be shown ({type(error).__name__}: {error}); the verdict stands")
            return
        if self.line is not None:
            self.line.clear()
        write("".join(f"{line.rstrip()}\n" for line in lines))

    def _lines(self, drawing: RenderableType) -> list[str]:
        from ..reports.words import Prose

        is_styled = sys.stdout.isatty() or not os.environ.keys().isdisjoint(("FORCE_COLOR", "TTY_COMPATIBLE"))
        if isinstance(drawing, Prose) and not is_styled:
            return list(drawing.unbroken())
        with self._console.capture() as drawn:
            self._console.print(drawing, soft_wrap=False, crop=False)
        return drawn.get().splitlines()

    def complain(self, message: str) -> None:
        """One message on standard error."""
        if self.line is not None:
            self.line.clear()
        complain(message)

    def emit_json(self, told: Mapping[str, Any]) -> None:
        """Print the object, with `timing` as its last member, when JSON was asked for."""
        if self.json:
            timing = {"seconds": round(monotonic() - self.started, 3)}
            is_unicode = (sys.stdout.encoding or "").lower().startswith("utf")
            write(json_text.dumps({**told, "timing": timing}, ensure_ascii=not is_unicode, default=_plain) + "\n")

    def progress(self, told: str) -> ProgressLine:
        """A context in which long work reports on standard error."""
        self.line = ProgressLine(told, silent=self.quiet)
        return self.line


def _plain(value: Any) -> Any:
    """What JSON can say of our own structs, and of paths."""
    import msgspec  # only when JSON is asked for

    return msgspec.to_builtins(value, enc_hook=str)


def write(text: str) -> None:
    """Write to standard output.

    Raises:
        UsageError: it cannot be written.
    """
    with standard_output() as out:
        out.write(text)


def complain(message: str) -> None:
    """One message on standard error, if anybody can have it."""
    with suppress(OSError):
        sys.stderr.write(f"upheld: {message}\n")


class Commands(click.Group):
    """Commands that are listed in the order in which they were given."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002  # as click calls it
        """Their names."""
        return list(self.commands)


def command(
    name: str, function: Callable[Concatenate[Output, ...], Status], epilog: str | None = None
) -> click.Command:
    """A function from a `Output` and its own options to a status, as a command: with the shared options.

    A parameter that is a record of options (a data class) stands for all of its fields.
    """

    def run(*, json: bool, seed: int | None, quiet: bool, no_color: bool, **options: Any) -> Status:
        output = Output(json=json, quiet=quiet, color=not no_color and not os.environ.get("NO_COLOR"), seed=seed)
        for parameter, record in records.items():
            options[parameter] = record(**{each.name: options.pop(each.name) for each in fields(record)})
        try:
            return function(output, **options)
        except KeyboardInterrupt:
            return Status.INTERRUPTED

    told = list(inspect.signature(function, eval_str=True).parameters.values())[1:]
    records: dict[str, Any] = {each.name: each.annotation for each in told if is_dataclass(each.annotation)}
    own = [
        parameter
        for each in told
        for parameter in (
            inspect.signature(each.annotation, eval_str=True).parameters.values() if each.name in records else (each,)
        )
    ]
    defaults = {"json": False, "seed": None, "quiet": False, "no_color": False}
    shared = [
        inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=defaults[name], annotation=annotation)
        for name, annotation in SHARED.items()
    ]
    parameters = [for_click(each) for each in (*own, *shared)]
    return click.Command(name, callback=run, params=parameters, help=function.__doc__, epilog=epilog)


def one_of(option: str, value: str, known: Mapping[str, Any] | tuple[str, ...]) -> str:
    """The value, when it is known.

    Raises:
        UsageError: it is not; the text says what there is.
    """
    if value not in known:
        raise no_such("choice", value, known, of=option)
    return value
