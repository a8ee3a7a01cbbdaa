"""Checks where SQLite puts a database, and lets threads switch between its statements."""

from __future__ import annotations

import os
import sys
from functools import cache
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from ....usercode.clocks import patch_builtin_type
from .audit import on_event
from .file_changes import stamp
from .imports import note_machine_dependence
from .link import LINK
from .paths import check_change, check_read, is_own, resolve
from .scheduler import SCHEDULER
from .sqlite_vfs import replace_vfs

_databases: Final[list[str]] = []


@cache
def _add_steps() -> None:
    """Let other threads run before each statement."""

    def stepping(method: Any) -> Any:
        def call(*arguments: Any) -> Any:
            SCHEDULER.access_storage()
            return method(*arguments)

        return call

    module = sys.modules.get("_sqlite3")
    for kind in (module.Connection, module.Cursor) if module else ():
        names = [name for name in ("execute", "executemany", "commit") if hasattr(kind, name)]
        patch_builtin_type(kind, **{name: stepping(getattr(kind, name)) for name in names})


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
        path = resolve(name)
        (check_read if mode == "ro" else check_change)("sqlite3.connect()", path)
        if is_own(path) and path not in _databases:
            _databases.append(path)
            if _stamp_databases not in LINK.before_wait:
                LINK.before_wait.append(_stamp_databases)
        if LINK.name and mode != "ro":
            LINK.emit("opened_database")
    note_machine_dependence("opens a database")
    if LINK.name:
        replace_vfs()
        _add_steps()


def install() -> None:
    on_event("sqlite3.connect", _on_connect)
