"""Parallel work in forked processes, which inherit the protocol and the visited states without serialization."""

from __future__ import annotations

import gc
import multiprocessing
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING, Final, TypeVar

from ...histories.errors import UsageError

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

S = TypeVar("S")
R = TypeVar("R")

CAN_FORK: Final = sys.platform != "win32"


@contextmanager
def forked(work: Callable[[S], R], shares: Sequence[S]) -> Iterator[Iterator[R | None]]:
    """Provide the result for each share in order, or None if its worker raised or died. Workers end with the block.

    Raises:
        UsageError: The system cannot start that many processes.
    """
    if sys.platform == "win32":
        raise NotImplementedError("callers check CAN_FORK")
    context = multiprocessing.get_context("fork")

    def run_worker(share: S, reader: Connection, writer: Connection) -> None:
        gc.disable()  # a collection would touch, and therefore copy, all memory
        reader.close()
        with suppress(BaseException):  # the parent redoes this share and gets the same error
            writer.send(work(share))

    def receive(reader: Connection) -> R | None:
        try:
            result: R = reader.recv()
        except EOFError, OSError:
            return None
        return result

    with ExitStack() as stack:
        readers = []
        for share in shares:
            try:
                reader, writer = context.Pipe(duplex=False)
                readers.append(stack.enter_context(reader))
                with writer:
                    process = context.Process(target=run_worker, args=(share, reader, writer), daemon=True)
                    process.start()
            except OSError as error:
                raise UsageError(f"--jobs: cannot start more processes ({error.strerror}); use fewer") from error
            stack.callback(process.join)
            stack.callback(process.kill)
        yield map(receive, readers)
