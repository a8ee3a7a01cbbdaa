"""PostgreSQL, through psycopg 3."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from timeit import repeat
from typing import Any, Final

from .session import (
    CONNECT_TIMEOUT_S,
    DatabaseInfo,
    Session,
    check_parameters,
    import_driver,
    level_clause,
    normalize_level,
)
from .url import DatabaseUrl

DOCUMENTED: Final = {
    "read-uncommitted": ("isolation.read-committed", "that its read uncommitted is read committed"),
    "read-committed": ("isolation.read-committed", "that read committed shows only committed data"),
    "repeatable-read": ("isolation.snapshot", "its repeatable read as snapshot isolation"),
    "serializable": ("isolation.serializable", "its serializable level as equivalent to a serial order"),
}
"""Source: the manual's section "Transaction Isolation"."""

TRANSACTION_MODES: Final = ("transaction_isolation", "transaction_read_only", "transaction_deferrable")
"""Variables that must be set before the first query. Their `default_` forms would affect only later transactions."""

LOCK_WAIT_MIN_MS: Final = 20
LOCK_WAIT_ROUND_TRIPS: Final = 20


class UnreplicatedCommit(Exception):
    """The wait for a synchronous standby was canceled, so a failover may lose the transaction."""


class PostgresqlSession(Session):
    """A connection to PostgreSQL. The parameters of the URL are those of libpq.

    A pooler may run each transaction on another server connection, which other clients share. Each transaction therefore
    names its level and sets its variables locally.
    """

    @classmethod
    def validate(cls, url: DatabaseUrl, settings: Mapping[str, str]) -> None:  # noqa: ARG003
        options = import_driver("psycopg", "psycopg[binary]").pq.Conninfo.parse(b"")
        check_parameters(url, [option.keyword.decode() for option in options])

    def _connect(self, url: DatabaseUrl) -> Any:
        address = {"host": url.host, "port": url.port, "user": url.user, "dbname": url.database}
        options = {
            "connect_timeout": CONNECT_TIMEOUT_S,
            "fallback_application_name": "upheld",
            "client_encoding": "UTF8",  # in a SQL_ASCII database, text would arrive as bytes
            **{name: value for name, value in address.items() if value},
            **url.parameters,
            **url.secrets,
        }
        return import_driver("psycopg", "psycopg[binary]").connect(autocommit=True, prepare_threshold=None, **options)

    def configure(self, isolation: str | None, settings: Mapping[str, str]) -> None:
        quote = partial(import_driver("psycopg.sql", "psycopg[binary]").quote, context=self._connection)
        modes = variables = ""
        for name, value in settings.items():
            if (mode := name.removeprefix("default_")) not in TRANSACTION_MODES:
                variables += f"; SELECT set_config({quote(name)}, {quote(value)}, true)"  # SET would not split a list
            elif mode != "transaction_isolation" or isolation is None:
                modes += f"; SET LOCAL {mode} = {quote(value)}"
        self._set_locally = modes + variables
        ((default,),) = self.execute_alone("SHOW transaction_isolation")  # this also validates the settings
        self.pinned_level = isolation or normalize_level(default)
        self.begin = f"BEGIN {level_clause(self.pinned_level)}{self._set_locally}"
        self.begin += "; SET LOCAL client_min_messages = warning"  # `commit` needs the warnings
        if "lock_timeout" not in settings:
            # The workload deadlocks often. Detection takes `deadlock_timeout`, a second, which needs privileges to set.
            round_trip_ms = 1000 * min(repeat(lambda: self.execute("SELECT 1"), number=1, repeat=3))
            wait_ms = max(LOCK_WAIT_MIN_MS, round(LOCK_WAIT_ROUND_TRIPS * round_trip_ms))
            self.begin += f"; SET LOCAL lock_timeout = {wait_ms}"

    def execute_alone(self, statement: str) -> Sequence[Any]:
        self.execute(f"BEGIN{self._set_locally}")
        rows = self.execute(statement)
        self.execute("COMMIT")
        return rows

    def commit(self) -> None:
        warnings = []

        def collect(notice: Any) -> None:
            # The warning has no code of its own, and its text may be translated.
            is_from_wait = notice.severity_nonlocalized == "WARNING" and notice.source_function == "SyncRepWaitForLSN"
            if is_from_wait or "might not have been replicated" in (notice.message_detail or ""):
                warnings.append(notice.message_detail or notice.message_primary)

        self._connection.add_notice_handler(collect)
        try:
            super().commit()
        finally:
            self._connection.remove_notice_handler(collect)
        if warnings:
            raise UnreplicatedCommit(warnings[0])

    def describe(self) -> DatabaseInfo:
        self.execute(self.begin)
        ((version, level),) = self.execute(
            "SELECT current_setting('server_version'), current_setting('transaction_isolation')"
        )
        self.execute("ROLLBACK")
        level = normalize_level(level)
        documented, clause = DOCUMENTED[level]
        return DatabaseInfo("PostgreSQL", version.split()[0], level, documented, f"PostgreSQL documents {clause}")

    @staticmethod
    def error_code(error: Exception) -> str:
        return getattr(error, "sqlstate", None) or ""

    @staticmethod
    def is_commit_refused(code: str) -> bool:
        """Class 40 is "transaction rollback", but 40003 is "statement completion unknown"."""
        return code.startswith("40") and code != "40003"
