"""The law of readers: any bytes are a history or a `MalformedHistory`, and the same one whichever way they are read."""

from __future__ import annotations

from contextlib import ExitStack
from io import BytesIO
from random import Random
from unittest.mock import patch

from upheld.histories.columnar import matching as turns
from upheld.histories.columnar.columns import ARRAYS
from upheld.histories.errors import MalformedHistory
from upheld.histories.formats.codec import PartialHistory
from upheld.histories.formats.jepsen import edn_events
from upheld.histories.formats.line_based import native_lines
from upheld.histories.io.sources import Limits
from upheld.histories.loading.options import ReadingOptions

from .damage import damaged

OPTIONS = (
    {"lenient": True},
    {"failed_cas": "observe"},
    {"order": "time"},
    {"order": "time", "clock_error_ns": 5},
    {"dates": "day"},
    {"limits": Limits(depth_max=2)},
    {"limits": Limits(depth_max=4)},
    {"limits": Limits(events_max=5)},
    {"limits": Limits(line_bytes_max=200)},
)
SLOWER = {
    "without the native core": (
        (native_lines, "code_lines", None),
        (edn_events, "edn_as_json", lambda _: None),
        (turns, "pair_in_turn", lambda *_: None),
    ),
    "one by one": ((PartialHistory, "takes_all", lambda *_: False),),
}
"""What is taken away, one after the other."""


def case(name: str, seed: int, number: int) -> tuple[bytes, dict]:
    """A damaged file of this format, and the options to read it with."""
    rng = Random(f"{name} {seed} {number}")
    options = rng.choice(OPTIONS) if rng.random() < 0.3 else {}
    return damaged(name, rng), options | ({"format": name} if rng.random() < 0.3 else {})


def judged(text: bytes, options: dict) -> str:
    """`read` or `refused`; whatever is raised breaks the law."""
    found = _read(text, options)
    with ExitStack() as patches:
        for way, parts in SLOWER.items():
            for part in parts:
                patches.enter_context(patch.object(*part))
            slowly = _read(text, options)
            assert slowly == found, f"{way}:\n{slowly!a}\nand not\n{found!a}"
    return "refused" if isinstance(found, str) else "read"


def _read(text: bytes, options: dict) -> object:
    try:
        history = ReadingOptions(**options).read_stream(BytesIO(text), "damaged")
    except MalformedHistory as problem:
        return str(problem)
    columns = history.columns
    tables = (columns.processes, columns.actions, columns.values, columns.sessions, columns.nodes)
    arrays = [history.pairing.invocation, history.pairing.completion, *(getattr(columns, name) for name in ARRAYS)]
    told = repr((tables, columns.errors, columns.extras, history.header))  # in which 1 is not True
    return told, history.remarks, [*history.lines], [each.tolist() for each in arrays]
