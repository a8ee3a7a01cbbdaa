"""The options for reading histories, shared by all commands that take one."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import wraps
from pathlib import Path
from typing import Annotated, Any, Final, cast

from ..histories.errors import MalformedHistory, UpheldError, UsageError
from ..platforms import shell
from .limits import LimitOption, apply_limits, input_limits
from .options import json_value, name_completer, parse_nanoseconds, parse_pairs
from .output import one_of
from .parameters import Option
from .startup import load_long_lived
lazy from ..checkers.reads_from.relation import Outside
lazy from ..histories.event import MISSING
lazy from ..histories.formats.custom.template import write_template
lazy from ..histories.history import History
lazy from ..histories.io.sources import open_source
lazy from ..histories.loading.options import ReadingOptions
lazy from ..usercode.blame import as_usage_error, is_stop
lazy from ..usercode.loading import load_object

UNKNOWN: Final = "unknown"
"""The value of `--initial` for an unknown initial value. For the string, pass `'"unknown"'` as JSON."""

_BY_KEY_EXAMPLE: Final = shell.quote('{"x": 1}')


@dataclass(frozen=True, kw_only=True)
class Reading:
    """Command-line options for reading a history. See `read_history` for their meaning."""

    format: Annotated[
        str | None,
        Option(
            "--format",
            metavar="F",
            autocompletion=name_completer("formats"),
            help="Input format. Default: detected from the content.",
        ),
    ] = None
    parse: Annotated[
        str | None,
        Option(
            "--parse",
            metavar="FILE.py[:NAME]",
            help="Function from each record or line to an operation, for a file that is not understood.",
        ),
    ] = None
    lenient: Annotated[bool, Option("--lenient", help="Skip truncated or malformed lines, and report them.")] = False
    initial: Annotated[
        str | None,
        Option(
            "--initial",
            metavar="JSON",
            help="Initial value of every register or key, or `unknown`. Default: absent.",
        ),
    ] = None
    initial_by_key: Annotated[
        str | None,
        Option("--initial-by-key", metavar="JSON", help=f"Initial values of single keys, such as {_BY_KEY_EXAMPLE}."),
    ] = None
    failed_cas: Annotated[
        str,
        Option("--failed-cas", help="Ignore a failed cas (drop), or treat it as having seen another value (observe)."),
    ] = "drop"
    nil_read: Annotated[
        str,
        Option("--nil-read", help="Treat a null read as a missing value (absent), or as no information (unknown)."),
    ] = "absent"
    columns: Annotated[
        str | None,
        Option(
            "--columns",
            metavar="process=NAME,...",
            help="Column names of a table, if they are not detected.",
        ),
    ] = None
    outcomes: Annotated[
        str | None,
        Option(
            "--outcomes",
            metavar="WORD=ok|fail|info|absent,...",
            help="Meaning of status and error words, if they are not detected.",
        ),
    ] = None
    encoding: Annotated[
        str | None,
        Option("--encoding", metavar="E", help="Legacy text encoding, such as cp1252 or shift_jis."),
    ] = None
    dates: Annotated[
        str | None,
        Option("--dates", metavar="day|month", help="First field of dates such as 1/3/2026."),
    ] = None
    start_rows: Annotated[
        str | None,
        Option(
            "--start-rows", metavar="paired|pending", help="Meaning of a row without an end that another row repeats."
        ),
    ] = None
    order: Annotated[
        str | None,
        Option(
            "--order",
            metavar="time|lines",
            help="Order events by timestamp (for concatenated client logs) or by line.",
        ),
    ] = None
    clock_error: Annotated[
        str | None,
        Option("--clock-error", metavar="DURATION", help="Maximum skew between the recording clocks, such as 5ms."),
    ] = None
    limit: LimitOption = None

    def __post_init__(self) -> None:
        one_of("--failed-cas", self.failed_cas, ("drop", "observe"))
        one_of("--nil-read", self.nil_read, ("absent", "unknown"))
        if self.order is not None:
            one_of("--order", self.order, ("lines", "time"))
        if self.dates is not None:
            one_of("--dates", self.dates, ("day", "month"))
        parse_nanoseconds(self.clock_error, "--clock-error")
        apply_limits(self.limit)
        if self.parse is not None or self.start_rows is not None:
            self.options()  # report a mistake once, and not for each file

    @property
    def assumes_initial(self) -> bool:
        """Whether `--initial` gives an initial value."""
        return self.initial not in {None, UNKNOWN}

    @property
    def outside(self) -> Outside:
        """The possible origin of values that no operation in the history wrote."""
        return "start" if self.initial == UNKNOWN else "nothing"

    def options(self, actions: Mapping[str, str] | None = None) -> ReadingOptions:
        """Convert to the library's `ReadingOptions`, or raise `UsageError` if an option is invalid."""
        return ReadingOptions(
            format=self.format,
            parse=None if self.parse is None else _load_parse_function(self.parse),
            lenient=self.lenient,
            initial=json_value(self.initial) if self.initial and self.assumes_initial else MISSING,
            initial_by_key=_parse_initial_by_key(self.initial_by_key),
            failed_cas=cast("Any", self.failed_cas),
            nil_read=cast("Any", self.nil_read),
            columns=parse_columns(self.columns),
            outcomes=parse_pairs(self.outcomes, "--outcomes", "WORD=OUTCOME", "ErrBusy=fail,418=info"),
            actions=actions or {},
            encoding=self.encoding,
            dates=cast("Any", self.dates),
            start_rows=cast("Any", self.start_rows),
            order=cast("Any", self.order),
            clock_error_ns=parse_nanoseconds(self.clock_error, "--clock-error"),
            limits=input_limits(self.limit),
        )

    def read(self, path: str | list[str], actions: Mapping[str, str] | None = None) -> History:
        """Read the history at `path`, or from standard input if it is `-`, or join a list of files.

        `actions` is the value of `--actions`.

        Raises:
            UsageError: The file cannot be read.
            MalformedHistory: The content is not a valid history.
        """
        return load_long_lived(lambda: self.options(actions).read(path))


def _load_parse_function(source: str) -> Callable[[Any], Any]:
    """Return the user's function, which reports its exceptions as errors of the record that it was given."""
    function = load_object(source, default="parse")
    if not callable(function):
        raise UsageError(f"--parse: {source} is not a function; define one that takes a record")

    @wraps(function)
    def parse(record: Any) -> Any:
        try:
            result = function(record)
            return list(result) if isinstance(result, Iterator) else result
        except BaseException as error:
            if is_stop(error):
                raise
            raise MalformedHistory(str(as_usage_error(error, "the parse function"))) from error

    return parse


def suggest_parse_function(path: str, options: ReadingOptions) -> list[str]:
    """Return the lines of a starting version of the parse function for a file, or none if it has no records."""
    is_source_code = Path(path).suffix in {".py", ".tla", ".qnt"}  # `suggestions` names the command for these
    if options.parse is not None or path == "-" or is_source_code or not Path(path).is_file():
        return []
    with suppress(UpheldError), open_source(path, options.limits, encoding=options.encoding) as source:
        return write_template(source)
    return []


def _parse_initial_by_key(text: str | None) -> Mapping[str, Any]:
    values = json_value(text or "{}")
    if not isinstance(values, Mapping):
        example = shell.quote('{"x": 1, "7": 2}')
        raise UsageError(f"--initial-by-key: {text!r} is not a JSON object; use a value such as {example}")
    return values


def parse_columns(text: str | None) -> dict[str, str]:
    """Parse `process=worker,action=verb` into column names by role, or raise `UsageError`."""
    return parse_pairs(text, "--columns", "ROLE=COLUMN", "process=worker,action=verb")
