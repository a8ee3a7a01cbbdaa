"""The lifetime of a run's table: it is dropped however the run ends."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from concurrent.futures import wait
from contextlib import closing, contextmanager
from typing import Final, TypeVar, cast

from ...histories.errors import UsageError
from ..clients.call_thread import CallThread
from .client import SqlClient
from .session import DatabaseInfo

T = TypeVar("T")

RETRY_DELAY_S: Final = 0.1
TIMEOUT_MIN_S: Final = 10.0
"""The least time that creating and dropping may take, however short the timeout of a transaction is."""


@contextmanager
def temporary_table(client: SqlClient, timeout_s: float, warn: Callable[[str], None]) -> Iterator[DatabaseInfo]:
    """Create the client's table and describe the database. Afterwards, close the client and drop the table, or warn.

    The statements run in order on another thread, so that a signal cannot cut one short and DROP cannot overtake CREATE.

    Raises:
        UsageError: The database cannot be reached, or refuses the table.
    """
    timeout_s = max(timeout_s, TIMEOUT_MIN_S)
    with closing(CallThread()) as thread:

        def call(function: Callable[[], T]) -> T:
            try:
                return cast("T", thread.submit(function).result(timeout_s))
            except TimeoutError:
                raise UsageError(
                    f"the database did not respond within {timeout_s:g} s; check the URL, or raise --timeout"
                ) from None

        database = call(client.describe)
        try:
            call(client.create_table)
            yield database
        finally:
            _drop_despite_signals(client, thread, timeout_s, warn)


def _drop_despite_signals(client: SqlClient, thread: CallThread, timeout_s: float, warn: Callable[[str], None]) -> None:
    deadline, problem = time.monotonic() + timeout_s, f"no response within {timeout_s:g} s"

    def drop() -> None:
        nonlocal problem
        client.close()
        while client.may_have_table and time.monotonic() < deadline:
            try:
                client.drop_table()
            except UsageError as error:
                problem = str(error)
                time.sleep(RETRY_DELAY_S)

    future, is_interrupted = thread.submit(drop), False
    while not future.done() and time.monotonic() < deadline:
        try:
            wait([future], deadline - time.monotonic())
        except KeyboardInterrupt:
            is_interrupted = True
    if client.may_have_table:
        warn(f"the table was not dropped ({problem}); run `DROP TABLE IF EXISTS {client.table}` yourself")
    if is_interrupted:
        raise KeyboardInterrupt
