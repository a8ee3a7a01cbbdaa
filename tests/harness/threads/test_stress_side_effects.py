"""The guard against side effects. Every attempt aims at a file, socket or process that the test has set up."""

import _thread
import asyncio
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
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import pytest

from upheld import UsageError
from upheld.harness.threads.control.locks import WAITERS
from upheld.harness.threads.control.side_effects import SideEffectGuard

IS_WINDOWS = sys.platform == "win32"
START_METHODS = multiprocessing.get_all_start_methods()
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
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "temp"))
    monkeypatch.chdir(project)
    return {"project": project, "scratch": scratch}


@pytest.fixture
def linked_folders(folders):
    """The same folders with symbolic links between them, and a descriptor for each."""
    project, scratch = folders["project"], folders["scratch"]
    (scratch / "link").symlink_to(project / "a")
    (scratch / "into").symlink_to(project)
    (project / "out").symlink_to(scratch / "a")
    descriptors = {"project_fd": os.open(project, os.O_RDONLY), "scratch_fd": os.open(scratch, os.O_RDONLY)}
    yield folders | descriptors
    for each in descriptors.values():
        os.close(each)


CHANGES = (
    "open('a', 'w')",
    "open(b'a', 'r+')",
    "os.open('b', os.O_CREAT)",
    "os.remove('a')",
    "os.rename('a', scratch / 'b')",
    "os.replace(scratch / 'a', 'a')",
    "os.chmod('a', 0o600)",
    "os.utime('a')",
    "os.truncate('a', 0)",
    "os.ftruncate(opened.fileno(), 0)",
    "os.mkdir('b')",
    "os.rmdir('empty')",
    "os.symlink(scratch, 'b')",
    "os.link('a', scratch / 'b')",
    "shutil.copy2(scratch / 'a', 'b')",
    "shutil.rmtree(project, ignore_errors=True)",
    "shutil.rmtree(tempfile.gettempdir())",
    "sqlite3.connect('b')",
    "sqlite3.connect('file:b?mode=rwc', uri=True)",
    "sqlite3.connect((project / 'b').as_uri(), uri=True)",
)

WINDOWS_CHANGES = (
    "open(str(project / 'a').swapcase(), 'w')",
    r"open(rf'\\?\{project}\a', 'w')",
    "open(project.drive + 'a', 'w')",
)

POSIX_CHANGES = (
    "os.remove('out')",
    "os.fchmod(project_fd, 0o700)",
    "os.mkfifo('b')",
    "open(scratch / 'link', 'w')",
    "os.chmod(scratch / 'link', 0o600)",
    "os.remove(scratch / 'into/a')",
    "os.chdir(scratch); os.remove('a', dir_fd=project_fd)",
    "os.chdir(scratch); os.open('a', os.O_WRONLY | os.O_TRUNC, dir_fd=project_fd)",
)


def assert_blocked(changes, names):
    def state():
        return {each: (each.lstat().st_ctime_ns, each.lstat().st_mtime_ns) for each in names["project"].iterdir()}

    before = state()
    for code in changes:
        os.chdir(names["project"])
        with pytest.raises(UsageError, match="--allow files"):
            attempt(code, names, "network", "processes")
        assert state() == before, code


@pytest.mark.slow
def test_project_is_not_changed(folders):
    with Path("a").open("r+b") as opened:
        assert_blocked(CHANGES + (WINDOWS_CHANGES if IS_WINDOWS else ()), folders | {"opened": opened})


@pytest.mark.slow
@pytest.mark.posix("symbolic links and descriptors of folders")
def test_project_is_not_changed_through_links_or_descriptors(linked_folders):
    assert_blocked(POSIX_CHANGES, linked_folders)


HARMLESS = """
(project / 'a').read_text()
os.makedirs('empty', exist_ok=True)
open(os.devnull, 'w').close()
sqlite3.connect(':memory:').close()
sqlite3.connect('file:a?mode=ro', uri=True).close()
sqlite3.connect(scratch / 'database').close()
sqlite3.connect((scratch / 'database').as_uri(), uri=True).close()
with tempfile.TemporaryFile() as file, tempfile.NamedTemporaryFile(prefix='mine'):
    os.ftruncate(file.fileno(), 0)
with tempfile.TemporaryDirectory(prefix='mine') as folder:
    shutil.copystat('a', shutil.copy('a', folder))  # Wine 8 lacks the system call of copy2
shutil.rmtree(scratch)
left, right = socket.socketpair()
with left, right:
    left.sendall(b'a')
    right.sendall(b'a')
"""


def test_harmless_calls_work(folders):
    attempt(HARMLESS, folders)
    assert not folders["scratch"].exists()


@pytest.mark.posix("symbolic links, descriptors of folders and signal 0")
def test_harmless_posix_calls_work(linked_folders):
    code = "os.close(os.open('b', os.O_CREAT, dir_fd=scratch_fd)); shutil.rmtree(scratch); os.kill(os.getpid(), 0)"
    attempt(code, linked_folders)
    assert not linked_folders["scratch"].exists()


def test_existing_event_loop_can_be_woken():
    with closing(asyncio.new_event_loop()) as loop:
        attempt("loop.call_soon_threadsafe(loop.stop)", {"loop": loop})
        loop.run_forever()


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
        pytest.param("client.sendmsg([b'a'])", marks=pytest.mark.posix("sendmsg")),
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
        server.settimeout(0)
        with pytest.raises(BlockingIOError):
            server.recv(1)
        attempt(code, names, "network")


@pytest.mark.parametrize(
    "code",
    [
        "subprocess.run([sys.executable, '-V'])",
        "os.system('exit')",
        "os.spawnv(os.P_WAIT, sys.executable, ['python', '-V'])",
        pytest.param("os.posix_spawnp('true', ['true'], {})", marks=pytest.mark.posix("posix_spawn")),
        pytest.param("os.fork() or os._exit(0)", marks=pytest.mark.posix("fork")),
        "child.terminate()",
        *(f"multiprocessing.get_context({each!r}).Process().start()" for each in START_METHODS),
    ],
)
@pytest.mark.sampled
def test_processes(code):
    with (
        subprocess.Popen([sys.executable, "-Sc", "import sys; sys.stdin.read()"], stdin=subprocess.PIPE) as child,
        pytest.raises(UsageError, match="--allow processes"),
    ):
        attempt(code, {"child": child})
    assert child.returncode == 0


@pytest.mark.parametrize("allow", ["processes", "all"])
def test_allowed_process(allow):
    attempt("subprocess.run([sys.executable, '-V'], input=b'', stdout=subprocess.DEVNULL, check=True)", {}, allow)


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
