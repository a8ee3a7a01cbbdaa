"""A helper program that runs one command, and kills all its descendants when upheld asks for it or dies.

It runs in its own session, so a signal that kills upheld does not reach it. It is a subreaper, so daemons cannot
escape. It reads its request from standard input as one line of JSON. After that, `k` means SIGKILL, and any other byte
or end of input means SIGTERM first. It replies with one line, which is empty or says why the command cannot be started.
If the processes reach their memory limit, it writes one more line and kills them. It exits with the command's
status when no process is left.
"""

from __future__ import annotations

import ctypes
import json
import os
import select
import signal
import subprocess
import sys
import threading
from collections import defaultdict
from contextlib import suppress
from typing import Any, Final

import psutil

if sys.platform != "win32":  # upheld imports `Descendants` on every platform
    import pwd

PR_SET_PDEATHSIG: Final = 1
PR_SET_CHILD_SUBREAPER: Final = 36

POLL_INTERVAL_S: Final = 0.25


def list_processes() -> set[tuple[int, int]]:
    """Return the ID of each process with the inode of its folder in /proc, which differs if the ID is used again."""
    with os.scandir("/proc") as entries:
        return {(int(entry.name), entry.inode()) for entry in entries if entry.name.isdigit()}


class Descendants:
    """Lists the descendants of a subreaper. `psutil.Process.children` would read every process of the machine each time.

    An unrelated process never becomes a descendant, so it is examined only once.
    """

    def __init__(self, root: int, older: set[tuple[int, int]]) -> None:
        """`older` is what `list_processes` returned before the root had any children."""
        self._root, self._unrelated = root, {each for each in older if each[0] != root}

    def find(self) -> list[psutil.Process]:
        """Return the current descendants. This method is thread-safe."""
        listed = list_processes()
        unrelated, children = listed & self._unrelated, defaultdict(list)
        for pid, _ in listed - unrelated:
            with suppress(psutil.Error):
                if pid != self._root:
                    process = psutil.Process(pid)
                    children[process.ppid()].append(process)
        # A process whose parent has just exited is in neither tree, and is examined again next time.
        outside = {each.pid for each in _below([0, *(pid for pid, _ in unrelated)], children)}
        self._unrelated = unrelated | {each for each in listed if each[0] in outside}
        return _below([self._root], children)


def _below(roots: list[int], children: dict[int, list[psutil.Process]]) -> list[psutil.Process]:
    """Remove the descendants of `roots` from `children`, and return them."""
    found = [child for root in roots for child in children.pop(root, ())]
    for process in found:
        found.extend(children.pop(process.pid, ()))
    return found


def main() -> int:
    """Start the command, and wait until it or upheld exits."""
    request = json.loads(sys.stdin.buffer.readline())
    wake_reader, wake_writer = os.pipe()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: os.write(wake_writer, b"."))
    descendants = Descendants(os.getpid(), list_processes())
    try:
        child = _start(request)
    except OSError as error:
        _reply(f"{error.filename or request['command'][0]}: {error.strerror}")
        return 127
    _reply("")
    reaper = threading.Thread(target=_reap, args=(child, wake_writer))
    reaper.start()
    ready: list[int] = []
    is_over_limit = False
    while not ready and not is_over_limit and os.getppid() == request["parent"]:  # a fork may keep the input open
        ready = select.select([0, wake_reader], [], [], POLL_INTERVAL_S)[0]
        is_over_limit = request["memory_max"] is not None and _memory_in_use(descendants) > request["memory_max"]
    if is_over_limit:
        _reply("memory")
    elif 0 not in ready or os.read(0, 1) != b"k":
        _signal_all(descendants, signal.SIGTERM, signal.SIGCONT)
        reaper.join(request["grace_s"])
    while reaper.is_alive():
        _signal_all(descendants, signal.SIGKILL)
        reaper.join(0.05)
    if request["afterwards"]:
        subprocess.run([word.replace("{pid}", str(child.pid)) for word in request["afterwards"]], check=False)  # noqa: S603
    return child.returncode if child.returncode >= 0 else 128 - child.returncode


def _start(request: dict[str, Any]) -> subprocess.Popen[bytes]:
    prctl = ctypes.CDLL(None).prctl
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    credentials: dict[str, Any] = {}
    if request["user"]:
        credentials = {"user": request["user"], "group": pwd.getpwnam(request["user"]).pw_gid, "extra_groups": []}
    return subprocess.Popen(  # noqa: S603  # the user's command
        request["command"],
        cwd=request["folder"],
        env=os.environ | request["environment"],
        stdin=subprocess.DEVNULL,
        stdout=sys.stderr,
        start_new_session=True,
        preexec_fn=lambda: prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0),  # noqa: PLW1509  # no thread yet
        **credentials,
    )


def _reply(line: str) -> None:
    with suppress(BrokenPipeError):
        os.write(1, os.fsencode(f"{line}\n"))


def _reap(child: subprocess.Popen[bytes], wake_writer: int) -> None:
    with suppress(ChildProcessError):
        while True:
            pid, status = os.wait()
            if pid == child.pid:
                child.returncode = os.waitstatus_to_exitcode(status)
    os.write(wake_writer, b".")


def _memory_in_use(descendants: Descendants) -> int:
    """Return the anonymous resident bytes of all descendants. Reserved addresses and mapped files do not count."""
    total = 0
    for process in descendants.find():
        with suppress(psutil.Error):
            memory = process.memory_info()
            total += memory.rss - memory.shared
    return total


def _signal_all(descendants: Descendants, *numbers: int) -> None:
    for process in descendants.find():
        with suppress(psutil.Error):
            for number in numbers:
                process.send_signal(number)


if __name__ == "__main__":
    sys.exit(main())
