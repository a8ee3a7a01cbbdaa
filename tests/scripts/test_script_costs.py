"""The scripts of a service share its fork server under pytest, and pay only for their own steps."""

import cProfile
import os
import pstats
import subprocess
import sys

import psutil
import pytest

from upheld import SimulatedCluster
from upheld.harness.services.machines.host import close_servers

pytestmark = [pytest.mark.slow, pytest.mark.linux("runs simulated services")]

SERVICE = """
import os
import random
import socket

from upheld import Service

def start(_):
    import greeting

    with socket.create_server(("", 7000)) as server:
        while True:
            with server.accept()[0] as connection:
                connection.sendall(f"{greeting.TEXT} {os.environ.get('WHO')} {random.random()}".encode())

def perform(_, call):
    with socket.create_connection((call.node, 7000)) as connection:
        return connection.makefile().read()

SERVICE = Service(start, perform, actions="greet", nodes=1, time_scale=0.5, always=lambda run: bool(run.calls))
"""

PREPARED = """
import os
import socket
import time
from pathlib import Path

from upheld import Service

def perform(_):
    with socket.create_connection(("n1", 7000)) as connection:
        return connection.makefile().read()

options = {"actions": "greet", "nodes": 1, "time_scale": 0.5, "always": lambda run: bool(run.calls)}
SERVICE = Service.from_command(
    "python keeper.py", perform, addresses={"n1:7000": "n1"}, prepare_once=True, ready=perform, **options
)

if __name__ == "__main__":
    time.sleep(float(os.environ["DELAY"]))
    if not Path("who").exists():
        Path("who").write_text(os.environ["WHO"])
    with socket.create_server(("", 7000)) as server:
        while True:
            with server.accept()[0] as connection:
                connection.sendall(Path("who").read_bytes())
"""

SCRIPT = """
from upheld import SimulatedCluster

from greeter import SERVICE

with SimulatedCluster(SERVICE) as cluster:
    print(cluster.call("greet", "x", 1))
"""

TESTS = """
import psutil
import pytest

servers = []

@pytest.mark.parametrize("seed", [1, 2])
def test_it(simulated_cluster, seed):
    servers.append({each.pid for each in psutil.Process().children()})
    simulated_cluster("greeter.py", seed=seed).call("greet", "x", 1)

def test_one_server_is_left():
    assert not servers[0]
    assert {each.pid for each in psutil.Process().children()} == servers[1] != set()
"""


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "greeter.py").write_text(SERVICE)
    (tmp_path / "greeting.py").write_text("TEXT = 'hello'")
    close_servers()
    yield tmp_path
    close_servers()


def run_script(folder, seed=0):
    """Return the history and the notes of a script, and the processes that it leaves."""
    with SimulatedCluster("greeter.py", folder=folder, seed=seed) as cluster:
        cluster.call("greet", "x", 1)
        cluster.crash("n1")
        cluster.finish()
    return (list(cluster.history), list(cluster.trace)), set(psutil.Process().children())


def run_python(folder, *arguments):
    environment = {**os.environ, "PYTHONSAFEPATH": ""}
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)


def test_sharing_changes_no_history(folder):
    _, first_processes = run_script(folder)
    shared = [run_script(folder, seed) for seed in (1, 2)]
    for seed, (run, processes) in enumerate(shared, 1):
        assert processes == first_processes
        close_servers()
        own_run, own_processes = run_script(folder, seed)
        assert own_processes != processes
        assert own_run == run


def test_a_changed_input_gets_a_new_server(folder, monkeypatch):
    library = folder / "site-packages"
    (library / "words-1.dist-info").mkdir(parents=True)
    (library / "words.py").write_text("TEXT = 'hi'")
    (data := folder / "data").mkdir()
    (data / "text").write_text("hey")
    changes = [
        (lambda: monkeypatch.setenv("WHO", "ann"), "hello ann"),
        (lambda: monkeypatch.syspath_prepend(library), "hello ann"),
        (lambda: monkeypatch.chdir(library), "hello ann"),
        (lambda: (folder / "greeting.py").write_text("from words import TEXT"), "hi ann"),
        (lambda: (library / "words.py").write_text("TEXT = 'good day'"), "good day ann"),
        (lambda: (library / "words.py").write_text(f"TEXT = open({str(data / 'text')!r}).read()"), "hey ann"),
        (lambda: (data / "text").write_text("howdy"), "howdy ann"),
    ]
    _, earlier = run_script(folder)
    for change, text in changes:
        change()
        (history, _), processes = run_script(folder)
        assert any(str(event.value).startswith(text) for event in history)
        assert processes - earlier
        earlier = processes


def test_a_server_that_has_saved_a_run_is_checked_too(folder, monkeypatch):
    for name in ("ann", "bob"):
        monkeypatch.setenv("WHO", name)
        with SimulatedCluster("greeter.py", folder=folder) as cluster:
            assert cluster.call("greet", "x", 1).startswith(f"hello {name}")
        cluster.save(folder / "runs")


def test_other_variables_get_their_own_prepared_folders_and_measurements(folder, monkeypatch):
    (folder / "keeper.py").write_text(PREPARED)
    for name, delay_s in (("ann", 0), ("bob", 5)):
        monkeypatch.setenv("WHO", name)
        monkeypatch.setenv("DELAY", str(delay_s))
        with SimulatedCluster("keeper.py", folder=folder) as cluster:
            assert cluster.call("greet", "x", 1) == name
            assert cluster.now > delay_s


def test_a_rewritten_module_gets_its_own_prepared_folders(folder, monkeypatch):
    monkeypatch.setenv("DELAY", "0")
    (folder / "keeper.py").write_text(PREPARED.replace('os.environ["WHO"]', '__import__("greeting").TEXT'))
    for text in ("hello", "good day"):
        (folder / "greeting.py").write_text(f"TEXT = {text!r}")
        with SimulatedCluster("keeper.py", folder=folder) as cluster:
            assert cluster.call("greet", "x", 1) == text


def test_tests_share_a_server_that_ends_with_the_session(folder):
    (folder / "test_it.py").write_text(TESTS)
    code = "import psutil, pytest; pytest.main(['-p', 'no:cacheprovider']); print(psutil.Process().children())"
    lines = run_python(folder, "-c", code).stdout.splitlines()
    assert "3 passed" in lines[-2]
    assert lines[-1] == "[]"


def test_a_plain_script_may_import_its_service(folder):
    (folder / "script.py").write_text(SCRIPT)
    assert run_python(folder, "script.py").stdout.startswith("hello")


def test_a_late_call_does_as_much_work_as_an_early_one(folder):
    def count_function_calls():
        with cProfile.Profile() as profile:
            for number in range(10):
                cluster.call("greet", "x", number)
        return pstats.Stats(profile).total_calls

    with SimulatedCluster("greeter.py", folder=folder) as cluster:
        cluster.call("greet", "x", 0)
        early = count_function_calls()
        for number in range(500):
            cluster.call("greet", "x", number)
        assert count_function_calls() < 1.05 * early
