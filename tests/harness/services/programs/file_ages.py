"""Changes a file every ten seconds, each in another way, and then returns their ages."""

import mmap
import sqlite3
import time
from pathlib import Path
from types import SimpleNamespace


def perform(*_):
    touched, mapped, database = files = [Path(name) for name in ("touched", "mapped", "database")]
    touched.touch()
    time.sleep(10)
    touched.touch()
    time.sleep(10)
    mapped.write_text("old")
    with mapped.open("r+b") as file, mmap.mmap(file.fileno(), 3) as memory:
        memory[:] = b"new"
        memory.flush()
    time.sleep(10)
    sqlite3.connect(database).execute("create table t (x)")
    time.sleep(10)
    return [round(time.time() - each.stat().st_mtime) for each in files]


SERVICE = SimpleNamespace(start=id, connect=None, perform=perform, definite=())
