"""Simulated grpcio agrees with the real one, refuses what it lacks, and finds bugs. Run by `tox -e services`."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from runpy import run_path
from types import SimpleNamespace

import pytest

from upheld import UsageError
from upheld.harness.plan import Fault, PlannedOperation
from upheld.reports.services.traffic import read_transfers

HERE = Path(__file__).parent
service_runs = SimpleNamespace(**run_path(str(HERE.parents[1] / "harness/services/service_runs.py")))
SECOND = service_runs.SECOND

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    """Return a copy of the programs, with stubs for the installed grpcio."""
    folder = shutil.copytree(HERE / "grpc_programs", tmp_path_factory.mktemp("grpc") / "programs")
    options = ["-I.", "--python_out=.", "--grpc_python_out=."]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", *options, "store.proto"], cwd=folder, check=True)
    return folder


def evaluate(programs, expression, **fields):
    return service_runs.run(programs / "echo.py", PlannedOperation(0, SECOND, expression), **fields)


@pytest.mark.parametrize("api", ["sync", "aio"])
def test_observations_agree_with_real_grpcio(api, programs):
    environment = os.environ | {"PYTHONPATH": str(programs), "no_grpc_proxy": "127.0.0.1,localhost"}
    real = json.loads(subprocess.check_output([sys.executable, programs / "observations.py", api], env=environment))
    assert "UNAVAILABLE" in real["backoff: server just came up"]
    for seed in range(5):
        (simulated,) = service_runs.results(service_runs.run(programs / "observations.py", api, seed=seed))
        assert dict(simulated) == real


def test_backoff_grows_to_two_minutes(programs):
    (delays,) = service_runs.results(evaluate(programs, "measure_backoff(14)"))
    assert list(delays) == pytest.approx([min(1.6**attempt, 120) for attempt in range(13)], rel=0.21)


def test_messages_are_text_outside_the_digest(programs):
    run = evaluate(programs, "get('x', 1)", trace="full")
    texts = [each.text for each in read_transfers(run.evidence.trace)]
    assert any(text.startswith('gRPC call 1 /Store/Get {key: "x" counter: 1}') for text in texts)
    assert 'gRPC reply 1 OK {key: "x" counter: 1}' in texts
    assert run.digest == evaluate(programs, "get('x', 1)").digest


def partition(at_s):
    return Fault(fault="partition", at_ns=at_s * SECOND, undo_after_ns=200 * SECOND, cut=("c0>n1", "n1>c0"))


@pytest.mark.parametrize(
    ("expression", "faults", "code"),
    [
        pytest.param("get()", (), "OK", id="another machine"),
        pytest.param("get(target='nowhere:1')", (), "UNAVAILABLE", id="unknown host"),
        pytest.param("get(target='n1:None')", (), "UNAVAILABLE", id="bad port"),
        pytest.param("get()", (partition(0),), "UNAVAILABLE", id="connecting times out"),
        pytest.param("get(sleep_s=5)", (partition(2),), "DEADLINE_EXCEEDED", id="partition in mid-call"),
        pytest.param("get(sleep_s=5, keepalive_time_ms=9000)", (partition(2),), "UNAVAILABLE", id="keepalive"),
    ],
)
def test_status_on_the_network(expression, faults, code, programs):
    assert service_runs.results(evaluate(programs, expression, faults=faults, until_s=300)) == [code]


def test_an_error_is_recorded_on_one_line(programs):
    (error,) = service_runs.results(evaluate(programs, "stub().Get(Entry(), timeout=0)"))
    assert error.endswith(": DEADLINE_EXCEEDED: Deadline Exceeded")


def test_an_assertion_in_a_handler_is_recorded(programs):
    run = evaluate(programs, "get('forbidden')")
    assert [error.violates for _, error in run.evidence.raised] == ["assertion"]


@pytest.mark.parametrize(
    ("expression", "name"),
    [
        ("stub().Watch(Entry())", "stream /Store/Watch"),
        ("stub().Load.future([])", "stream /Store/Load"),
        ("stub(grpc.aio).Mirror()", "stream /Store/Mirror"),
        ("grpc.insecure_channel('n1:1').unary_unary('/Store/Watch')(b'')", "stream /Store/Watch"),
        ("grpc.ssl_channel_credentials()", "grpc.ssl_channel_credentials()"),
        ("grpc.server(None).add_secure_port('[::]:2', None)", "add_secure_port()"),
        ("stub().Get(Entry(), credentials=object())", "call with credentials"),
        ("grpc.server(None, interceptors=[object()])", "interceptor of a gRPC server"),
        ("grpc.aio.server(interceptors=[object()])", "interceptor of a gRPC server"),
        ("grpc.aio.insecure_channel('n1:1', interceptors=[object()])", "interceptor of a grpc.aio channel"),
        ("grpc.server(None, xds=True)", "xDS"),
        ("stub(service_config='{}')", "option grpc.service_config"),
        ("stub(target='unix:socket')", "address unix:socket"),
        ("stub().Get(Entry(), metadata=[('k', 'v' * 9000)])", "more than 8 KiB"),
        ("grpc.insecure_channel('n1:1')._channel", "_channel of a gRPC channel"),
        ("grpc._cython.cygrpc.CompletionQueue()", "cygrpc.CompletionQueue()"),
        ("speak_http2()", "grpcio and another library"),
    ],
)
def test_it_is_refused_by_name(expression, name, programs):
    with pytest.raises(UsageError, match=rf"{re.escape(name)} cannot be simulated; .*`upheld live`"):
        evaluate(programs, expression)


def run_store(programs, name, *options):
    command = [sys.executable, "-m", "upheld", "run", f"store.py:{name}", "--jobs", "1", *options]
    return subprocess.run(command, cwd=programs, capture_output=True, text=True, check=False)


def test_the_correct_store_is_upheld(programs):
    done = run_store(programs, "SERVICE", "--runs", "200")
    assert done.returncode == 0, done
    assert "gRPC's transport was replaced" in done.stdout


@pytest.mark.parametrize("name", ["LOCAL_READ", "ERROR_IS_ACK", "UNSAVED_UPDATE", "BLIND_UPDATE"])
def test_a_planted_bug_is_found(name, programs):
    done = run_store(programs, name, "--runs", "200")
    assert done.returncode == 1, done
    assert "not-linearizable" in done.stdout + done.stderr


def test_the_same_file_is_refuted_on_real_processes(programs):
    options = ["--faults", "stop-all", "--seconds", "12", "--rate", "30"]
    command = [sys.executable, "-m", "upheld", "live", "store.py:UNSAVED_UPDATE", *options]
    environment = os.environ | {"no_grpc_proxy": "127.0.0.1"}
    done = subprocess.run(command, cwd=programs, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 1, done
    assert "refuted" in done.stdout
