"""SQLite, through Python's sqlite3."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError
from .session import DatabaseInfo, Session
from .url import DatabaseUrl

BUSY_TIMEOUT_S: Final = 1

CONNECTION_PRAGMAS: Final = (
    "busy_timeout", "cache_size", "cache_spill", "fullfsync", "mmap_size", "read_uncommitted", "synchronous",
    "temp_store", "wal_autocheckpoint",
)  # fmt: skip
"""The pragmas that may be set. Others can change the file for good, and SQLite ignores a misspelled one."""


class SqliteSession(Session):
    """A connection to a SQLite file, which is created if it does not exist."""

    levels = ("serializable",)
    can_lock = False

    @classmethod
    def validate(cls, url: DatabaseUrl, settings: Mapping[str, str]) -> None:  # noqa: ARG003
        for name in settings:
            if name not in CONNECTION_PRAGMAS:
                raise UsageError(
                    f"cannot set {name}; use a pragma that ends with the connection: {', '.join(CONNECTION_PRAGMAS)}"
                )

    def _connect(self, url: DatabaseUrl) -> sqlite3.Connection:
        path = Path(url.database).absolute()  # so that it is never taken for a `file:` URI
        return sqlite3.connect(path, timeout=BUSY_TIMEOUT_S, isolation_level=None, check_same_thread=False)

    def configure(self, isolation: str | None, settings: Mapping[str, str]) -> None:  # noqa: ARG002  # it has one level
        for name, value in settings.items():
            ((literal,),) = self.execute("SELECT quote(?)", value)  # a pragma takes no parameters
            self.execute(f"PRAGMA {name} = {literal}")

    def describe(self) -> DatabaseInfo:
        reason = "SQLite documents all transactions as serializable"
        return DatabaseInfo("SQLite", sqlite3.sqlite_version, "serializable", "isolation.serializable", reason)

    @staticmethod
    def error_code(error: Exception) -> str:
        return getattr(error, "sqlite_errorname", "")

    @staticmethod
    def is_commit_refused(code: str) -> bool:
        """After SQLITE_BUSY the transaction is still open, and the client rolls it back."""
        return code.startswith("SQLITE_BUSY")


def create_scratch_database(folder: Path) -> DatabaseUrl:
    """Create a database in WAL mode, in which readers overlap with commits."""
    url = DatabaseUrl(scheme="sqlite", database=str(folder / "scratch.db"))
    session = SqliteSession(url)
    try:
        session.execute("PRAGMA journal_mode = WAL")
    finally:
        session.close()
    return url
