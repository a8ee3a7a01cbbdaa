"""A program that runs one command, and ends all that the command has started when upheld says so, or is gone.

It has a session of its own, so what kills upheld spares it, and it adopts orphans, so no daemon gets away. On standard input it
gets its orders as a line of JSON; after that `k` means SIGKILL, and anything else, or the end, SIGTERM first. It answers
with one line, why the command cannot be started or nothing, and exits with the status of the command when no process is left.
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


def main() -> int:
    """Start the command, and wait for its end or that of upheld."""
    orders = json.loads(sys.stdin.buffer.readline())
    wakes, wake = os.pipe()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: os.write(wake, b"."))
    try:
        child = _start(orders)
    except OSError as error:
        _answer(f"{error.filename or orders['command'][0]}: {error.strerror}")
        return 127
    _answer("")
    reaper = threading.Thread(target=_reap, args=(child, wake))
    reaper.start()
    ready: list[int] = []
    while not ready and os.getppid() == orders["parent"]:  # a fork of upheld may keep the input open
        ready = select.select([0, wakes], [], [], 0.5)[0]
    if 0 not in ready or os.read(0, 1) != b"k":
        _signal_all(signal.SIGTERM, signal.SIGCONT)
        reaper.join(orders["grace_s"])
    while reaper.is_alive():
        _signal_all(signal.SIGKILL)
        reaper.join(0.05)
    if orders["afterwards"]:
        subprocess.run([word.replace("{pid}", str(child.pid)) for word in orders["afterwards"]], check=False)  # noqa: S603
    return child.returncode if child.returncode >= 0 else 128 - child.returncode


def _start(orders: dict[str, Any]) -> subprocess.Popen[bytes]:
    prctl = ctypes.CDLL(None).prctl
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    who: dict[str, Any] = {}
    if orders["user"]:
        who = {"user": orders["user"], "group": pwd.getpwnam(orders["user"]).pw_gid, "extra_groups": []}
    return subprocess.Popen(  # noqa: S603  # what the user asked for
        orders["command"],
        cwd=orders["folder"],
        env=os.environ | orders["environment"],
        stdin=subprocess.DEVNULL,
        stdout=sys.stderr,
        start_new_session=True,
        preexec_fn=lambda: prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0),  # noqa: PLW1509  # no thread yet
        **who,
    )


def _answer(line: str) -> None:
    with suppress(BrokenPipeError):
        os.write(1, os.fsencode(f"{line}\n"))


def _reap(child: subprocess.Popen[bytes], wake: int) -> None:
    with suppress(ChildProcessError):
        while True:
            pid, status = os.wait()
            if pid == child.pid:
                child.returncode = os.waitstatus_to_exitcode(status)
    os.write(wake, b".")


def _signal_all(*numbers: int) -> None:
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            for number in numbers:
                process.send_signal(number)


if __name__ == "__main__":
    sys.exit(main())
