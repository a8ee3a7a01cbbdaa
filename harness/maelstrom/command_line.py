"""Writes the `upheld maelstrom` command that searches for a saved failure again."""

from __future__ import annotations

from pathlib import Path

from ...impl.node import MS, SECOND
from ...platforms import shell
from ...usercode.ownership import display_path
from ..plan import Plan, Program
from .plans import Setup, read_settings, read_setup


def search_command(plan: Plan, program: Program) -> str:
    """Return the command for a plan and its program, which has an absolute `home`."""
    settings = read_settings(plan)
    default = Setup(workload=plan.workload, program=Program(program.command, program.time))
    setup = read_setup(plan) or Setup(workload=plan.workload, program=program, nodes=plan.nodes, settings=settings)
    options = _list_options(setup).items() - _list_options(default).items()
    words = ["upheld", "maelstrom", "-w", plan.workload, "--bin", shell.join(program.command)]
    words += [word for option in sorted(options) for word in option]
    if settings.is_search:
        words += ["--faults", plan.profile or "calm"]
    elif setup.nemeses:
        words += ["--nemesis", ",".join(setup.nemeses)]
    if plan.original_seed:
        words += ["--seed", str(plan.original_seed)]
    if Path(program.home) == Path.cwd().resolve():
        return shell.join(words)
    return f"{shell.join(['cd', display_path(program.home)])} && {shell.join(words)}"


def _list_options(setup: Setup) -> dict[str, str]:
    settings = setup.settings
    return {
        "--nodes": ",".join(setup.program.names) or str(setup.nodes),
        "--concurrency": "1n" if setup.clients in {0, setup.nodes} else str(setup.clients),
        "--time-limit": f"{setup.limit_ns / SECOND:g}",
        "--rate": f"{setup.rate:g}",
        "--nemesis-interval": f"{setup.interval_ns / SECOND:g}",
        "--latency": f"{setup.latency_ns / MS:g}",
        "--latency-dist": setup.latency_shape,
        "--recovery": f"{setup.recovery_ns / SECOND:g}",
        "--client-timeout": f"{setup.timeout_ns / SECOND:g}",
        "--key-count": str(setup.keys.count),
        "--max-writes-per-key": str(setup.keys.writes_max),
        "--max-txn-length": str(setup.keys.steps_max),
        "--topology": settings.topology,
        "--availability": "majority" if settings.needs_majority else f"{settings.availability:g}",
        "--consistency-models": settings.consistency or "",
        "--accept": ",".join(settings.accept),
        "--step-timeout": f"{setup.program.patience_s:g}",
        "--events-max": str(setup.program.events_max),
    }
