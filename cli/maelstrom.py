"""`upheld maelstrom`: tests a program that speaks Maelstrom's protocol, with Maelstrom's options."""

from __future__ import annotations

import math
import os
import re
import shlex
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, cast, get_args

from ..histories.errors import UsageError
from .options import STORE, StoreOption
from .output import Output, one_of
from .parameters import Argument, Option
from .status import Status, status_of

if TYPE_CHECKING:
    from ..harness.maelstrom.plans import Setup
    from ..harness.maelstrom.trial import Trial


@dataclass(frozen=True, kw_only=True)
class MaelstromOptions:
    """What is run."""

    bin: Annotated[str, Option("--bin", metavar="COMMAND", help="The node: a file, or a command in quotes.")]
    workload: Annotated[
        str,
        Option(
            "--workload",
            "-w",
            metavar="W",
            help="echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, txn-list-append, txn-rw-register or kafka.",
        ),
    ] = "lin-kv"
    node_count: Annotated[int, Option(min=1, metavar="N", help="How many nodes: n0, n1, ...")] = 5
    time_limit: Annotated[float, Option(min=0.001, metavar="S", help="For how long clients ask.")] = 60
    rate: Annotated[float, Option(min=0, metavar="R", help="Requests a second, of all clients together.")] = 5
    concurrency: Annotated[str, Option(metavar="N", help="How many clients; 2n is two for each node.")] = "1n"
    nemesis: Annotated[str, Option(metavar="FAULTS", help="partition, kill, pause, wipe; joined by commas.")] = ""
    nemesis_interval: Annotated[float, Option(min=0.001, metavar="S", help="How long a fault lasts, about.")] = 10
    latency: Annotated[float, Option(min=0, metavar="MS", help="Mean delay between nodes.")] = 0
    latency_dist: Annotated[str, Option(metavar="D", help="constant, uniform or exponential.")] = "constant"
    topology: Annotated[str, Option(metavar="T", help="grid, line, total, tree2, tree3 or tree4.")] = "grid"
    availability: Annotated[str, Option(metavar="A", help="The share that has to end ok, or total.")] = "0"
    consistency_models: Annotated[str, Option(metavar="M", help="By Elle's names or ours; joined by commas.")] = ""
    key_count: Annotated[int, Option(min=1, metavar="N", help="Keys in use at a time.")] = 3
    max_txn_length: Annotated[int, Option(min=1, metavar="N", help="Steps of a transaction.")] = 4
    max_writes_per_key: Annotated[int, Option(min=1, metavar="N", help="Then another key is used.")] = 16
    recovery: Annotated[float, Option(min=0, metavar="S", help="The rest before final reads.")] = 10
    client_timeout: Annotated[
        float | None,
        Option(min=0.001, metavar="S", help="By default 5; less for lin-kv, and between quick kills."),
    ] = None
    patience: Annotated[float, Option(min=0.001, metavar="S", help="Real time for a start, or one input.")] = 30
    events_max: Annotated[int, Option(min=1, metavar="N", help="Then a run is cut off.")] = 5_000_000

    def setup(self, arguments: list[str]) -> Setup:
        """What they say.

        Raises:
            UsageError: one of them makes no sense.
        """
        from ..checkers.maelstrom import consistency_ids
        from ..harness.maelstrom.operations import KeyLimits
        from ..harness.maelstrom.plans import Setup, Terms
        from ..harness.plan import Program

        consistency = consistency_ids(self.consistency_models) if self.consistency_models else None
        return Setup(
            workload=self.workload,
            program=Program(
                (*self._command(), *arguments),
                "real",
                str(Path.cwd()),
                _finite("--patience", self.patience),
                self.events_max,
            ),
            nodes=self.node_count,
            clients=self._clients(),
            limit_ns=nanoseconds("--time-limit", self.time_limit),
            rate=_finite("--rate", self.rate),
            nemeses=tuple(dict.fromkeys(self.nemesis.replace(",", " ").split())),
            interval_ns=nanoseconds("--nemesis-interval", self.nemesis_interval),
            latency_ns=nanoseconds("--latency", self.latency) // 1000,
            latency_shape=self.latency_dist,
            recovery_ns=nanoseconds("--recovery", self.recovery),
            timeout_ns=nanoseconds("--client-timeout", self.client_timeout or 0),
            keys=KeyLimits(count=self.key_count, writes_max=self.max_writes_per_key, steps_max=self.max_txn_length),
            terms=Terms(self.topology, self._share(), consistency),
        )

    def _command(self) -> list[str]:
        try:
            return [self.bin] if os.path.isfile(self.bin) else shlex.split(self.bin)  # noqa: PTH113  # however long it is
        except ValueError as error:
            raise UsageError(f"--bin {self.bin}: {error}; write it as for a shell") from error

    def _clients(self) -> int:
        found = re.fullmatch(r"([1-9]\d{0,8})(n?)", self.concurrency)
        if found is None:
            raise UsageError(f"--concurrency {self.concurrency}: give a number such as 10, or 2n for two at each node")
        return int(found[1]) * (self.node_count if found[2] else 1)

    def _share(self) -> float:
        if not re.fullmatch(r"total|0|0?\.\d+|1(\.0*)?", self.availability):
            raise UsageError(f"--availability {self.availability}: give a share from 0 to 1, or total")
        return 1.0 if self.availability == "total" else float(self.availability)


def _finite(option: str, number: float) -> float:
    if math.isnan(number) or number > 1e9:
        raise UsageError(f"{option} {number:g}: give a number of at most 1e9")
    return number


def nanoseconds(option: str, seconds: float) -> int:
    """The duration that an option gives.

    Raises:
        UsageError: it is none.
    """
    return round(_finite(option, seconds) * 1e9)


def maelstrom(
    output: Output,
    arguments: Annotated[list[str] | None, Argument(metavar="[test] [-- ARGUMENT...]", help="For the node.")] = None,
    *,
    options: MaelstromOptions,
    test_count: Annotated[int, Option(min=1, metavar="N", help="Seeds to try, until one fails.")] = 1,
    time: Annotated[str, Option(metavar="WAY", help="How it passes: says, preload, kernel or real.")] = "auto",
    shrink_starts: Annotated[int, Option(min=0, metavar="N", help="Processes that shrinking may start.")] = 300,
    store: StoreOption = STORE,
) -> Status:
    """Test a program that speaks Maelstrom's protocol.

    It runs in virtual time where that can be had; then a failure is made small, and replayed by the line below it.
    """
    if os.name != "posix":
        raise UsageError("programs are run on Linux and other POSIX systems only; on Windows use WSL")
    from ..harness.campaigns.store import Store
    from ..harness.maelstrom.trial import try_program
    from ..harness.plan import Timing
    from ..harness.programs.command import ways

    words, seed = arguments or [], output.seed or 0
    setup = options.setup(words[1:] if words[:1] == ["test"] else words)
    is_forced = one_of("--time", time, ("auto", *get_args(Timing))) != "auto"
    with output.progress(f"running {options.bin}") as line:
        trial = try_program(
            setup,
            [cast("Timing", time)] if is_forced else ways(setup.program),
            Store(store),
            is_forced=is_forced,
            seeds=range(seed, seed + test_count),
            starts_max=shrink_starts,
            progress=lambda told: setattr(line, "told", told),
        )
    return _tell(output, trial)


def replay_program(output: Output, plan: Path, store: Path) -> Status:
    """`upheld replay` of a plan that names a program."""
    from ..harness.campaigns.store import Store
    from ..harness.maelstrom.trial import replay_plan

    with output.progress(f"replaying {plan}"):
        trial = replay_plan(plan, Store(store))
    return _tell(output, trial)


def _tell(output: Output, trial: Trial) -> Status:
    from ..reports.programs import described, trial_answer

    told = described(trial)
    output.show(lambda: trial_answer(trial, told))
    output.emit_json(told)
    return status_of(told["verdict"])
