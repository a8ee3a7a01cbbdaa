"""The guard against side effects. Every attempt aims at a file, socket or process that the test has set up."""

import _thread
import importlib
import multiprocessing
import os
import re
import shutil
import socket
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from upheld import UsageError
from upheld.harness.threads.control.locks import WAITERS
from upheld.harness.threads.control.side_effects import SideEffectGuard

MODULES = {each.__name__: each for each in (multiprocessing, os, shutil, socket, sqlite3, subprocess, sys, tempfile)}


@contextmanager
def guarded(*allow):
    with SideEffectGuard(allow) as guard:
        WAITERS[_thread.get_ident()] = None
        try:
            with suppress(UsageError):
                yield
        finally:
            del WAITERS[_thread.get_ident()]
        guard.check()


def attempt(code, names, *allow):
    with guarded(*allow):
        exec(code, MODULES | names)


@pytest.fixture(params=["project", "temp/project", "temp", "."])
def folders(request, tmp_path, monkeypatch):
    """A project that is beside, inside, equal to or around the temporary folder."""
    project, scratch = tmp_path / request.param, tmp_path / "temp/pytest-of-me/test0"
    for folder in (project, scratch):
        (folder / "empty").mkdir(parents=True)
        (folder / "a").write_text("kept")
    (scratch / "link").symlink_to(project / "a")
    (scratch / "into").symlink_to(project)
    (project / "out").symlink_to(scratch / "a")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "temp"))
    monkeypatch.chdir(project)
    descriptors = {"project_fd": os.open(project, os.O_RDONLY), "scratch_fd": os.open(scratch, os.O_RDONLY)}
    yield {"project": project, "scratch": scratch, **descriptors}
    for each in descriptors.values():
        os.close(each)


CHANGES = (
    "open('a', 'w')",
    "open(b'a', 'r+')",
    "os.open('b', os.O_CREAT)",
    "os.remove('a')",
    "os.remove('out')",
    "os.rename('a', scratch / 'b')",
    "os.replace(scratch / 'a', 'a')",
    "os.chmod('a', 0o600)",
    "os.fchmod(project_fd, 0o700)",
    "os.utime('a')",
    "os.truncate('a', 0)",
    "os.mkdir('b')",
    "os.mkfifo('b')",
    "os.rmdir('empty')",
    "os.symlink(scratch, 'b')",
    "os.link('a', scratch / 'b')",
    "shutil.rmtree(project, ignore_errors=True)",
    "shutil.rmtree(tempfile.gettempdir())",
    "sqlite3.connect('b')",
    "sqlite3.connect('file:b?mode=rwc', uri=True)",
    "open(scratch / 'link', 'w')",
    "os.chmod(scratch / 'link', 0o600)",
    "os.remove(scratch / 'into/a')",
    "os.chdir(scratch); os.remove('a', dir_fd=project_fd)",
    "os.chdir(scratch); os.open('a', os.O_WRONLY | os.O_TRUNC, dir_fd=project_fd)",
)


@pytest.mark.slow
def test_project_is_not_changed(folders):
    def state():
        return {each: each.lstat().st_ctime_ns for each in folders["project"].iterdir()}

    before = state()
    for code in CHANGES:
        os.chdir(folders["project"])
        with pytest.raises(UsageError, match="--allow files"):
            attempt(code, folders, "network", "processes")
        assert state() == before, code


HARMLESS = """
(project / 'a').read_text()
os.makedirs('empty', exist_ok=True)
open(os.devnull, 'w').close()
sqlite3.connect(':memory:').close()
sqlite3.connect('file:a?mode=ro', uri=True).close()
sqlite3.connect(scratch / 'database').close()
with tempfile.TemporaryFile() as file, tempfile.NamedTemporaryFile(prefix='mine'):
    os.ftruncate(file.fileno(), 0)
with tempfile.TemporaryDirectory(prefix='mine') as folder:
    shutil.copy2('a', folder)
os.close(os.open('b', os.O_CREAT, dir_fd=scratch_fd))
shutil.rmtree(scratch)
left, right = socket.socketpair()
with left, right:
    left.sendall(b'a')
os.kill(os.getpid(), 0)
"""


def test_harmless_calls_work(folders):
    attempt(HARMLESS, folders)
    assert not folders["scratch"].exists()


def test_empty_working_directory_is_temporary_unless_in_a_checkout_in_use(tmp_path, monkeypatch):
    (tmp_path / "source").mkdir()
    (tmp_path / "pyproject.toml").touch()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path.parent))
    monkeypatch.chdir(tmp_path / "source")
    attempt("os.mkdir('a')", {})
    with pytest.raises(UsageError, match="--allow files"):
        attempt("os.remove('../pyproject.toml')", {})


def test_import_writes_bytecode(tmp_path, monkeypatch):
    (tmp_path / "imported_late.py").touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    with guarded():
        importlib.import_module("imported_late")
    assert Path(sys.modules.pop("imported_late").__spec__.cached).exists()


@pytest.mark.parametrize(
    "code",
    [
        "socket.socket().close()",
        "socket.getaddrinfo(*address)",
        "client.connect(address)",
        "client.send(b'a')",
        "client.sendall(b'a')",
        "client.sendmsg([b'a'])",
    ],
)
@pytest.mark.sampled
def test_network(code):
    with socket.socket(type=socket.SOCK_DGRAM) as server, socket.socket(type=socket.SOCK_DGRAM) as client:
        server.bind(("127.0.0.1", 0))
        client.connect(server.getsockname())
        names = {"client": client, "address": server.getsockname()}
        with pytest.raises(UsageError, match="--allow network"):
            attempt(code, names)
        with pytest.raises(BlockingIOError):
            server.recv(1, socket.MSG_DONTWAIT)
        attempt(code, names, "network")


@pytest.mark.parametrize(
    "code",
    [
        "subprocess.run(['true'])",
        "os.system('true')",
        "os.posix_spawnp('true', ['true'], {})",
        "os.fork() or os._exit(0)",
        "child.terminate()",
        *(f"multiprocessing.get_context({each!r}).Process().start()" for each in ("fork", "spawn", "forkserver")),
    ],
)
@pytest.mark.sampled
def test_processes(code):
    with (
        subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child,
        pytest.raises(UsageError, match="--allow processes"),
    ):
        attempt(code, {"child": child})
    assert child.returncode == 0


@pytest.mark.parametrize("allow", ["processes", "all"])
def test_allowed_process(allow):
    attempt("subprocess.run(['true'], input=b'', stdout=subprocess.DEVNULL, check=True)", {}, allow)


def test_first_attempt_is_reported_with_its_line_even_if_caught():
    code = compile("try:\n    socket.socket()\nexcept BaseException:\n    os.system('true')", "mine.py", "exec")
    with pytest.raises(UsageError, match=re.escape("mine.py:2: blocked an attempt to open a socket")):
        attempt(code, {})


def test_other_threads_are_free_and_wrappers_are_removed():
    before = os.open, socket.socket.send
    with SideEffectGuard(()) as guard:
        socket.socket().close()
        guard.check()
    assert (os.open, socket.socket.send) == before


def test_unknown_kind():
    with pytest.raises(UsageError, match="--allow has no value 'file'; did you mean files"):
        SideEffectGuard(["file"])
