"""How short files are read as if they were long, and what came of it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from unittest.mock import patch

from upheld.histories.columnar import external_sort as sorting
from upheld.histories.errors import UpheldError
from upheld.histories.formats import registry as formats
from upheld.histories.formats.tables import csv_table as table
from upheld.histories.formats.tables import operation_sink as operations
from upheld.histories.formats.tables import record_table as record_parts
from upheld.histories.formats.third_party import otlp as spans
from upheld.histories.formats.third_party import porcupine
from upheld.histories.io import chunks as unpacking
from upheld.histories.io import sources
from upheld.histories.loading import spilling as long_draft


@contextmanager
def few_at_once(size: int) -> Iterator[None]:
    """Let everything that is held be short, so that a short file is a long one."""
    short = {
        (table, "BATCH_ROWS"): size,
        (record_parts, "BATCH_ROWS"): size,
        (porcupine, "BATCH_ROWS"): size,
        (spans, "BATCH_ROWS"): size,
        (operations, "_BATCH_EVENTS"): size,
        (sorting, "RUN_ROWS"): 2 * size,
        (sorting, "PAGE_ROWS"): size,
        (long_draft, "PAGE_EVENTS"): size,
        (sources, "PIECE_BYTES"): 50 * size,
        (unpacking, "PIECE_BYTES"): 50 * size,
        (formats, "LONG_HEAD_BYTES"): 5_000,
    }
    with ExitStack() as patches:
        for (module, name), value in short.items():
            patches.enter_context(patch.object(module, name, value))
        yield


def outcome(convert: Callable[[], Sequence[str]], target: Path) -> object:
    """What was written, and what was said about it, in whatever order; or why nothing was."""
    try:
        remarks = convert()
    except UpheldError as error:
        return str(error)
    return target.read_text(), sorted(remarks)
