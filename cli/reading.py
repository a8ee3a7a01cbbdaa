"""How commands read the histories that they are given."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

from ..histories.errors import UsageError
from .options import json_value, named, nanoseconds
from .output import one_of
from .parameters import Option

if TYPE_CHECKING:
    from ..checkers.reads_from.traced import Outside
    from ..histories.history import History
    from ..histories.reading import ReadingOptions

UNKNOWN: Final = "unknown"
"""The word for `--initial` that leaves open what cells hold; the string is `'"unknown"'`, as JSON."""


@dataclass(frozen=True, kw_only=True)
class Reading:
    """The options of every command that reads histories; `histories.files.read_history` has their meaning."""

    format: Annotated[
        str | None,
        Option(
            "--format",
            metavar="F",
            autocompletion=named("formats"),
            help="The format of the input; recognised by content by default.",
        ),
    ] = None
    lenient: Annotated[bool, Option("--lenient", help="Leave torn or broken lines out, and say so.")] = False
    initial: Annotated[
        str | None,
        Option(
            "--initial",
            metavar="JSON",
            help="What every cell holds at first; absent by default; unknown: nobody knows.",
        ),
    ] = None
    failed_cas: Annotated[
        str, Option("--failed-cas", help="drop: a failed cas says nothing; observe: it saw another value.")
    ] = "drop"
    nil_read: Annotated[
        str,
        Option("--nil-read", help="absent: an ok read of null observed absence; unknown: it observed nothing."),
    ] = "absent"
    columns: Annotated[
        str | None,
        Option(
            "--columns",
            metavar="process=NAME,...",
            help="What the columns of a table are called, where they have no usual names.",
        ),
    ] = None
    encoding: Annotated[
        str | None,
        Option("--encoding", metavar="E", help="Of a file in an old code page, such as cp1252 or shift_jis."),
    ] = None
    dates: Annotated[
        str | None,
        Option("--dates", metavar="day|month", help="What comes first in dates such as 1/3/2026."),
    ] = None
    order: Annotated[
        str | None,
        Option(
            "--order",
            metavar="time|lines",
            help="What tells which event came first: time (for joined logs of several clients) or lines.",
        ),
    ] = None
    clock_error: Annotated[
        str | None,
        Option("--clock-error", metavar="5ms", help="How far the clocks that told the times may be apart."),
    ] = None

    def __post_init__(self) -> None:
        one_of("--failed-cas", self.failed_cas, ("drop", "observe"))
        one_of("--nil-read", self.nil_read, ("absent", "unknown"))
        if self.order is not None:
            one_of("--order", self.order, ("lines", "time"))
        if self.dates is not None:
            one_of("--dates", self.dates, ("day", "month"))
        nanoseconds(self.clock_error, "--clock-error")

    @property
    def assumes_initial(self) -> bool:
        """Whether the command line, and not the file, says what there was at first."""
        return self.initial not in {None, UNKNOWN}

    @property
    def outside(self) -> Outside:
        """What values may be that nobody wrote."""
        return "start" if self.initial == UNKNOWN else "nothing"

    def options(self) -> ReadingOptions:
        """The same, as the library has them.

        Raises:
            UsageError: one of them makes no sense.
        """
        from ..histories.event import MISSING
        from ..histories.reading import ReadingOptions

        return ReadingOptions(
            format=self.format,
            lenient=self.lenient,
            initial=json_value(self.initial) if self.initial and self.assumes_initial else MISSING,
            failed_cas=cast("Any", self.failed_cas),
            nil_read=cast("Any", self.nil_read),
            columns=columns_named(self.columns),
            encoding=self.encoding,
            dates=cast("Any", self.dates),
            order=cast("Any", self.order),
            clock_error_ns=nanoseconds(self.clock_error, "--clock-error"),
        )

    def read(self, path: str) -> History:
        """The history in that file, or on standard input for `-`.

        Raises:
            UsageError: it cannot be read.
            MalformedHistory: it is no history.
        """
        return self.options().read(path)


def columns_named(text: str | None) -> dict[str, str]:
    """The names of columns by what they mean, from `process=worker,action=verb`.

    Raises:
        UsageError: a part has no name.
    """
    parts = [part.partition("=") for part in (text or "").split(",") if part.strip()]
    if not all(meaning.strip() and name.strip() for meaning, _, name in parts):
        raise UsageError(f"--columns: {text!r} names no columns; say process=worker,action=verb")
    return {meaning.strip(): name.strip() for meaning, _, name in parts}


def files(path: str) -> Sequence[str]:
    """The file itself; for a directory, every history below it.

    Raises:
        UsageError: the directory holds none.
    """
    from ..histories.folders import find_histories

    return [str(found) for found in find_histories(path)] if Path(path).is_dir() else [path]
