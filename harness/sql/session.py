"""The interface of a connection to a database. There is one subclass for each driver."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from contextlib import closing, suppress
from importlib import import_module
from typing import Any, ClassVar, Final

import msgspec

from ...histories.errors import UsageError
from .url import DatabaseUrl

LEVELS: Final = ("read-uncommitted", "read-committed", "repeatable-read", "serializable")
"""The isolation levels of SQL."""

COLUMNS: Final = "k INTEGER PRIMARY KEY, v TEXT"
CONNECT_TIMEOUT_S: Final = 5


class DatabaseInfo(msgspec.Struct, frozen=True):
    """What a database says about itself, and what its vendor documents.

    Attributes:
        vendor, version: The product, such as MariaDB 10.11.6.
        isolation: The SQL isolation level of the session, one of `LEVELS`.
        documented: The ID of the isolation level that the vendor documents for it.
        reason: What the vendor documents, as a clause.
    """

    vendor: str
    version: str
    isolation: str
    documented: str
    reason: str


class Session(ABC):
    """A DB-API connection in autocommit mode, so that transactions begin and end only by explicit statements.

    Attributes:
        levels: The isolation levels that can be set.
        can_lock: Whether there is SELECT ... FOR UPDATE.
        on_conflict: The clause that makes an INSERT update an existing row.
        concatenation: The format of an expression that joins two strings.
        begin: The SQL that begins a transaction of the workload.
        pinned_level: The isolation level that `begin` names, if it names one.
    """

    levels: ClassVar[Sequence[str]] = LEVELS
    can_lock: ClassVar[bool] = True
    on_conflict: ClassVar[str] = "ON CONFLICT (k) DO UPDATE SET"
    concatenation: ClassVar[str] = "{} || {}"
    begin = "BEGIN"
    pinned_level: str | None = None

    def __init__(self, url: DatabaseUrl) -> None:
        self._connection = self._connect(url)

    @classmethod
    @abstractmethod
    def validate(cls, url: DatabaseUrl, settings: Mapping[str, str]) -> None:
        """Raise `UsageError` if the driver is missing, or a parameter or setting is not supported."""

    @abstractmethod
    def _connect(self, url: DatabaseUrl) -> Any: ...

    @abstractmethod
    def configure(self, isolation: str | None, settings: Mapping[str, str]) -> None:
        """Set the isolation level, unless it is None, and the variables, for this session only."""

    @abstractmethod
    def describe(self) -> DatabaseInfo:
        """Ask the database for its version and for the isolation level that is in effect."""

    @staticmethod
    @abstractmethod
    def error_code(error: Exception) -> str:
        """Return the vendor's code for an error, or "" if it has none."""

    @staticmethod
    @abstractmethod
    def is_commit_refused(code: str) -> bool:
        """Return whether this error code, in response to COMMIT, guarantees that nothing was committed."""

    def execute(self, statement: str, *parameters: object) -> Sequence[Any]:
        """Execute a statement and return its rows."""
        with closing(self._connection.cursor()) as cursor:
            cursor.execute(statement, *([parameters] if parameters else []))
            return list(cursor.fetchall()) if cursor.description else []

    def execute_alone(self, statement: str) -> Sequence[Any]:
        """Execute a statement as a transaction of its own, with the configured variables."""
        return self.execute(statement)

    def table_statements(self, table: str, *, is_indexed: bool) -> list[str]:
        """Return the statements that create the table. An indexed one has the further column g."""
        if not is_indexed:
            return [f"CREATE TABLE {table} ({COLUMNS})"]
        return [f"CREATE TABLE {table} ({COLUMNS}, g INTEGER)", f"CREATE INDEX {table}_g ON {table} (g)"]

    def commit(self) -> None:
        """Commit, and raise an exception unless the database acknowledges that in full."""
        self.execute("COMMIT")

    def roll_back(self) -> bool:
        """End the open transaction, if there is one, and return whether the session is still usable."""
        with suppress(Exception):
            self._connection.rollback()
            return True
        return False

    def close(self) -> None:
        with suppress(Exception):  # the connection may be broken
            self._connection.close()


def import_driver(module: str, requirement: str) -> Any:
    """Import an optional driver, or raise `UsageError`."""
    try:
        return import_module(module)
    except ImportError as error:
        raise UsageError(f'cannot import the driver {module}; run `pip install "{requirement}"`') from error


def check_parameters(url: DatabaseUrl, known: Collection[str]) -> None:
    """Raise `UsageError` for an unsupported parameter. It is named unless it may be the rest of a password."""
    for name in (*url.parameters, *url.secrets):
        if name not in known:
            problem = f"the URL parameter {name} is not supported"
            if url.has_secret_query:
                problem = "the URL has an unsupported parameter; if it is part of a password, write & as %26"
            raise UsageError(f"{problem}. The supported parameters are {', '.join(sorted(known))}")


def normalize_level(name: str) -> str:
    """Convert a spelling such as `REPEATABLE READ` to that of `LEVELS`."""
    return name.lower().replace(" ", "-").replace("_", "-")


def level_clause(level: str) -> str:
    return f"ISOLATION LEVEL {level.replace('-', ' ').upper()}"
