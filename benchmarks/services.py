"""The speed of simulated services: three aiohttp nodes, each of which serves 10 requests a second to its own client.

It needs aiohttp. The baseline makes the same requests over real loopback sockets in one process, without any waiting.

With `--imports numpy`, it instead compares the CPU time of `upheld run` on a small service with and without that import.
With `--other ENV/bin/python`, it compares that time with another installed release, for that service and for aiohttp.
With `--redis`, it compares the CPU time of a run of one Redis with that of the small service.
With `--shop`, it compares a run of the shop on PostgreSQL with one of Redis. That needs psycopg and SQLAlchemy.
With `--threaded`, it measures three nodes of etcd and of ZooKeeper, also against `--other`; see threaded_servers.py.
With `--directed`, it counts the runs of a prebuilt Go server that find a bug of two threads; see directed_runs.py.
"""

from __future__ import annotations

import argparse
import asyncio
import shutil
import socket
import statistics
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from aiohttp import ClientSession, web

import upheld
from upheld.services import Machine, Service, ServiceCall

FAULTS = "partition,crash,pause,delay,loss,reset"
NODES = 3
REQUESTS_PER_S = 10
SECOND = 10**9
START_NS = SECOND // 2
"""The time of the first request, by which every node listens. It does not count as simulated time."""

CHECKOUT = Path(__file__).parent.parent
SMALL_SERVICE = CHECKOUT / "benchmarks/lib/synced_kv.py"
SMALL_SERVER = CHECKOUT / "examples/servers/kv.py"
REDIS_SERVICE = CHECKOUT / "examples/executables/redis_service.py"
SHOP_SERVICE = CHECKOUT / "examples/postgres/shop_service.py"
SHARDED_SERVICE = CHECKOUT / "tests/external/services/cases/aiohttp_shards.py"


def application() -> web.Application:
    values: dict[str, Any] = {}

    async def get(request: web.Request) -> web.Response:
        return web.json_response(values.get(request.match_info["key"]))

    async def put(request: web.Request) -> web.Response:
        values[request.match_info["key"]] = await request.json()
        return web.json_response(None)

    app = web.Application()
    app.add_routes([web.get("/{key}", get), web.put("/{key}", put)])
    return app


async def connect(_: Machine) -> ClientSession:
    return ClientSession()


async def perform(session: ClientSession, call: ServiceCall) -> Any:
    async with session.request(call.action, f"http://{call.node}/{call.key}", json=call.argument) as response:
        return await response.json()


SERVICE = Service(lambda _: web.run_app(application(), port=80), perform, connect, nodes=NODES)


def request(number: int, node: str) -> ServiceCall:
    return ServiceCall("get", "k", None, node) if number % 2 else ServiceCall("put", "k", number, node)


def simulate(seconds: int, seed: int) -> float:
    """Return the real time of a run, which includes starting and ending its six processes."""
    from upheld.claims.registry import open_registry  # noqa: PLC0415  # every machine imports this file
    from upheld.harness.plan import Phases, PlannedOperation  # noqa: PLC0415

    system, total = open_registry([__file__]).system(__file__), seconds * NODES * REQUESTS_PER_S
    operations = tuple(
        PlannedOperation(at % NODES, START_NS + at * seconds * SECOND // total, *request(at, f"n{at % NODES + 1}"))
        for at in range(total)
    )
    phases = Phases(*[START_NS + seconds * SECOND] * 3, START_NS + (seconds + 1) * SECOND)
    plan = upheld.Plan(system=system.name, seed=seed, nodes=NODES, operations=operations, phases=phases)
    start_s = time.perf_counter()
    run = upheld.run_plan(plan, system)
    elapsed_s = time.perf_counter() - start_s
    assert sum(each.outcome == "ok" for each in run.evidence.history.operations) == total
    return elapsed_s


async def baseline(seconds: int) -> float:
    runner, listener = web.AppRunner(application()), socket.create_server(("127.0.0.1", 0))
    await runner.setup()
    await web.SockSite(runner, listener).start()
    address, start_s = "{}:{}".format(*listener.getsockname()), time.perf_counter()
    async with ClientSession() as session:
        for number in range(seconds * NODES * REQUESTS_PER_S):
            await perform(session, request(number, address))
    elapsed_s = time.perf_counter() - start_s
    await runner.cleanup()
    return elapsed_s


def command_cpu_s(source: str, runs: int, python: str = sys.executable) -> float:
    """Return the CPU time of all processes of `upheld run`, for the service with this source."""
    from command_cost import measure_cpu_s  # noqa: PLC0415  # every machine imports this file

    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "small.py").write_text(source)
        shutil.copy(SMALL_SERVER, folder)
        command = [python, "-m", "upheld", "run", "small.py", "--runs", str(runs)]
        return measure_cpu_s(command, folder)


def compare_imports(modules: list[str], runs: int, repeats: int) -> None:
    sources = [f"import {module}\n{SMALL_SERVICE.read_text()}" for module in ("sys", *modules)]
    rounds = [[command_cpu_s(source, runs) for source in sources] for _ in range(repeats)]
    plain_s, *others = map(statistics.median, zip(*rounds, strict=True))
    print(f"no import: {plain_s:.1f} CPU s for {runs} runs")
    for module, cpu_s in zip(modules, others, strict=True):
        print(f"{module}: {cpu_s:.1f} CPU s, {cpu_s / plain_s:.2f} times as much")


def compare_releases(other: Path, runs: int, repeats: int) -> None:
    """Run both releases at the same time, so that they share the load of the machine."""
    interpreters = [sys.executable, str(other.absolute())]
    with ProcessPoolExecutor(2) as pool:
        for service in (SMALL_SERVICE, SHARDED_SERVICE):
            measure = partial(command_cpu_s, service.read_text(), runs)
            rounds = [list(pool.map(measure, interpreters)) for _ in range(repeats)]
            this_s, other_s = map(statistics.median, zip(*rounds, strict=True))
            print(f"{service.name}: {this_s:.1f} CPU s for {runs} runs, {this_s / other_s:.2f} times the other release")


def run_cpu_s(origin: str, nodes: int, seed: int) -> float:
    """Return the CPU time of a run with `FAULTS`, without measuring the service or checking the run."""
    from threaded_servers import tree_cpu_s  # noqa: PLC0415  # every machine imports this file

    from upheld.claims.registry import open_registry  # noqa: PLC0415

    system = open_registry([origin]).system(origin)
    plan = upheld.generate_plan(system, workload="service", profile=FAULTS, nodes=nodes, seed=seed)
    start_s = tree_cpu_s()
    upheld.run_plan(plan, system)
    return tree_cpu_s() - start_s


def compare_redis(seeds: int) -> None:
    """Alternate between the services, so that they share the load of the machine."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(SMALL_SERVER, folder)
        small = shutil.copy(SMALL_SERVICE, folder)
        cases = [(f"{REDIS_SERVICE}:ALWAYS", 1), (small, 1), (small, NODES)]
        rounds = [[run_cpu_s(origin, nodes, seed) for origin, nodes in cases] for seed in range(seeds)]
    redis_s, *others = map(statistics.mean, zip(*rounds, strict=True))
    print(f"one Redis: {redis_s:.2f} CPU s for a run")
    for nodes, cpu_s in zip((1, NODES), others, strict=True):
        print(f"kv.py with nodes={nodes}: {cpu_s:.2f} CPU s; Redis takes {redis_s / cpu_s:.2f} times as much")


def compare_shop(seeds: int) -> None:
    """Alternate between the services, so that they share the load of the machine."""
    cases = [(f"{REDIS_SERVICE}:ALWAYS", 1), (f"{SHOP_SERVICE}:CORRECTED", 2)]
    rounds = [[run_cpu_s(origin, nodes, seed) for origin, nodes in cases] for seed in range(seeds)]
    redis_s, shop_s = map(statistics.mean, zip(*rounds, strict=True))
    print(f"one Redis: {redis_s:.2f} CPU s for a run")
    print(f"the shop: {shop_s:.2f} CPU s, {shop_s / redis_s:.2f} times as much")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, nargs="+", default=[6, 60], help="virtual time of a run")
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--imports", nargs="+", metavar="MODULE", help="measure the cost of importing each")
    parser.add_argument("--other", type=Path, metavar="PYTHON", help="the interpreter of a release to compare with")
    parser.add_argument("--runs", type=int, default=100, help="runs of a command, with --imports or --other")
    parser.add_argument("--repeats", type=int, default=3, help="commands for each median, with --imports or --other")
    parser.add_argument("--redis", action="store_true", help="compare the runs of Redis and kv.py, for --seeds")
    parser.add_argument("--shop", action="store_true", help="compare the runs of the shop and Redis, for --seeds")
    parser.add_argument("--threaded", action="store_true", help="measure etcd and ZooKeeper, for --seeds")
    parser.add_argument("--directed", type=int, nargs="?", const=200, metavar="RUNS", help="look for a hidden bug")
    options = parser.parse_args()
    sys.path.append(str(CHECKOUT / "benchmarks"))
    if options.threaded:
        from threaded_servers import SERVERS, compare_servers  # noqa: PLC0415  # every machine imports this file

        compare_servers(SERVERS, options.seeds, options.other)
        return
    if options.directed:
        from directed_runs import count_refuted  # noqa: PLC0415  # every machine imports this file

        count_refuted(options.directed)
        return
    if options.shop:
        compare_shop(options.seeds)
        return
    if options.redis:
        compare_redis(options.seeds)
        return
    if options.other:
        compare_releases(options.other, options.runs, options.repeats)
        return
    if options.imports:
        compare_imports(options.imports, options.runs, options.repeats)
        return
    print(f"start-up, once per command: {simulate(1, 0):.1f} s")
    for seconds in options.seconds:
        pairs = [(simulate(seconds, seed), asyncio.run(baseline(seconds))) for seed in range(options.seeds)]
        simulated, real = ([seconds / each for each in times] for times in zip(*pairs, strict=True))
        print(
            f"{seconds:4} virtual s: {statistics.median(simulated):.0f} times real time "
            f"({min(simulated):.0f} to {max(simulated):.0f}); aiohttp alone: {statistics.median(real):.0f} times"
        )


if __name__ == "__main__":
    main()
