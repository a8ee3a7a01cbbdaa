"""Transactions that append to lists in PostgreSQL, checked as serializable.

REPEATABLE READ is snapshot isolation, which allows write skew. That is documented behavior, not a bug.
"""

from typing import Any

import psycopg
from postgres_service import describe, execute
from psycopg.errors import DeadlockDetected, SerializationFailure

from upheld import Service

APPEND = "INSERT INTO lists VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = lists.value || excluded.value"


def setup(servers: Any) -> None:
    servers.wait()
    execute(servers[0], "CREATE TABLE lists (key text PRIMARY KEY, value int[])")


def run_step(connection: psycopg.Connection, action: str, key: Any, value: Any) -> list[Any]:
    """Run one step of a transaction, and return it with the value that it wrote or read."""
    if action == "append":
        connection.execute(APPEND, (str(key), [value]))
        return [action, key, value]
    row = connection.execute("SELECT value FROM lists WHERE key = %s", (str(key),)).fetchone()
    return [action, key, row[0] if row else []]


def ask(call: Any, server: Any) -> Any:
    # The end of the block commits.
    with psycopg.connect(host=server.host, port=server.port, user="postgres") as connection:
        return [run_step(connection, *step) for step in call.argument]


def describe_level(level: str) -> Service:
    return describe(
        f"-c default_transaction_isolation='{level}'",
        ask,
        setup=setup,
        model="list-append",
        consistency="serializable",
        definite=(SerializationFailure, DeadlockDetected),
    )


REPEATABLE_READ = describe_level("repeatable read")
SERIALIZABLE = describe_level("serializable")
