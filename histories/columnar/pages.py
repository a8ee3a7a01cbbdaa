"""Pages of events, and buffers for them, so that histories larger than memory can be converted."""

from __future__ import annotations

import os
import pickle
from collections.abc import Iterator
from contextlib import ExitStack
from functools import cached_property
from typing import IO, Any, Protocol, Self
lazy import tempfile

import msgspec

from ..errors import UsageError
from ..header import Header
from .columns import Columns


class Page(msgspec.Struct, frozen=True, kw_only=True):
    """A run of consecutive events.

    Attributes:
        columns: The invocations still open from earlier pages, then the page's own events, all numbered from 0.
        carried_over: The number of invocations carried over from earlier pages.
        first: The position in the history of the page's first own event.
    """

    columns: Columns
    carried_over: int = 0
    first: int = 0

    def __len__(self) -> int:
        return len(self.columns.index) - self.carried_over

    @property
    def own(self) -> Columns:
        """The page's own events, without the carried-over invocations."""
        return self.columns.take(slice(self.carried_over, None)) if self.carried_over else self.columns


class Paged(Protocol):
    """The interface of a history that format writers use."""

    @property
    def recorded_header(self) -> Header:
        """Metadata for the whole history, with its numbers as recorded."""
        ...

    @property
    def remarks(self) -> tuple[str, ...]:
        """Remarks from reading and pairing the events."""
        ...

    def __len__(self) -> int:
        """Return the number of events."""
        ...

    def pages(self) -> Iterator[Page]:
        """Yield all events in order, page by page."""
        ...

    def in_order(self) -> Paged:
        """Return the history in real-time order."""
        ...


class PageBuffer(Protocol):
    """An append-only sequence of pages of any type, held in memory or on disk."""

    def put(self, page: Any, /) -> None:
        """Append a page."""
        ...

    def clear(self) -> None:
        """Remove all pages."""
        ...

    def __len__(self) -> int:
        """Return the number of pages."""
        ...

    def __getitem__(self, index: int, /) -> Any:
        """Return the page at position `index`."""
        ...

    def __iter__(self) -> Iterator[Any]: ...
    def __reversed__(self) -> Iterator[Any]: ...


class PageList(list[Any]):
    """A `PageBuffer` in memory."""

    def put(self, page: Any) -> None:
        self.append(page)


class PageFile:
    """A `PageBuffer` in an anonymous temporary file, which is deleted when the context exits."""

    def __init__(self) -> None:
        self._context = ExitStack()
        self._offsets: list[int] = []

    def new_sibling(self) -> PageFile:
        """Return a new `PageFile` that is closed together with this one."""
        return self._context.enter_context(PageFile())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *raised: object) -> None:
        self._context.close()

    def __len__(self) -> int:
        return len(self._offsets)

    @cached_property
    def _file(self) -> IO[bytes]:
        return self._context.enter_context(tempfile.TemporaryFile())

    def put(self, page: Any) -> None:
        """Append a page.

        Raises:
            UsageError: The temporary file cannot be written.
        """
        try:
            self._offsets.append(self._file.seek(0, os.SEEK_END))
            pickle.dump(page, self._file, pickle.HIGHEST_PROTOCOL)
            self._file.flush()
        except OSError as error:
            raise UsageError(
                f"{tempfile.gettempdir()}: cannot be written: {error.strerror or error}. A long history is buffered "
                "there while it is read; set TMPDIR to use another directory"
            ) from error

    def __getitem__(self, index: int) -> Any:
        self._file.seek(self._offsets[index])
        return pickle.load(self._file)  # noqa: S301  # written by `put`

    def __iter__(self) -> Iterator[Any]:
        return map(self.__getitem__, range(len(self)))

    def __reversed__(self) -> Iterator[Any]:
        return map(self.__getitem__, reversed(range(len(self))))

    def clear(self) -> None:
        """Remove all pages and free their disk space."""
        if self._offsets:
            self._offsets.clear()
            self._file.truncate(0)
