"""A client that performs the transactions of `list-append` and `rw-register` in a table of its own.

Each key is a row (k, v), where v holds a register's value, or a list's elements with commas between them.
"""
# ruff: noqa: S608  # statements hold only the generated table name and integers

from __future__ import annotations

import re
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from secrets import token_hex
from threading import Lock
from typing import TYPE_CHECKING, Any, ClassVar, Final

import msgspec

from ...histories.errors import UsageError, no_such
from ...histories.recorder import SUCCESSOR
from ...histories.values import Value
from ...specs.model import Call
from .mysql import MysqlSession
from .postgresql import PostgresqlSession
from .session import LEVELS, DatabaseInfo, Session, normalize_level
from .sqlite import SqliteSession
from .url import SECRET_NAME, DatabaseUrl, parse_url

if TYPE_CHECKING:
    from ..commands.server import Server

SESSIONS: Final[Mapping[str, type[Session]]] = {
    "sqlite": SqliteSession,
    "postgresql": PostgresqlSession,
    "mysql": MysqlSession,
}
WRITE_KINDS: Final = {"list-append": "append", "rw-register": "w"}

PAUSE_S: Final = 0.0005
"""The pause before each read and write, so that transactions interleave even on a fast local database."""


class Aborted(Exception):
    """The transaction did not commit, and never will. Pass this class as `definite`."""


class Unreachable(Aborted):
    """The transaction did not begin, because no connection could be opened."""


class CommitUnknown(Exception):
    """COMMIT was sent, and the transaction may or may not have committed."""


def parse_value(text: str) -> int | str:
    return int(text) if re.fullmatch(r"-?[0-9]+", text) else text


class SqlClient:
    """A client function for `upheld live`, `ServerCluster.exercise` and `exercise`.

    It keeps one connection for each client and server, and reconnects after losing one. It never retries a
    transaction. A method that is given a server uses its host and port in place of those in the URL.

    `ready` creates the table on the first server, and waits for it on the others. With `exercise`, call `create_table`
    first, and `close` and `drop_table` afterwards.

    Args:
        url: The database, as for `upheld sql`.
        model: `list-append` or `rw-register`.
        isolation: The SQL isolation level, such as `repeatable-read`. Default: that of the database.
        settings: Variables to set on each connection, or on PostgreSQL in each transaction.

    Attributes:
        table: The unique name of the client's table.
        may_have_table: Whether the table was, or may have been, created and has not been dropped.

    Raises:
        UsageError: An argument is invalid, or the driver is not installed.
    """

    _is_indexed: ClassVar[bool] = False

    def __init__(
        self,
        url: str | DatabaseUrl,
        model: str = "list-append",
        *,
        isolation: str | None = None,
        settings: Mapping[str, str] | None = None,
    ) -> None:
        self._url = parse_url(url) if isinstance(url, str) else url
        self._isolation = None if isolation is None else normalize_level(isolation)
        self._settings = {name.lower(): str(value) for name, value in (settings or {}).items()}
        if model not in WRITE_KINDS:
            raise no_such("SQL workload", model, WRITE_KINDS)
        if isolation is not None and self._isolation not in LEVELS:
            raise UsageError(
                f"there is no SQL isolation level {isolation!r}; a database can be set to {', '.join(LEVELS)}. "
                "To require another level, use --consistency, as in --isolation repeatable-read --consistency snapshot"
            )
        if self._url.scheme == "sqlite" and not self._url.database:
            raise UsageError("the client needs a SQLite file; use a URL such as sqlite:///test.db")
        for name in self._settings:
            if not re.fullmatch(r"[a-z_][a-z0-9_.]*", name):
                raise UsageError("the name of a session variable may have only letters, digits, underscores and dots")
            if SECRET_NAME.search(name):
                raise UsageError(
                    f"cannot set {name}, because settings are printed and saved; put a password in the URL"
                )
        self._session_type = SESSIONS[self._url.scheme]
        self._session_type.validate(self._url, self._settings)
        self._model = model
        self._idle: dict[object, Session] = {}
        self._lock = Lock()
        self._is_closed = False
        self.table = f"upheld_{token_hex(8)}"
        self.may_have_table = False

    def __call__(self, call: Call, server: Server | None = None) -> Value:
        """Perform one transaction, and return it with the results of its reads.

        Raises:
            Aborted: It did not commit.
            CommitUnknown: It may have committed.
        """
        steps = self._steps_of(call)
        owner = (server, call.process % SUCCESSOR if isinstance(call.process, int) else call.process)
        session = self._acquire(owner, server)
        is_commit_sent = is_usable = False
        try:
            session.execute(session.begin)
            results = tuple(self._perform(session, *step) for step in steps)
            self._before_commit(session, call)
            is_commit_sent = True
            session.commit()
            is_usable = True
        except Exception as error:  # noqa: BLE001  # drivers raise more than their own classes on a broken connection
            if isinstance(error, AssertionError):  # closing the session ends the transaction
                raise AssertionError(f"in the driver: {self._format_error(error)}") from None  # noqa: TRY004  # redacted
            if is_commit_sent and not session.is_commit_refused(session.error_code(error)):
                raise CommitUnknown(self._format_error(error)) from None
            # Some errors undo only one statement. If the rollback fails, closing the session undoes the others.
            is_usable = session.roll_back()
            raise Aborted(self._format_error(error)) from None
        finally:
            with self._lock:
                is_kept = is_usable and not self._is_closed and self._idle.setdefault(owner, session) is session
            if not is_kept:
                session.close()
        return results

    def describe(self, server: Server | None = None) -> DatabaseInfo:
        """Return the database's version, its isolation level and what its vendor documents, or raise `UsageError`."""
        with closing(self._open(server)) as session, self._explaining("read the isolation level"):
            return session.describe()

    def create_table(self, server: Server | None = None) -> None:
        """Create the table, empty, or raise `UsageError`."""
        with closing(self._open(server)) as session, self._explaining("create and drop a table"):
            session.execute_alone(f"DROP TABLE IF EXISTS {self.table}")  # in MySQL, dropping is a separate privilege
            self.may_have_table = True
            create, *indexes = session.table_statements(self.table, is_indexed=self._is_indexed)
            try:
                session.execute_alone(create)
            except Exception:
                self.may_have_table = not session.roll_back()  # a server that still responds has refused
                raise
            for statement in (*indexes, *self._fill_statements()):
                session.execute_alone(statement)

    def ready(self, server: Server) -> bool:
        """Create the table on the first server, and return True if `server` has it. Use this as a cluster's `ready`."""
        if not self.may_have_table:
            self.create_table(server)
        with closing(self._open(server)) as session, self._explaining("read the table"):
            session.execute_alone(f"SELECT count(*) FROM {self.table}")
        return True

    def drop_table(self, server: Server | None = None) -> None:
        """Drop the table if it was created, or raise `UsageError`."""
        if self.may_have_table:
            with closing(self._open(server)) as session, self._explaining("drop the table"):
                session.execute_alone(f"DROP TABLE IF EXISTS {self.table}")
            self.may_have_table = False

    def close(self) -> None:
        """Refuse new transactions, and close each connection as soon as it is idle."""
        with self._lock:
            sessions, self._idle, self._is_closed = self._idle, {}, True
        for session in sessions.values():
            session.close()

    def avoid_dirty_reads(self) -> None:
        """Use read committed on the connections that are opened from now on."""
        self._isolation = "read-committed"

    def _fill_statements(self) -> Iterator[str]:
        yield from ()

    def _before_commit(self, session: Session, call: Call) -> None:
        """A subclass may raise an exception here to abort the transaction."""

    def _steps_of(self, call: Call) -> Sequence[tuple[str, Any, int | None]]:
        write = WRITE_KINDS[self._model]
        try:
            steps = msgspec.convert(call.argument, list[tuple[str, int, int | None]])
        except msgspec.ValidationError:
            steps = []
        if not steps or not all(kind == "r" or (kind == write and value is not None) for kind, _, value in steps):
            raise UsageError(
                f"{call.action} {call.argument} is not a {self._model} transaction of integers; "
                "give SqlClient and the run the same model"
            )
        return steps

    def _perform(self, session: Session, kind: str, key: int, value: int | None) -> Value:
        time.sleep(PAUSE_S)
        if kind == "r":
            rows = session.execute(f"SELECT v FROM {self.table} WHERE k = {key}")
            # Damaged text and duplicate rows stay in the result, so that the checker sees them.
            found = tuple(parse_value(part) for (text,) in rows for part in str(text).split(","))
            return kind, key, found if self._model == "list-append" or len(found) > 1 else next(iter(found), None)
        new = f"'{value}'" if kind == "w" else session.concatenation.format(f"{self.table}.v", f"',{value}'")
        session.execute(f"INSERT INTO {self.table} (k, v) VALUES ({key}, '{value}') {session.on_conflict} v = {new}")
        return kind, key, value

    def _acquire(self, owner: object, server: Server | None) -> Session:
        """Take the owner's session out of the pool, or open one. A call that timed out may still hold the last one."""
        with self._lock:
            if self._is_closed:
                raise Aborted("the client is closed")
            session = self._idle.pop(owner, None)
        try:
            return session or self._open(server)
        except UsageError as error:
            raise Unreachable(str(error)) from None

    def _open(self, server: Server | None) -> Session:
        url = self._url if server is None else replace(self._url, host=server.host, port=server.port)
        with self._explaining(f"connect to {url}"):
            session = self._session_type(url)
        with self._explaining("set up the session"), ExitStack() as on_error:
            on_error.callback(session.close)
            session.configure(self._isolation, self._settings)
            on_error.pop_all()
        self._isolation = self._isolation or session.pinned_level  # the next connection may have another default
        return session

    @contextmanager
    def _explaining(self, task: str) -> Iterator[None]:
        """Turn a driver's error into a `UsageError`. It is not chained, because its frames hold the password."""
        try:
            yield
        except Exception as error:  # noqa: BLE001
            raise UsageError(f"cannot {task}: {self._format_error(error)}") from None

    def _format_error(self, error: Exception) -> str:
        code = self._session_type.error_code(error)
        text = self._url.redact(str(error.args[-1] if code and error.args else error)).partition("\n")[0]
        text = "".join(each if each.isprintable() else " " for each in text) or type(error).__name__
        return f"{text} ({code})" if code else text
