"""MySQL and MariaDB with InnoDB, through PyMySQL."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final

from ...histories.errors import UsageError
from .session import (
    COLUMNS,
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
    "read-uncommitted": ("isolation.read-uncommitted", "that read uncommitted allows dirty reads"),
    "read-committed": ("isolation.read-committed", "that read committed shows only committed data"),
    "repeatable-read": (
        "isolation.read-committed.monotonic",
        "a snapshot for the reads of repeatable read, but not for its writes, so updates can be lost",
    ),
    "serializable": ("isolation.serializable", "that its serializable level locks every row that is read"),
}
"""Source: the MySQL manual's sections "Transaction Isolation Levels" and "Consistent Nonlocking Reads"."""

SNAPSHOT: Final = ("isolation.snapshot", "repeatable read with innodb_snapshot_isolation as snapshot isolation")

TEXT_PARAMETERS: Final = (
    "user", "password", "unix_socket", "charset", "read_default_file", "ssl_ca", "ssl_cert", "ssl_key",
    "ssl_key_password",
)  # fmt: skip
FLAG_PARAMETERS: Final = ("ssl_disabled", "ssl_verify_cert", "ssl_verify_identity")
FLAGS: Final = {"true": True, "1": True, "false": False, "0": False}

ER_LOCK_DEADLOCK: Final = "1213"
ER_TRANSACTION_ROLLBACK_DURING_COMMIT: Final = "3101"


class MysqlSession(Session):
    """A connection to MySQL or MariaDB. The server's version, not the URL, says which one it is."""

    on_conflict = "ON DUPLICATE KEY UPDATE"
    concatenation = "CONCAT({}, {})"
    begin = "START TRANSACTION"

    @classmethod
    def validate(cls, url: DatabaseUrl, settings: Mapping[str, str]) -> None:  # noqa: ARG003
        check_parameters(url, (*TEXT_PARAMETERS, *FLAG_PARAMETERS))
        for name in FLAG_PARAMETERS:
            if url.parameters.get(name, "true").lower() not in FLAGS:
                raise UsageError(f"the URL parameter {name} must be true or false")
        if not url.database:
            raise UsageError("the URL names no database; add one, as in mysql://user@localhost/test")
        import_driver("pymysql", "PyMySQL[rsa]")

    def _connect(self, url: DatabaseUrl) -> Any:
        options: dict[str, Any] = {"user": url.user, **url.parameters, **url.secrets}
        options |= {name: FLAGS[options[name].lower()] for name in FLAG_PARAMETERS if name in options}
        # PyMySQL would encode a string as Latin-1.
        options["password"] = os.fsencode(options.get("password", os.environ.get("MYSQL_PWD", "")))
        return import_driver("pymysql", "PyMySQL[rsa]").connect(
            host=url.host,
            port=url.port or 0,
            database=url.database,
            autocommit=True,
            connect_timeout=CONNECT_TIMEOUT_S,
            **options,
        )

    def configure(self, isolation: str | None, settings: Mapping[str, str]) -> None:
        for name, value in settings.items():
            is_number = re.fullmatch(r"-?[0-9]+(\.[0-9]+)?", value)  # a numeric variable rejects a string
            self.execute(f"SET SESSION `{name}` = %s", Decimal(value) if is_number else value)
        if isolation:
            self.execute(f"SET SESSION TRANSACTION {level_clause(isolation)}")

    def table_statements(self, table: str, *, is_indexed: bool) -> list[str]:
        index = ", g INTEGER, INDEX (g)" if is_indexed else ""  # CREATE INDEX would need another privilege
        return [f"CREATE TABLE {table} ({COLUMNS}{index}) ENGINE = InnoDB"]

    def describe(self) -> DatabaseInfo:
        ((version,),) = self.execute("SELECT VERSION()")
        variables = dict(self.execute("SHOW SESSION VARIABLES LIKE '%isolation'"))
        level = normalize_level(variables.get("transaction_isolation") or variables["tx_isolation"])
        is_snapshot = level == "repeatable-read" and variables.get("innodb_snapshot_isolation") == "ON"
        documented, clause = SNAPSHOT if is_snapshot else DOCUMENTED[level]
        vendor = "MariaDB" if "MariaDB" in version else "MySQL"
        return DatabaseInfo(vendor, version.partition("-")[0], level, documented, f"{vendor} documents {clause}")

    @staticmethod
    def error_code(error: Exception) -> str:
        return str(error.args[0]) if error.args and isinstance(error.args[0], int) else ""

    @staticmethod
    def is_commit_refused(code: str) -> bool:
        """A deadlock or a conflict in Group Replication rolls back the whole transaction. Other errors may not."""
        return code in {ER_LOCK_DEADLOCK, ER_TRANSACTION_ROLLBACK_DURING_COMMIT}
