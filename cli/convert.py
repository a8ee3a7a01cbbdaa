"""`upheld convert`: from one format of histories to another."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final

from ..histories.errors import UsageError
from .output import Output
from .parameters import Argument, Option
from .reading import Reading
from .status import Status

BY_SUFFIX: Final = {
    ".jsonl": "jsonl",
    ".ndjson": "jsonl",
    ".json": "json",
    ".edn": "edn",
    ".txt": "short",
    ".csv": "csv",
}
"""The format that the name of a file asks for, without `.gz` or `.zst`."""


def convert(
    output: Output,
    source: Annotated[str, Argument(metavar="HISTORY", help="A file, or - for standard input.")],
    target: Annotated[str, Argument(metavar="FILE", help="What to write; - for standard output.")],
    *,
    to: Annotated[
        str | None, Option("--to", metavar="F", help="The format to write; by default the name says.")
    ] = None,
    reading: Reading,
) -> Status:
    """Write a history in another format.

    Written are jsonl (one JSON object a line), json (all in one array), edn and jepsen-json (what Jepsen, Knossos and Elle
    read), csv (a row an event, without extra fields) and short (for people). The name of FILE says which, and with .gz or .zst at its end that it is compressed.
    """
    from ..histories.files import convert_history

    if output.json and target == "-":
        raise UsageError("--json and - both want standard output; name a file to write")
    written = to or format_of(target)
    done = convert_history(source, target, format=written, options=reading.options())
    output.emit_json(
        {"path": source, "output": target, "format": written, "events": done.events, "notes": list(done.remarks)}
    )
    return Status.UPHELD


def format_of(name: str) -> str:
    """The format that a file's name asks for; JSON Lines where it has no ending.

    Raises:
        UsageError: no format that is written has this ending.
    """
    ending = Path(name.removesuffix(".gz").removesuffix(".zst")).suffix
    if not ending:
        return "jsonl"
    if found := BY_SUFFIX.get(ending.lower()):
        return found
    raise UsageError(
        f"{name}: no {ending} is written. End the name in {', '.join(BY_SUFFIX)} (and .gz or .zst), or choose a format "
        "with --to"
    )
