"""Key-value histories with one EDN map per line, in which an unwritten key reads as the empty string.

{:process 0, :type :invoke, :f :append, :key "4", :value "x 0 1 y"}
{:process 0, :type :ok, :f :get, :key "7", :value ""}
"""

from __future__ import annotations

import re
from typing import Final

import msgspec

from ...coverage import CoverageEntry
from ...errors import MalformedHistory
from ...io.sources import Source
from ...values import Map
from ..codec import PartialHistory
from ..line_based.fields import add_fields, decode
from ..line_based.native_lines import NativeLines
from ..line_based.reader import read_lines
from ..parsing.edn import parse_edn

NAME = "kv-log"

_FIRST: Final = re.compile(
    rb"\s*\{(?![^}\n]*(?::index\b|[\[(]\s*\{))(?=[^}\n]*:process\b)(?=[^}\n]*:type\b)(?=[^}\n]*:f\b)(?=[^}\n]*:key\b)"
)


def recognize(head: bytes) -> bool:
    """Return whether the first line is an EDN event with a `:key` and no `:index`."""
    return _FIRST.match(head) is not None


def read(source: Source, draft: PartialHistory) -> None:
    """Add the events to `draft`, with the empty string as the initial value of every key."""
    draft.header = msgspec.structs.replace(draft.header, initial="")
    reason = "an unwritten key reads as the empty string in this format"
    entry = CoverageEntry(kind="initial", name='""', treatment="interpreted", reason=reason, remedy="pass --initial")
    draft.tally.add(entry, count=0)
    read_lines(source, draft, _line, native_lines=NativeLines("edn"))


def _line(line: bytes, number: int, draft: PartialHistory) -> None:
    fields = parse_edn(decode(line), depth_max=draft.limits.depth_max + 1)
    if not isinstance(fields, Map):
        raise MalformedHistory("not a map", hint="Write one map per line, such as {:process 0, :type :invoke, ...}")
    add_fields(fields, number, draft)
