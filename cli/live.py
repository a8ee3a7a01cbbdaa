"""`upheld live`: starts real servers on this machine, hurts them while clients use them, and judges what those saw."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Collection
from contextlib import chdir, suppress
from dataclasses import asdict, dataclass
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

from ..histories.errors import UsageError
from .options import STORE, StoreOption
from .output import Output
from .parameters import Option
from .status import Status, status_of

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ..checkers.verdict import Verdict

LIVE: Final = "live.json"
"""The file beside a plan that says how its servers and clients were started, and in which folder."""


@dataclass(frozen=True, kw_only=True)
class ClusterOptions:
    """How servers and clients are started."""

    start: Annotated[
        str, Option(metavar="COMMAND", help="Starts one node; with {node}, {port}, {peers}, {folder}, ...")
    ]
    client: Annotated[str, Option(metavar="F", help="Performs one operation: file.py:ask(call, server).")]
    nodes: Annotated[int, Option(min=1, help="How many servers.")] = 3
    ready: Annotated[str | None, Option(metavar="F", help="Whether one is up: file.py:ready(server).")] = None
    leader: Annotated[str | None, Option(metavar="F", help="Whether one leads: file.py:leads(server).")] = None
    definite: Annotated[
        list[str] | None, Option(metavar="E", help="An exception that means 'not done': file.py:Refused.")
    ] = None
    user: Annotated[str | None, Option(metavar="NAME", help="As whom servers run, where you are root.")] = None
    startup: Annotated[float, Option(metavar="S", help="Seconds until all must answer.")] = 30
    grace: Annotated[float, Option(metavar="S", help="Seconds from SIGTERM to SIGKILL.")] = 2


def live(
    output: Output,
    servers: ClusterOptions,
    *,
    model: Annotated[str, Option("--model", metavar="M", help="What they should be; or file.py:Model.")] = "kv",
    actions: Annotated[
        str | None, Option(metavar="A,B", help="Those of the model that the client knows; by default all.")
    ] = None,
    draw: Annotated[str | None, Option(metavar="F", help="Your operations: file.py:draw(dice, number).")] = None,
    consistency: Annotated[str | None, Option(metavar="C", help="What is to hold, if not linearizable.")] = None,
    faults: Annotated[
        str,
        Option(
            metavar="A,B",
            help="Of pause, kill, restart, stop-all, partition, one-way, hold, slow, delay, reset, loss, clock-offset, "
            "clock-step, power-loss; or calm.",
        ),
    ] = "pause,kill,partition",
    seconds: Annotated[float, Option(metavar="S", help="How long clients and faults go on.")] = 20,
    interval: Annotated[float, Option(metavar="S", help="Seconds from one fault to the next.")] = 4,
    clients: Annotated[int | None, Option(min=1, help="How many; by default two for each node.")] = None,
    rate: Annotated[float, Option(metavar="N", help="Operations a second, in all.")] = 100,
    timeout: Annotated[float, Option(metavar="S", help="Seconds until an operation is given up.")] = 1,
    settle: Annotated[float, Option(metavar="S", help="Seconds from the heal to the final reads.")] = 1,
    recovery: Annotated[float, Option(metavar="S", help="For how many seconds those may fail.")] = 15,
    store: StoreOption = STORE,
) -> Status:
    """Start real servers, hurt them, and judge what clients saw.

    They run on loopback, each in a folder of its own, and end when this command does. What they print, the plan and the
    history are kept in the store.
    """
    from ..harness.modules import fetch, model_of
    from ..harness.servers.drawing import fault_names

    model_of(model)  # before anything is started
    asked = {
        "actions": [action.strip() for action in actions.split(",")] if actions else None,
        "draw": fetch(draw) if draw else None,
        "consistency": consistency,
        "faults": faults,
        "seconds": seconds,
        "interval": interval,
        "clients": clients,
        "rate": rate,
        "timeout": timeout,
        "settle": settle,
        "recovery": recovery,
        "seed": output.seed or 0,
    }
    done = _run(
        output, servers, fault_names(faults), store, lambda it, **client: it.exercise(model=model, **client, **asked)
    )
    return _tell(output, servers, *done)


def replay_live(output: Output, path: Path, store: Path) -> Status:
    """Start the servers of an earlier run anew, and do its plan again."""
    import msgspec

    from ..harness.plan import read_plan

    plan, file, store = read_plan(path), path.with_name(LIVE), store.absolute()
    try:
        told = msgspec.json.decode(file.read_bytes(), type=dict[str, Any])
        servers, here = msgspec.convert(told, ClusterOptions), msgspec.convert(told.get("here"), str)
    except msgspec.DecodeError as error:
        raise UsageError(f"{file}: {error}. This file is written by `upheld live`") from error
    with chdir(file.resolve().parent / here):
        kinds = [fault.fault for fault in plan.faults]
        done = _run(output, servers, kinds, store, lambda it, **client: it.replay(plan=plan, **client))
    return _tell(output, servers, *done)


def _run(
    output: Output, options: ClusterOptions, faults: Collection[str], store: Path, work: Callable[..., Verdict]
) -> tuple[Verdict, Path]:
    """The verdict of that work on a new cluster, and the folder of the run."""
    from ..harness.campaigns.store import Store
    from ..harness.modules import as_typed, fetch
    from ..harness.servers.cluster import REFUSED
    from ..harness.servers.plans import SYSTEM
    from ..harness.servers.starting import cluster

    ask, definite = fetch(options.client), {name: fetch(name) for name in options.definite or ()}
    for name, kind in definite.items():
        if not (isinstance(kind, type) and issubclass(kind, BaseException)):
            raise UsageError(f"--definite: {name} is no exception; name a class, as in builtins:KeyError")
    ready, leader = (fetch(name) if name else None for name in (options.ready, options.leader))
    folder = _next_folder(store.absolute() / SYSTEM)
    servers = cluster(
        options.start,
        nodes=options.nodes,
        ready=ready,
        leader=leader,
        folder=folder,
        user=options.user or "",
        clocks=any(name.startswith("clock") for name in faults),
        disks="power-loss" in faults,
        startup=options.startup,
        grace=options.grace,
    )
    try:
        with output.progress(f"running the servers of {as_typed(folder)}"), servers as running:
            told = {**asdict(options), "here": os.path.relpath(Path.cwd(), folder.resolve())}
            (folder / LIVE).write_text(json.dumps(told, indent=1) + "\n", encoding="utf-8")
            verdict = work(running, ask=ask, definite=(*REFUSED, *definite.values()))
    except KeyboardInterrupt:
        output.complain(f"interrupted; what was recorded is in {as_typed(folder)}")
        raise
    return verdict, Store(store).write(SYSTEM, folder.name, {})


def _next_folder(parent: Path) -> Path:
    """A new one each time, since no run in real time can be had again."""
    parent.mkdir(parents=True, exist_ok=True)
    folders = (parent / str(number) for number in count(1))
    while True:
        with suppress(FileExistsError):
            (folder := next(folders)).mkdir()
            return folder


def _tell(output: Output, options: ClusterOptions, verdict: Verdict, folder: Path) -> Status:
    from ..checkers.verdict import describe, word
    from ..reports.answers import short_replay

    told, replay = describe(verdict), short_replay(folder)
    output.show(lambda: _drawn(options.nodes, told, replay))
    paths = {"folder": folder, "history": folder / "history.jsonl", "plan": folder / "plan.json"}
    output.emit_json({**told, **paths, "replay": replay})
    return status_of(word(verdict))


def _drawn(nodes: int, verdict: dict[str, Any], replay: str) -> RenderableType:
    from rich.console import Group
    from rich.text import Text

    from ..reports.story import told
    from ..reports.words import counted, to_type

    return Group(
        told(counted(nodes, "server"), verdict),
        Text("the same plan again:"),
        to_type(replay),
        Text("operations and faults, drawn:"),
        to_type(replay.replace("replay", "report", 1)),
    )
