"""`upheld convert`: converts a history to another format.

With `--json`, it prints `path`, `output`, `format`, `events` (their number) and `notes`.
"""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final

from ..histories.errors import UsageError
from .options import STORE, StoreOption
from .output import Output
from .output_files import remember_conversion, require_replaceable
from .parameters import Argument, Option
from .reading import Reading
from .resolving import resolve_run
from .status import Status
lazy from ..histories.files import convert_history

BY_SUFFIX: Final = {
    ".jsonl": "jsonl",
    ".ndjson": "jsonl",
    ".json": "json",
    ".edn": "edn",
    ".txt": "short",
    ".csv": "csv",
}
"""The format for each file suffix, ignoring `.gz` and `.zst`."""


def convert(
    output: Output,
    source: Annotated[str, Argument(metavar="HISTORY", help="A file, a saved run, or - for standard input.")],
    target: Annotated[str, Argument(metavar="FILE", help="Output file, or - for standard output.")],
    *,
    to: Annotated[
        str | None, Option("--to", metavar="F", help="Output format. Default: chosen by the file suffix.")
    ] = None,
    reading: Reading,
    store: StoreOption = STORE,
) -> Status:
    """Convert a history to another format.

    The output formats are jsonl (one JSON object per line), json (one array), edn and jepsen-json (for Jepsen, Knossos
    and Elle), csv (one row per event, without extra fields) and short (human-readable). The suffix of FILE selects the
    format; add .gz or .zst to compress it. If the input is malformed, nothing is written.

    With several keys, each value in Jepsen's formats is [key value]. EDN does not distinguish such a pair from a
    vector, so for jepsen.independent, convert the value of each client operation with (independent/tuple k v).

    In csv, text that a spreadsheet would run as a formula is written as a JSON string, with its quotation marks. A
    semicolon before =, +, - or @ is escaped too, because many spreadsheets split cells there. Numbers such as -5 are
    unchanged.
    """
    if output.json and target == "-":
        raise UsageError("--json and - both write to standard output; give an output file")
    output_format = to or format_of(target)
    source = resolve_run(source, store, file="history.jsonl")
    require_replaceable(target, "converted history", [source])
    warnings: list[str] = []
    result = convert_history(source, target, format=output_format, options=reading.options(), warn=warnings.append)
    remember_conversion(target)
    for warning in () if output.json else warnings:  # the file cannot say so
        output.print_error(warning)
    output.emit_json(
        {
            "path": source,
            "output": target,
            "format": output_format,
            "events": result.events,
            "notes": list(result.remarks),
        }
    )
    return Status.UPHELD


def format_of(name: str) -> str:
    """Return the format for a file name, or JSON Lines if it has no suffix.

    Raises:
        UsageError: No writable format has this suffix.
    """
    suffix = Path(name.removesuffix(".gz").removesuffix(".zst")).suffix
    if not suffix:
        return "jsonl"
    if format_name := BY_SUFFIX.get(suffix.lower()):
        return format_name
    raise UsageError(
        f"{name}: cannot write {suffix} files; use one of the suffixes {', '.join(BY_SUFFIX)} (optionally with .gz or "
        ".zst), or choose a format with --to"
    )
