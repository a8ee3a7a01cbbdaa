"""`upheld node`: runs a Python node as a process that speaks Maelstrom's protocol."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any

from ..histories.errors import UsageError, no_such
from .listing import registry_of
from .maelstrom import nanoseconds
from .output import Output, write
from .parameters import Argument, Option
from .status import Status
lazy from ..harness.maelstrom.serving import NodeProcess


def node(
    output: Output,
    system: Annotated[str, Argument(metavar="SYSTEM", help="System name or file.")],
    *,
    variant: Annotated[str, Option(metavar="V", help="Implementation to run.")] = "reference",
    mutant: Annotated[str, Option(metavar="A+B", help="Mutants (planted bugs) to apply.")] = "",
    setting: Annotated[
        list[str] | None,
        Option(metavar="NAME=VALUE", help="Set a system parameter, such as election_max_ns. Repeatable."),
    ] = None,
    disk: Annotated[
        Path | None,
        Option(metavar="DIR", envvar="UPHELD_DISK", help="Directory for synced writes. Default: not persisted."),
    ] = None,
    timeout: Annotated[float, Option(min=0.001, unit="s", help="Time until a request fails with error 0.")] = 5,
) -> Status:
    """Run a Maelstrom node on standard input and output.

    A client of the system performs read, write and cas requests as get, put and cas. Any other request type is used
    as the action, with `key` and `value`.
    """
    implementation = registry_of([system]).system(system).variant(variant, mutant.split("+") if mutant else [])
    seed_text = os.environ.get("UPHELD_SEED", "")
    NodeProcess(
        variant=replace(
            implementation,
            settings={
                **implementation.settings,
                **dict(_setting(each, implementation.settings) for each in setting or []),
            },
        ),
        seed=(output.seed or 0) + (int(seed_text) if seed_text.isdecimal() else int.from_bytes(os.urandom(8))),
        folder=disk,
        timeout_ns=nanoseconds("--timeout", timeout),
        is_cooperative=bool(seed_text),
        write=write,
    ).serve(_lines())
    return Status.UPHELD


def _lines() -> Iterator[bytes]:
    """Yield input lines, bypassing the stdin buffer: a thread blocked in it would prevent Python from exiting."""
    source, rest = getattr(sys.stdin.buffer, "raw", sys.stdin.buffer), b""
    while chunk := source.read(1 << 16):
        *lines, rest = (rest + chunk).split(b"\n")
        yield from lines
    yield rest


def _setting(assignment: str, defaults: Mapping[str, Any]) -> tuple[str, Any]:
    name, _, text = assignment.partition("=")
    if name not in defaults:
        raise no_such("setting", name, defaults)
    try:
        value = json.loads(text)
    except ValueError:
        value = text
    if type(value) is not type(defaults[name]):
        raise UsageError(f"--setting {assignment}: give a value such as {json.dumps(defaults[name], default=str)}")
    return name, value
