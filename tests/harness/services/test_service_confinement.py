"""A machine changes no file outside its folders, and the state of the real computer decides no verdict."""

import ctypes
import errno
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest
import service_runs
from service_runs import results

from upheld import UsageError
from upheld.claims.services.checker import _caveats
from upheld.harness.plan import PlannedOperation
from upheld.harness.services.machines.host import close_servers

pytestmark = pytest.mark.linux("runs simulated services")

LANDLOCK_VERSION = ctypes.CDLL(None).syscall(444, None, None, 1) if sys.platform == "linux" else 0
needs_landlock = pytest.mark.skipif(LANDLOCK_VERSION < 3, reason="needs Landlock of Linux 6.2")


def run(action, *arguments):
    return service_runs.run("outside_files.py", PlannedOperation(0, 0, action, argument=arguments))


def perform(action, *arguments):
    (result,) = results(run(action, *arguments))
    return result


@pytest.fixture
def own_server():
    """Give the test a fork server that starts with its settings."""
    close_servers()
    yield
    close_servers()


@needs_landlock
def test_c_code_changes_no_file_outside(tmp_path):
    (tmp_path / "old").write_text("data")
    (tmp_path / "spare").touch()
    (tmp_path / "empty").mkdir()
    assert "'ok'" not in repr(perform("change_in_c", str(tmp_path)))
    assert sorted(each.name for each in tmp_path.iterdir()) == ["empty", "old", "spare"]
    assert (tmp_path / "old").read_text() == "data"
    assert perform("change_other_machine") == "EACCES"


def test_c_code_changes_the_files_of_its_machine():
    assert perform("change_at_home") == ("ok",)


@pytest.mark.parametrize("action", ["use_streams", "use_temporary_files", "use_semaphores"])
def test_what_is_usually_outside_still_works(action):
    assert perform(action) is True


def test_bytecode_is_still_cached(tmp_path):
    folder = tmp_path / "site-packages"
    folder.mkdir()
    (folder / "library.py").touch()
    perform("import_library", str(folder))
    assert list(folder.glob("__pycache__/library.*.pyc"))


def test_sqlite_reads_a_database_outside(tmp_path):
    with closing(sqlite3.connect(tmp_path / "old")) as database:
        database.execute("CREATE TABLE known (x)")
    assert perform("sql", f"ATTACH 'file:{tmp_path}/old?mode=ro' AS other") is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "arguments", "call"),
    [
        pytest.param("sql", ["ATTACH '{}' AS other"], "SQLite's open", id="ATTACH"),
        pytest.param("sql", ["VACUUM INTO '{}'"], "SQLite's open", id="VACUUM INTO"),
        pytest.param("call_os", ["mkfifo", "{}"], "os.mkfifo", id="mkfifo"),
        pytest.param("call_os", ["mknod", "{}"], "os.mknod", id="mknod"),
        pytest.param("open_dbm", ["dbm.ndbm", "{}"], "dbm.open", id="ndbm"),
        pytest.param("open_dbm", ["dbm.gnu", "{}"], "dbm.open", id="gdbm"),
    ],
)
def test_a_change_outside_is_refused_by_name(action, arguments, call, tmp_path):
    if action == "open_dbm":
        pytest.importorskip(arguments[0], exc_type=ImportError)
    with pytest.raises(UsageError, match=rf"^outside_files.py:\d+: {call}\(\) on '.*/new' cannot be simulated"):
        perform(action, *(each.format(tmp_path / "new") for each in arguments))
    assert not any(tmp_path.iterdir())


@needs_landlock
@pytest.mark.slow
@pytest.mark.usefixtures("own_server")
def test_without_landlock_the_verdict_says_so_and_the_digest_is_the_same(tmp_path, monkeypatch):
    confined = run("use_streams")
    script = "import ctypes\nctypes.CDLL.syscall = lambda *_: -1"
    (tmp_path / "sitecustomize.py").write_text(script)
    monkeypatch.syspath_prepend(tmp_path)
    close_servers()
    unconfined = run("use_streams")
    assert "Landlock" not in repr(list(_caveats(confined.evidence, [])))
    assert "without Landlock" in repr(list(_caveats(unconfined.evidence, [])))
    assert unconfined.digest == confined.digest


@pytest.mark.slow
@pytest.mark.usefixtures("own_server")
def test_the_umask_and_the_postgresql_variables_of_the_shell_do_not_arrive(monkeypatch):
    monkeypatch.setenv("PGDATABASE", "dev")
    monkeypatch.setenv("PG_BIN", "/opt")
    before = os.umask(0o077)
    try:
        assert perform("read_settings") == (0o022, None, "/opt")
    finally:
        os.umask(before)


@pytest.mark.slow
@pytest.mark.parametrize("how", ["python", "c"])
def test_a_lack_of_descriptors_gives_no_verdict(how):
    with pytest.raises(UsageError, match=r"exceeded a limit of this computer \(Too many open files"):
        perform("use_descriptors", how)


@pytest.mark.slow
@pytest.mark.parametrize(("code", "cause"), [(errno.EMFILE, "exceeded a limit"), (errno.EACCES, "was denied access")])
def test_an_error_of_the_computer_in_c_gives_no_verdict_but_an_injected_one_does(code, cause):
    assert [each.outcome.value for each in run("inject_error", code).evidence.history.operations] == ["info"]
    with pytest.raises(UsageError, match=cause):
        perform("fail_in_c", code)


def test_a_lack_of_memory_gives_no_verdict():
    with pytest.raises(UsageError, match=r"outside_files.py:\d+ exceeded a limit of this computer \(Cannot allocate"):
        perform("exhaust_memory")


@pytest.mark.long
@pytest.mark.parametrize("how", ["write", "allocate", "c", "sqlite", "map"])
def test_a_full_disk_gives_no_verdict_even_if_the_space_is_freed(how, tmp_path):
    mount = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=3M none "$TMPDIR" && exec "$@"', "sh"]
    environment = {**os.environ, "TMPDIR": str(tmp_path), "PYTHONPATH": os.pathsep.join(sys.path)}
    if not shutil.which("unshare") or subprocess.call([*mount, "true"], env=environment):
        pytest.skip("needs a mount namespace")
    operation = f"runs.PlannedOperation(0, 0, 'fill_disk', argument=[{how!r}])"
    command = [*mount, sys.executable, "-c", f"import service_runs as runs; runs.run('outside_files.py', {operation})"]
    ended = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert "No space left on device" in ended.stderr or "is full" in ended.stderr
