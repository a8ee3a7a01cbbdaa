"""Logs of real logging libraries need no option: a locked map is never refuted, and a plainly stale read is."""

import logging
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

import pytest
import structlog

from upheld import Refuted, check_linearizability, read_history

RUNS = [*["correct"] * 5, "stale"]
RENDERERS = {
    "json": structlog.processors.JSONRenderer(),
    "logfmt": structlog.processors.LogfmtRenderer(),
    "pairs": structlog.processors.KeyValueRenderer(),
    "console": structlog.dev.ConsoleRenderer(colors=False),
}


def run_clients(log, run):
    lock = threading.Lock()
    store = {}

    def call(data, client, action, value=None):
        start = time.perf_counter()
        with lock:
            if action == "put":
                data["x"] = value
            value = data.get("x")
        log(client=client, op=action, key="x", value=value, duration_ms=round((time.perf_counter() - start) * 1000, 3))

    def work(client):
        rng = Random(client)
        for step in range(100):
            call(store, client, rng.choice(("put", "get")), client * 1000 + step)
            time.sleep(rng.choice((0, 0.001)))

    call(store, 0, "get")
    call(store, 0, "put", -1)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    if run == "stale":
        time.sleep(1.1)
        call({"x": -1}, 4, "get")


def assert_verdict(path, run):
    verdict = check_linearizability(read_history(path))
    assert verdict.operations == 402 + (run == "stale")
    assert isinstance(verdict, Refuted) == (run == "stale"), verdict


@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("separator", [" ", ", "])
def test_logging(tmp_path, separator, run):
    logger = logging.getLogger(tmp_path.name)
    logger.setLevel(logging.INFO)
    with (tmp_path / "app.log").open("w") as file:
        handler = logging.StreamHandler(file)
        handler.setFormatter(logging.Formatter("%(asctime)s %(levelname)s %(message)s"))
        logger.addHandler(handler)
        run_clients(lambda **fields: logger.info(separator.join(f"{name}={fields[name]}" for name in fields)), run)
        logger.removeHandler(handler)
    assert_verdict(tmp_path / "app.log", run)


@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("renderer", RENDERERS)
def test_structlog(tmp_path, renderer, run):
    processors = [structlog.processors.add_log_level, structlog.processors.TimeStamper("iso"), RENDERERS[renderer]]
    with (tmp_path / "app.log").open("w") as file:
        logger = structlog.wrap_logger(structlog.WriteLogger(file), processors)
        logger.info("connected")
        run_clients(lambda **fields: logger.info("done", **fields), run)
    assert_verdict(tmp_path / "app.log", run)


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    path = tmp_path_factory.mktemp("go") / "store.exe"
    subprocess.run(["go", "build", "-o", path, Path(__file__).with_name("store.go")], check=True)
    return path


@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("handler", ["text", "json", "default"])
def test_slog(tmp_path, program, handler, run):
    with (tmp_path / "app.log").open("wb") as file:
        subprocess.run([program, handler, run], stderr=file, check=True)
    assert_verdict(tmp_path / "app.log", run)
