"""Python as an executable finds the same modules as a node of the Python runtime."""

import os

import pytest

from upheld import Plan, Service
from upheld.harness.commands.description import CommandLine
from upheld.harness.services.description.executables import Executables
from upheld.harness.services.processes.executable_process import executable_command
from upheld.usercode.search_path import search_path_variables, user_search_path

pytestmark = [pytest.mark.linux("simulates executables"), pytest.mark.slow]


def test_the_path_has_the_users_entries_and_those_outside_the_description(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", "/opt/old-release")
    cluster = Service.from_command("python worker.py", lambda _: None, as_executable=True).start
    command = CommandLine({"PYTHONPATH": os.pathsep.join(["lib", "/here/../other"])}, ["python", "worker.py"])
    executable = Executables().of(command, cluster.here)
    line = executable_command(command, executable, cluster, tmp_path / "n1", Plan(system="s"))
    expected = ["/here/lib", str(cluster.here.parent / "other"), "/here", "/opt/old-release"]
    assert line.environment["PYTHONPATH"].split(os.pathsep) == expected


@pytest.mark.parametrize("entries", [[], ["/opt/old-release"]])
def test_a_worker_has_the_users_path_and_not_its_own(entries, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join(entries))
    for name, value in search_path_variables(["/venv/bin", *entries]).items():
        monkeypatch.setenv(name, value)
    assert user_search_path() == entries
