"""How a file becomes a history, as somebody wants it read."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, BinaryIO, Final, TypeVar

import msgspec

from .encodings import must_be_known
from .errors import MalformedHistory
from .event import MISSING, Missing
from .formats.codec import Draft, FailedCas
from .formats.dates import First
from .formats.registry import CODECS, empty, is_history, named, recognise
from .frames import add_frame
from .header import EMPTY_HEADER, Header, NilRead, Order
from .history import History
from .long_draft import LongDraft
from .pages import Paged, PageFile
from .sources import DEFAULT_LIMITS, Limits, Source, open_source
from .values import Value

D = TypeVar("D", bound=Draft)
H = TypeVar("H")


class ReadingOptions(msgspec.Struct, frozen=True, kw_only=True):
    """How a file is to be read; `read_history` says what each of these means."""

    format: str | None = None
    lenient: bool = False
    initial: Value | Missing = MISSING
    failed_cas: FailedCas = "drop"
    nil_read: NilRead = "absent"
    columns: Mapping[str, str] = {}
    order: Order | None = None
    clock_error_ns: int | None = None
    encoding: str | None = None
    dates: First | None = None
    limits: Limits = DEFAULT_LIMITS

    def read(self, path: Path | str | Any) -> History:
        """The history in this file or frame; see `read_history`."""
        return self._read_into(self._prepared(Draft(self.limits)), path, History.of_draft)

    def read_stream(self, stream: BinaryIO, name: str) -> History:
        """The same for a file that is open, and has this name in messages."""
        if self.encoding is not None:
            must_be_known(self.encoding)
        source = Source(stream, name, self.limits, is_history, self.encoding)
        return self._read_source(self._prepared(Draft(self.limits)), source, History.of_draft)

    @contextmanager
    def pages(self, path: Path | str | Any) -> Iterator[Paged]:
        """The same for those who only write it; it may be longer than the memory."""
        with PageFile() as file:
            yield self._read_into(self._prepared(LongDraft(file, self.limits)), path, LongDraft.finish_paged)

    def _prepared(self, draft: D) -> D:
        draft.lenient, draft.failed_cas, draft.columns = self.lenient, self.failed_cas, self.columns
        draft.heeds_index, draft.dates = self.order != "lines", self.dates
        return draft

    def _read_into(self, draft: D, path: Path | str | Any, finish: Callable[[D, Header, str | None], H]) -> H:
        if self.encoding is not None:
            must_be_known(self.encoding)
        if not isinstance(path, str | os.PathLike):
            add_frame(path, draft)
            return finish(draft, self._header(draft), None)
        with open_source(
            Path(path) if not isinstance(path, str) else path, self.limits, is_history, self.encoding
        ) as source:
            return self._read_source(draft, source, finish)

    def _read_source(self, draft: D, source: Source, finish: Callable[[D, Header, str | None], H]) -> H:
        try:
            codec = recognise(source, draft, CODECS if self.format is None else [named(self.format, CODECS)])
            codec.read(source, draft)
            if source.passed_over:
                draft.notes.append(f"passed over {source.passed_over} lines of the log that are no events")
            if source.taken_for:
                draft.notes.append(f"not in UTF-8, and taken for {source.taken_for}; --encoding names another")
            return finish(draft, self._header(draft), source.path)
        except MalformedHistory as problem:
            raise problem.located(path=source.path) from problem

    def _header(self, draft: Draft) -> Header:
        """What is said about the whole; what the options say counts for more than the file."""
        if not len(draft) and draft.header == EMPTY_HEADER:
            raise empty()
        header = msgspec.structs.replace(draft.header, **self._said())
        if self.order == "time" and header.clock_error_ns is None:
            draft.notes.append(
                "times are compared as if one clock had told them; if there were several, say how far they may be apart "
                "(--clock-error 5ms)"
            )
        return header

    def _said(self) -> dict[str, Any]:
        said: dict[str, Any] = {} if isinstance(self.initial, Missing) else {"initial": self.initial}
        said |= {"nil_read": self.nil_read} if self.nil_read != "absent" else {}
        said |= {"order": self.order} if self.order is not None else {}
        said |= {"clock_error_ns": self.clock_error_ns} if self.clock_error_ns is not None else {}
        return said


DEFAULT_OPTIONS: Final = ReadingOptions()
