"""Mounts a server's folder on lazyfs, a file system that holds unsynced data in memory and can discard it."""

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
from .processes import ProcessSpec, ProcessTree, describe_log_tail

SETTINGS: Final = """\
faults = {{fifo_path = {commands}, fifo_path_completed = {replies}}}
cache = {{apply_eviction = false, simple = {{custom_size = {size}, blocks_per_page = 1}}}}
"""


def why_no_lazyfs() -> str:
    """Return the reason why lazyfs is unavailable, or "" if it is available."""
    for program in ("lazyfs", "fusermount3"):
        if not shutil.which(program):
            return f"{program} is not on the PATH"
    return "" if os.access("/dev/fuse", os.R_OK | os.W_OK) else "lazyfs needs /dev/fuse, which this user cannot open"


@contextmanager
def lazy_disk(mount: Path, folder: Path, *, timeout_s: float, is_shared: bool) -> Iterator[Callable[..., None]]:
    """Mount lazyfs, and yield a function that discards the unsynced data.

    Args:
        mount: The mount point, an empty folder.
        folder: A new folder for the synced data and the files of lazyfs.
        timeout_s: The time limit for each lazyfs action.
        is_shared: Whether another user needs access.

    Raises:
        UsageError: lazyfs does not start or does not respond.
    """
    (folder / "synced").mkdir(parents=True)
    log, pipes = folder / "lazyfs.log", {name: folder / name for name in ("commands", "replies")}
    for pipe in pipes.values():
        os.mkfifo(pipe, 0o600)
    settings = {**pipes, "size": os.environ.get("UPHELD_LAZYFS_CACHE", "256mb")}
    quoted = {name: json.dumps(str(value), ensure_ascii=False) for name, value in settings.items()}
    (folder / "lazyfs.toml").write_text(SETTINGS.format(**quoted), encoding="utf-8")
    synced = str(folder / "synced").replace("\\", "\\\\").replace(",", "\\,")
    options = f"modules=subdir,subdir={synced}{',allow_other' if is_shared else ''}"
    command = ["lazyfs", str(mount), "--config-path", "lazyfs.toml", "-f", "-o", options]

    def discard_unsynced(*_: object) -> None:
        commands.write(b"lazyfs::clear-cache\n")
        if not select.select([replies], [], [], timeout_s)[0]:
            raise UsageError(f"lazyfs did not respond within {timeout_s:g} s; {describe_log_tail(log)}")
        replies.readline()

    with pipes["commands"].open("r+b", buffering=0) as commands, pipes["replies"].open("r+b", buffering=0) as replies:
        lazyfs = ProcessTree(
            ProcessSpec(command, folder, grace_s=0, afterwards=["fusermount3", "-uzq", str(mount)]), log
        )
        try:
            deadline = time.monotonic() + timeout_s
            while not mount.is_mount():
                if lazyfs.status is not None or time.monotonic() > deadline:
                    raise UsageError(f"lazyfs cannot be mounted at {mount}; {describe_log_tail(log)}")
                time.sleep(0.02)
            yield discard_unsynced
        finally:
            lazyfs.end(kill=True)
            lazyfs.wait()
