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
import pwd
import select
import signal
import subprocess
import sys
import threading
from contextlib import suppress
from typing import Any, Final

import psutil

PR_SET_PDEATHSIG: Final = 1
PR_SET_CHILD_SUBREAPER: Final = 36

POLL_INTERVAL_S: Final = 0.25


def main() -> int:
    """Start the command, and wait until it or upheld exits."""
    request = json.loads(sys.stdin.buffer.readline())
    wake_reader, wake_writer = os.pipe()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: os.write(wake_writer, b"."))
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
        is_over_limit = request["memory_max"] is not None and _memory_in_use() > request["memory_max"]
    if is_over_limit:
        _reply("memory")
    elif 0 not in ready or os.read(0, 1) != b"k":
        _signal_all(signal.SIGTERM, signal.SIGCONT)
        reaper.join(request["grace_s"])
    while reaper.is_alive():
        _signal_all(signal.SIGKILL)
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


def _memory_in_use() -> int:
    """Return the anonymous resident bytes of all descendants. Reserved addresses and mapped files do not count."""
    total = 0
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            memory = process.memory_info()
            total += memory.rss - memory.shared
    return total


def _signal_all(*numbers: int) -> None:
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            for number in numbers:
                process.send_signal(number)


if __name__ == "__main__":
    sys.exit(main())
