"""Checks where SQLite puts a database, lets threads switch between its statements, and reports these."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from functools import cache, partial
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from .....usercode.clocks import patch_builtin_type
from ...exchanges.messages import to_text
from ...exchanges.sql import bind
from ..core.audit import on_event
from ..core.errors import message_of, scrub
from ..core.imports import note_machine_dependence
from ..core.link import LINK
from ..core.paths import check_read, is_own, resolve, resolve_change
from ..core.scheduler import SCHEDULER
from ..core.shared_mounts import check_unshared
from ..tracing import sites
from .file_changes import stamp
from .sqlite_vfs import replace_vfs

STEPS: Final = ("execute", "executemany", "commit")
"""The methods before which other threads may run."""

_databases: Final[list[str]] = []
_latest_cursors: Final[dict[int, tuple[int, str]]] = {}
"""By thread, the `id` of its latest cursor that has columns, and its statement, until that has been fetched from."""


def _format_value(value: object) -> str:
    """Return a parameter as a literal. Formatting any other type could run the program's code."""
    if type(value) is str or type(value) is bytes:
        return f"'{to_text(value.encode(errors='replace') if isinstance(value, str) else value)}'"
    if type(value) is float or type(value) is bool or (type(value) is int and value.bit_length() <= 64):
        return str(value)
    return "NULL" if value is None else "?"


def _describe_call(name: str, owner: Any, statement: object = "", values: Any = (), *_: object) -> str:
    """Return the statement that a method runs, or "" if it runs none."""
    if not name.startswith("execute"):
        is_rollback = name == "rollback" or (name == "__exit__" and statement is not None)
        with suppress(Exception):  # the connection is closed, which the method reports
            if owner.in_transaction:
                return "ROLLBACK" if is_rollback else "COMMIT"
        return ""
    if not isinstance(statement, str):
        return ""
    pairs = enumerate(values, 1) if type(values) in (list, tuple) else values.items() if type(values) is dict else ()
    return scrub(bind(statement, {str(key): _format_value(value) for key, value in pairs}))


def _wrap(method: Any) -> Any:
    name = method.__name__

    def call(*arguments: Any) -> Any:
        if name in STEPS:
            SCHEDULER.access_storage()
        is_reported = sites.is_recording() or LINK.reports_statements
        statement = _describe_call(name, *arguments) if is_reported else ""
        if statement:
            sites.note("statement", text=statement)
        try:
            result = method(*arguments)
        except Exception as error:
            if statement:
                sites.note("error", text=f"{type(error).__name__}: {message_of(error)}")
            raise
        if statement:
            # With RETURNING, the count is final only after the rows are fetched.
            has_columns = name.startswith("execute") and result.description is not None
            rows = result.rowcount if name.startswith("execute") and not has_columns else -1
            outcome = f"{rows} changed" if rows >= 0 else "ok"
            sites.note("result", text=outcome)
            if has_columns:
                _latest_cursors[SCHEDULER.current.ident] = id(result), statement
            else:
                _latest_cursors.pop(SCHEDULER.current.ident, None)
                _report_step(statement, outcome)
        return result

    return call


def _report_step(statement: str, outcome: str) -> None:
    if LINK.reports_statements:
        LINK.emit("statement", statement, outcome)
        LINK.exchange(None)  # a kill at this step must come before the next statement


def _wrap_fetch(method: Any) -> Any:
    def fetch(cursor: Any, *arguments: Any, **keywords: Any) -> Any:
        result = method(cursor, *arguments, **keywords)
        latest, statement = _latest_cursors.get(SCHEDULER.current.ident, (0, ""))
        if latest == id(cursor):
            del _latest_cursors[SCHEDULER.current.ident]
            is_one = method.__name__ == "fetchone" and result is not None
            rows = _format_rows([result] if is_one else result or [])
            sites.note("rows", text=rows)
            _report_step(statement, rows)
        return result

    return fetch


def _format_rows(rows: list[Any]) -> str:
    if not rows:
        return "no rows"
    if type(rows[0]) not in (tuple, sys.modules["_sqlite3"].Row):  # reading it could run the program's code
        return f"{len(rows)} fetched"
    first = scrub(f"({', '.join(map(_format_value, rows[0]))})")
    return first if len(rows) == 1 else f"{first} and {len(rows) - 1} more"


@cache
def _wrap_methods() -> None:
    module = sys.modules.get("_sqlite3")
    if module is None:
        return
    for kind in (module.Connection, module.Cursor):
        names = [name for name in (*STEPS, "executescript", "rollback", "__exit__") if hasattr(kind, name)]
        patch_builtin_type(kind, **{name: _wrap(getattr(kind, name)) for name in names})
        if kind is module.Cursor and (sites.is_recording() or LINK.reports_statements):
            names = ["fetchone", "fetchmany", "fetchall"]
            patch_builtin_type(kind, **{name: _wrap_fetch(getattr(kind, name)) for name in names})


def _stamp_databases() -> None:
    """SQLite writes in C, so look for its changes before time passes."""
    for path in _databases:
        for changed in (path, f"{path}-wal", os.path.dirname(path)):
            stamp(changed)


def _on_connect(database: Any) -> None:
    name, mode = os.fsdecode(database), ""
    if name.startswith("file:"):
        uri = urlsplit(name)
        name, mode = unquote(uri.path), parse_qs(uri.query).get("mode", [""])[-1]
    if name not in {"", ":memory:"} and mode != "memory":
        path = resolve(name) if mode == "ro" else resolve_change("sqlite3.connect()", name)
        check_read("sqlite3.connect()", path)
        check_unshared("sqlite3.connect() on", path)
        if is_own(path) and path not in _databases:
            _databases.append(path)
            if _stamp_databases not in LINK.before_wait:
                LINK.before_wait.append(_stamp_databases)
        if LINK.name and mode != "ro":
            LINK.has_effects = True
            LINK.emit("opened_database")
    note_machine_dependence("opens a database")
    if LINK.name:
        replace_vfs()
        _wrap_methods()


def install() -> None:
    on_event("sqlite3.connect", _on_connect)
    LINK.handlers["mute_statements"] = partial(setattr, LINK, "reports_statements", False)
