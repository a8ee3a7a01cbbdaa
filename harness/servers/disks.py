"""The folder of a server on lazyfs, a file system that keeps in memory what was not synced, and forgets it when told to."""

from __future__ import annotations

import json
import os
import select
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError
from .processes import ProcessTree, Supervised, last_words

SETTINGS: Final = """\
faults = {{fifo_path = {orders}, fifo_path_completed = {answers}}}
cache = {{apply_eviction = false, simple = {{custom_size = {size}, blocks_per_page = 1}}}}
"""


def why_no_lazyfs() -> str:
    """What this machine lacks for it; "" where nothing."""
    for program in ("lazyfs", "fusermount3"):
        if not shutil.which(program):
            return f"{program} is not on the PATH"
    return "" if os.access("/dev/fuse", os.R_OK | os.W_OK) else "lazyfs needs /dev/fuse, which this user cannot open"


@contextmanager
def lazy_disk(mount: Path, folder: Path, *, patience_s: float, is_shared: bool) -> Iterator[Callable[[], None]]:
    """Mount one; gives the function that loses what was not synced.

    Args:
        mount: an empty folder.
        folder: a new one, for what was synced and the files of lazyfs.
        patience_s: how long lazyfs may take for anything.
        is_shared: whether another user is to use it.

    Raises:
        UsageError: lazyfs does not start, or does not answer.
    """
    (folder / "synced").mkdir(parents=True)
    log, pipes = folder / "lazyfs.log", {name: folder / name for name in ("orders", "answers")}
    for pipe in pipes.values():
        os.mkfifo(pipe, 0o600)
    settings = {**pipes, "size": os.environ.get("UPHELD_LAZYFS_CACHE", "256mb")}
    quoted = {name: json.dumps(str(value), ensure_ascii=False) for name, value in settings.items()}
    (folder / "lazyfs.toml").write_text(SETTINGS.format(**quoted), encoding="utf-8")
    synced = str(folder / "synced").replace("\\", "\\\\").replace(",", "\\,")
    options = f"modules=subdir,subdir={synced}{',allow_other' if is_shared else ''}"
    command = ["lazyfs", str(mount), "--config-path", "lazyfs.toml", "-f", "-o", options]

    def forget() -> None:
        orders.write(b"lazyfs::clear-cache\n")
        if not select.select([answers], [], [], patience_s)[0]:
            raise UsageError(f"lazyfs has not answered for {patience_s:g} s; {last_words(log)}")
        answers.readline()

    with pipes["orders"].open("r+b", buffering=0) as orders, pipes["answers"].open("r+b", buffering=0) as answers:
        lazyfs = ProcessTree(
            Supervised(command, folder, grace_s=0, afterwards=["fusermount3", "-uzq", str(mount)]), log
        )
        try:
            deadline = time.monotonic() + patience_s
            while not mount.is_mount():
                if lazyfs.status is not None or time.monotonic() > deadline:
                    raise UsageError(f"lazyfs cannot be mounted at {mount}; {last_words(log)}")
                time.sleep(0.02)
            yield forget
        finally:
            lazyfs.end(kill=True)
            lazyfs.wait()
