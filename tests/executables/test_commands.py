"""The commands on a small C server: a failure is found and replayed, and other files or bad input are named."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import pytest
from c_programs import SECOND, SOURCES

from upheld import Plan, SimulatedCluster
from upheld.harness.campaigns.determinism import load_system, take_snapshot
from upheld.harness.campaigns.executors import MEMORY_MAX, Job
from upheld.harness.campaigns.executors.remote import Host, Session, loads, pack
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import Interpreter, Phases
from upheld.harness.services.campaign import determinism
from upheld.harness.services.description import stub
from upheld.histories.errors import NondeterministicRun, UsageError

NOBODY = 65534
MACHINE_OFFSET = 18
EM_AARCH64 = 183


def command(folder, *arguments, prefix=()):
    environment = os.environ | {"UPHELD_STORE": "runs"}
    words = [*prefix, sys.executable, "-m", "upheld", *arguments]
    return subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, check=False)


def write_project(programs, folder, arguments="'./store {port} sync'"):
    """Put the store into a folder, with a description whose SERVICE has these arguments. Return its origin."""
    shutil.copy(programs.here / programs.build("store.c"), folder)
    file = folder / f"{re.sub('[^a-z0-9]', '_', folder.name)}.py"  # a process imports each name only once
    file.write_text(f"{(SOURCES / 'store_service.py').read_text()}SERVICE = describe({arguments})\n")
    return f"{file}:SERVICE"


def append_byte(file):
    file.write_bytes(file.read_bytes() + b"\0")


def without_root(folder):
    """Return the words that run a command as another user than root, and without capabilities."""
    if os.geteuid():
        return []
    as_nobody = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "env"]
    in_namespace = ["unshare", f"--map-user={NOBODY}"]  # if Python is in a folder that only root can read
    for prefix in (as_nobody, in_namespace):
        if shutil.which(prefix[0]) and command(folder, "--version", prefix=prefix).returncode == 0:
            return prefix
    pytest.skip("only root can run this installation")


@pytest.fixture(scope="module")
def failure(programs, tmp_path_factory):
    """Return a folder with the store and its saved failure."""
    folder = tmp_path_factory.mktemp("failure")
    done = command(folder, "run", write_project(programs, folder, "'./store {port} no-sync'"), "--jobs=1")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "log lost unsynced writes" in done.stdout
    assert "replay (2 operations, 1 fault)" in done.stdout
    return folder


@pytest.mark.slow
def test_another_user_than_root_replays_a_failure_in_another_folder(failure):
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(failure, folder, dirs_exist_ok=True)
        subprocess.run(["chmod", "-R", "a+rwX", folder], check=True)
        done = command(folder, "replay", "latest", "--json", prefix=without_root(folder))
    assert done.returncode == 1, done.stdout + done.stderr
    [plan] = failure.glob("runs/*/*/plan.json")
    assert json.loads(done.stdout)["digest"] == json.loads(plan.read_text())["expect"]["digest"]
    assert "saved with" not in done.stderr


@pytest.mark.slow
def test_a_replay_names_another_executable_library_and_processor(failure, tmp_path):
    shutil.copytree(failure, tmp_path, dirs_exist_ok=True)
    append_byte(tmp_path / "store")
    [file] = tmp_path.glob("runs/*/*/plan.json")
    plan = json.loads(file.read_text())
    plan["expect"]["toolchain"] |= {"libc.so.6": "older", "processor": "Z80"}
    file.write_text(json.dumps(plan))
    done = command(tmp_path, "replay", file)
    assert done.returncode == 1, done.stdout + done.stderr
    assert re.search(r"saved with store \w+ \(now \w+\), libc.so.6 older \(now \w+\), processor Z80", done.stderr)


@pytest.mark.long
def test_a_saved_run_has_the_digests_of_all_code_that_ran(programs, tmp_path):
    project = tmp_path / "project"
    project.mkdir()
    (project / "recover.sh").write_text("cat log > /dev/null\n")
    (project / "start").write_text('#!/bin/sh\ntest -e log && sh "$1/recover.sh"\nexec "$1/store" "$2" sync\n')
    with SimulatedCluster(write_project(programs, project, "'./start {here} {port}'")) as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.crash("n1", cause="kill")
        cluster.restart("n1")
        cluster.finish()
        [saved] = cluster.save(project / "runs").glob("plan.json")
    plan = json.loads(saved.read_text())
    assert {"start", "sh", "libc.so.6"} <= plan["expect"]["toolchain"].keys()
    assert {"{here}/store", "{here}/recover.sh", os.path.realpath("/bin/cat")} <= plan["python"]["versions"].keys()

    moved = project.rename(tmp_path / "moved")
    append_byte(moved / "store")
    done = command(moved, "replay", saved.relative_to(project), "--json")
    assert json.loads(done.stdout)["digest"] == plan["expect"]["digest"]
    assert re.search(r"saved with \{here\}/store \w+ \(now \w+\)$", done.stderr, re.MULTILINE)


@pytest.mark.slow
def test_the_debugger_is_refused(failure):
    done = command(failure, "replay", "latest", "--debug-at", "n1@0s")
    assert done.returncode == 2
    assert "pdb cannot stop in the executable of n1" in done.stderr


@pytest.mark.slow
def test_a_worker_with_another_executable_is_refused(programs, tmp_path):
    origin = write_project(programs, tmp_path)
    system = load_system(f"{origin}:SYSTEM")
    group = RunGroup(
        system=system, properties=(), origin=origin, variant="reference", workload="service", profile="calm"
    )
    job, session = pack(Job("run", partial(group.result, ()), [0]), Session(MEMORY_MAX, 60))
    append_byte(tmp_path / "store")
    host = Host()
    try:
        [result] = host.run(job, session, "there", str(tmp_path))
    finally:
        host.end(session.id)
    assert "worker there has different code: `store` has other contents there" in str(loads(result.result).error)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "difference"),
    [
        pytest.param("cat", "upheld.output", id="in the output"),
        pytest.param("grep -q absent", "system calls with the checksum", id="only in the calls"),
    ],
)
@pytest.mark.determinism
def test_a_difference_that_reaches_no_client_is_found(programs, tmp_path, monkeypatch, program, difference):
    data = tmp_path / "data.txt"
    data.write_text("a")
    origin = write_project(programs, tmp_path, repr(f"{program} data.txt"))
    system = load_system(f"{origin}:SYSTEM")
    object.__setattr__(system.variants["reference"].host, "warm_up", id)
    plan = Plan(system=system.name, nodes=1, phases=Phases(*[SECOND // 20] * 4), python=Interpreter())
    digests = set()

    def run_and_change(*arguments, run_plan=determinism.run_plan, **options):
        run = run_plan(*arguments, **options)
        digests.add(run.digest)
        data.write_text("bb\n" + data.read_text())
        return run

    def in_this_process(*_):
        return take_snapshot(run_and_change(plan, system, trace="full"))

    monkeypatch.setattr(determinism, "run_plan", run_and_change)
    monkeypatch.setattr(determinism, "run_in_fresh_process", in_this_process)
    with pytest.raises(NondeterministicRun, match=difference):
        determinism.check_digests([(plan, f"{origin}:SYSTEM")])
    assert len(digests) == 1


@pytest.mark.slow
def test_an_executable_that_changes_during_a_test_is_refused(programs):
    file = Path(shutil.copy(programs.here / programs.build("store.c"), programs.here / "changing"))
    programs.run("./changing {port} sync")
    append_byte(file)
    with pytest.raises(UsageError, match="changing has changed since the test began"):
        programs.run("./changing {port} sync")


@pytest.mark.slow
def test_a_child_program_that_changes_during_a_test_is_refused(programs):
    file = Path(shutil.copy(programs.here / programs.build("store.c"), programs.here / "changing-child"))
    start = "sh -c '{here}/changing-child {port} sync'"
    programs.run(start)
    append_byte(file)
    with pytest.raises(UsageError, match="changing-child has changed since the test began"):
        programs.run(start)


@pytest.mark.long
def test_results_are_not_resumed_after_a_child_program_has_changed(programs, tmp_path):
    (tmp_path / "start").write_text('#!/bin/sh\nexec "$1/store" "$2" sync\n')
    origin = write_project(programs, tmp_path, "'./start {here} {port}'")
    arguments = ("run", origin, "--jobs=1", "--runs=2", "--keep-going", "--results=runs/results.jsonl")
    first, resumed = command(tmp_path, *arguments), command(tmp_path, *arguments)
    assert first.returncode == resumed.returncode != 2, first.stderr + resumed.stderr
    append_byte(tmp_path / "store")
    done = command(tmp_path, *arguments)
    assert done.returncode == 2
    assert re.search(r"written with \{here\}/store \w+ \(now \w+\)", " ".join(done.stderr.split()))


def test_a_script_loses_an_unsynced_write(programs, tmp_path):
    with SimulatedCluster(write_project(programs, tmp_path, "'./store {port} no-sync'")) as cluster:
        cluster.call("put", "x", 1, at="n1")
        assert cluster.call("get", "x", at="n1") == 1
        cluster.crash("n1", cause="power-loss")
        cluster.finish()
        assert cluster.check().verdict == "refuted"


@pytest.mark.slow
def test_setup_waits_for_a_server_that_first_probes_its_port(programs, tmp_path):
    setup = "lambda servers: socket.create_connection((servers[0].host, servers[0].port)).close()"
    with SimulatedCluster(write_project(programs, tmp_path, f"'./store {{port}} probe', setup={setup}")) as cluster:
        cluster.call("put", "x", 1, at="n1")
        assert cluster.call("get", "x", at="n1") == 1


@pytest.mark.slow
def test_a_failed_start_quotes_the_first_error_and_the_last_output(programs, tmp_path):
    (tmp_path / "log.txt").write_text("starting\n" * 50 + "fatal: no disk\n" + "frame\n" * 50 + "end\n")
    excerpt = r"n1 printed:\s+\.{3}\s+fatal: no disk(\s+frame){14}\s+\.{3}(\s+frame){14}\s+end\nCheck"
    with pytest.raises(UsageError, match=excerpt):
        SimulatedCluster(write_project(programs, tmp_path, "'cat log.txt', time_scale=None"))


def for_arm(data):
    return data[:MACHINE_OFFSET] + bytes([EM_AARCH64]) + data[MACHINE_OFFSET + 1 :]


@pytest.mark.parametrize(
    ("change", "message"),
    [
        pytest.param(lambda _: b"echo\n", "name its interpreter", id="script without a #! line"),
        pytest.param(lambda _: b"#!/bin/sh\r\n", r"interpreter '/bin/sh\r', which was not", id="missing interpreter"),
        pytest.param(for_arm, "not an executable for x86-64", id="arm64"),
        pytest.param(lambda data: data[:30], "cannot load ./store", id="half a header"),
        pytest.param(lambda data: data[:5000], "is truncated", id="truncated"),
        pytest.param(lambda data: data.replace(b"libc.so", b"libq.so"), "libq.so", id="missing library"),
        pytest.param(lambda data: data.replace(b"/ld-", b"/no-"), "/no-", id="missing linker"),
    ],
)
def test_a_file_that_cannot_be_loaded_is_a_usage_error(upheld, programs, tmp_path, change, message):
    origin = write_project(programs, tmp_path)
    Path("store").write_bytes(change(Path("store").read_bytes()))
    result = upheld("run", origin)
    assert result.status == 2
    assert message in result.err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("'no-such-server'", "not on the PATH"),
        ("'./absent'", "./absent, which was not found"),
        ("'./store', invariant=bool", "cannot see the state of an executable"),
        ("'./store', as_executable=1", "`as_executable` must be True or False"),
    ],
)
def test_an_invalid_description_is_a_usage_error(upheld, programs, tmp_path, arguments, message):
    result = upheld("run", write_project(programs, tmp_path, arguments))
    assert result.status == 2
    assert message in result.err


@pytest.mark.parametrize(
    ("name", "value", "remedy"),
    [
        pytest.param("STUB", Path("absent"), "install it again with a C compiler", id="no stub"),
        pytest.param("is_supported", lambda: False, "needs an x86-64 processor", id="another processor"),
    ],
)
def test_a_computer_without_the_stub_gets_a_remedy(upheld, programs, tmp_path, monkeypatch, name, value, remedy):
    monkeypatch.setattr(stub, name, value)
    result = upheld("run", write_project(programs, tmp_path))
    assert result.status == 2
    assert remedy in result.err
