"""Nodes on other hosts, reached through a command prefix such as `ssh db1` or `docker exec -i db1`.

One shell per node stays open for the whole run, and executes `remote.sh`. It keeps track of what upheld has done on
that host, and undoes it when upheld closes the shell, dies, or can no longer reach it.

See docs/reference/live.md.
"""

from __future__ import annotations

import io
import os
import re
import secrets
import select
import shlex
import subprocess
import tarfile
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from ...histories.errors import UsageError
from .hosts import COMMAND_TIMEOUT_S, Host, Processes
from .processes import ProcessSpec, describe_log_tail

SSH: Final = "ssh -T -o RemoteCommand=none -o BatchMode=yes -o ConnectTimeout=10 {host}"
"""The default prefix. A terminal or a command from the user's ssh configuration would get in the way of the shell."""

LEASE_S = 30
"""The time without a word from upheld after which a host cleans up."""

DAEMON_DELAY_S: Final = 2.0
"""The time that an attached server has to appear after its start command was run."""

PROGRAMS: Final = "awk cat cut grep setsid sleep timeout"


class Attachment(NamedTuple):
    """How to find a server that is already running; see the arguments `attach`, `data` and `log` of `cluster`."""

    finder: str
    data: str
    log: str


class RemoteHost(Host):
    """A host that is reached through `prefix`. The server's output, and errors of the prefix, go to `log`.

    Raises:
        UsageError: The prefix cannot be run.
    """

    def __init__(self, name: str, prefix: Sequence[str], log: Path, attachment: Attachment | None) -> None:
        self.name, self.folder, self.table = name, "", f"upheld_{secrets.token_hex(6)}"
        self.attachment, self._prefix, self._log = attachment, prefix, log
        self._asking, self._writing, self._closed = threading.Lock(), threading.Lock(), threading.Event()
        try:
            with log.open("ab") as output:
                self._shell = subprocess.Popen(  # noqa: S603  # the user's command
                    [*prefix, "sh"],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=output,
                    start_new_session=True,  # an interrupt must not reach it before it has cleaned up
                )
        except OSError as error:
            raise UsageError(f"cannot run {prefix[0]} to reach {name}: {error.strerror}; check `via`") from error
        assert self._shell.stdin is not None
        assert self._shell.stdout is not None
        self._input, self._output = self._shell.stdin, self._shell.stdout

    def connect(self, grace_s: float) -> None:
        """Start `remote.sh`, and find or create the node's folder.

        Raises:
            UsageError: The host cannot be reached, or lacks something.
        """
        finder = self.attachment.finder if self.attachment else ""
        variables = f"token={self.table} lease={LEASE_S} grace={round(grace_s * 10)} finder={shlex.quote(finder)}"
        # The braces make the shell read the whole script before the script reads the commands that follow.
        self._write(f"{{ {variables}\n{Path(__file__).with_name('remote.sh').read_text(encoding='utf-8')}}}")
        self._read_reply()
        threading.Thread(target=self._send_heartbeats, name="upheld heartbeat", daemon=True).start()
        if missing := self.ask(f"for each in {PROGRAMS}; do command -v $each >/dev/null || echo $each; done"):
            raise UsageError(f"the host of {self.name} lacks {', '.join(missing.split())}, which upheld needs there")
        if self.attachment is None:
            self.folder = self.ask('folder=$(mktemp -d "${TMPDIR:-/tmp}/upheld-XXXXXXXX") && echo "$folder"')
            return
        if data := self.attachment.data:
            self.folder = self.ask(f"(cd {_quote(data)} && pwd -P)")
        if self.folder == "/":
            raise UsageError(f"`data` is {data!r}; name the folder that holds only the files of {self.name}")
        if self.attachment.log:
            self.ask(f"tail -n 0 -F {_quote(self.attachment.log)} >&3 2>&3 & follower=$!")

    def close(self) -> None:
        """Make the host clean up."""
        self._closed.set()
        with self._writing, suppress(OSError):
            self._input.close()

    def wait(self) -> None:
        """Wait until the host has cleaned up."""
        try:
            self._shell.wait(COMMAND_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._shell.kill()
            self._shell.wait()
        self._output.close()

    def upload(self, source: Path) -> None:
        """Copy the contents of a local folder into the node's new folder."""
        if any(source.iterdir()):
            archive = io.BytesIO()
            with tarfile.open(fileobj=archive, mode="w") as tar:
                tar.add(source, ".")
            self._execute(["tar", "-x", "-o", "-f", "-", "-C", self.folder], archive.getvalue(), "tar -x")

    def attach(self, command: Sequence[str]) -> Processes:
        """Return the running server. `command` starts it again after a kill.

        Raises:
            UsageError: It is not running.
        """
        assert self.attachment is not None
        enter = f"cd {shlex.quote(self.folder)}; " if self.folder else ""
        self.ask(f"restart={_quote(f'{enter}exec {shlex.join(command)}')}")
        if not any(map(str.isdigit, self.ask("pids").splitlines())):
            raise UsageError(
                f"`{self.attachment.finder}` prints no ID of a running process on {self.name}; "
                "start the server, or correct `attach`"
            )
        return _RemoteProcesses(self, 0)

    def launch(self, spec: ProcessSpec) -> Processes:
        self.ask(" ".join(["start", *map(_quote, spec.command)]))
        if spec.memory_max is not None:
            self.ask(f"watch_memory {spec.memory_max >> 10} >/dev/null 2>&1 3>&- & watcher=$!")
        return _RemoteProcesses(self, DAEMON_DELAY_S if self.attachment else 0)

    def administer(self, script: str) -> str:
        """Run the script in the open shell, so that it cannot take effect after the shell has cleaned up."""
        return self.ask(f"(eval {_quote(script)})", script)

    def ask(self, line: str, description: str = "") -> str:
        """Run one line in the open shell, and return its output, or raise `UsageError`."""
        with self._asking:
            self._write(line)
            output, status = self._read_reply()
        if status:
            raise self._failure(description or line, output or f"status {status}")
        return output

    def _execute(self, arguments: Sequence[str], data: bytes, description: str) -> str:
        return super()._execute([*self._prefix, *arguments], data, description)

    def _write(self, line: str) -> None:
        with self._writing, suppress(OSError, ValueError):  # the missing reply reports a closed shell
            self._input.write(os.fsencode(f"{line}\n"))
            self._input.flush()

    def _read_reply(self) -> tuple[str, int]:
        received, deadline = b"", time.monotonic() + COMMAND_TIMEOUT_S
        try:
            while not (end := re.search(rb"\n%b (\d+)\n" % self.table.encode(), received)):
                received += self._receive(deadline)
        except BaseException:
            self.close()  # a late reply would be taken for that of the next command
            raise
        return received[: end.start()].decode(errors="replace").strip(), int(end[1])

    def _receive(self, deadline: float) -> bytes:
        is_readable = (
            self._closed.is_set() or select.select([self._output], [], [], max(0, deadline - time.monotonic()))[0]
        )
        if is_readable and not self._closed.is_set() and (chunk := os.read(self._output.fileno(), 65_536)):
            return chunk
        raise UsageError(
            f"cannot reach {self.name}: `{shlex.join([*self._prefix, 'sh'])}` "
            f"{'has ended' if is_readable else 'does not respond'}; {describe_log_tail(self._log)}. "
            "That command must open a shell without a prompt, and pass standard input to it. "
            f"The shell also ends if upheld is silent for {LEASE_S} s"
        )

    def _send_heartbeats(self) -> None:
        while not self._closed.wait(LEASE_S / 6):
            self._write("")


class _RemoteProcesses:
    """The server's processes on a remote host. For `delay_s`, it counts as running even if it has none."""

    def __init__(self, host: RemoteHost, delay_s: float) -> None:
        self._host, self._due = host, time.monotonic() + delay_s
        self.has_reached_limit = False

    @property
    def status(self) -> int | None:
        last_line = self._host.ask("status").rpartition("\n")[2] if time.monotonic() >= self._due else ""
        return int(last_line) if last_line.isdigit() else None

    def pids(self) -> list[int]:
        return []

    def pause(self) -> bool:
        return "State:" in self._host.ask("pause")

    def resume(self) -> None:
        self._host.ask("resume")

    def end(self, *, kill: bool = False) -> None:
        self._host.ask("end KILL" if kill else "end TERM")

    def wait(self) -> None:
        self.has_reached_limit |= "memory" in self._host.ask("await", "kill").splitlines()


def _quote(word: str) -> str:
    """Quote a word for the open shell, in which a command must fit on one line."""
    return '"$NL"'.join(map(shlex.quote, word.split("\n")))
