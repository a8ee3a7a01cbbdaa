"""Work for copies of this process. A copy has all that is known so far, so no state and no protocol has to be sent to it."""

from __future__ import annotations

import gc
import multiprocessing
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING, TypeVar

from ...histories.errors import UsageError

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

S = TypeVar("S")
R = TypeVar("R")


@contextmanager
def forked(work: Callable[[S], R], shares: Sequence[S]) -> Iterator[Iterator[R | None]]:
    """What comes of each share, in their order; None where the work raised, or its process died. No copy outlives the block.

    Raises:
        UsageError: this system cannot copy a process, or not so often.
    """
    if "fork" not in multiprocessing.get_all_start_methods():
        raise UsageError("--jobs needs a system that can fork, such as Linux or macOS; explore without it")
    context = multiprocessing.get_context("fork")

    def answer(share: S, reader: Connection, writer: Connection) -> None:
        gc.disable()  # it would touch, and so copy, all memory
        reader.close()
        with suppress(BaseException):  # whoever asked does this share again, and meets the same
            writer.send(work(share))

    def answered(reader: Connection) -> R | None:
        try:
            found: R = reader.recv()
        except (EOFError, OSError):
            return None
        return found

    with ExitStack() as stack:
        readers = []
        for share in shares:
            try:
                reader, writer = context.Pipe(duplex=False)
                readers.append(stack.enter_context(reader))
                with writer:
                    process = context.Process(target=answer, args=(share, reader, writer), daemon=True)
                    process.start()
            except OSError as error:
                raise UsageError(
                    f"--jobs: no more processes can be started ({error.strerror}); ask for fewer"
                ) from error
            stack.callback(process.join)
            stack.callback(process.kill)
        yield map(answered, readers)
