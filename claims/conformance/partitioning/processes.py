"""The two child processes, with different hash seeds, in which a partitioning function runs."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from ....harness.modules import ProgramOrigin
from ....harness.plan import Plan
from ....harness.programs.bridge.connection import Environment
from ....harness.programs.bridge.pool import connect
from ....harness.simulator.program_nodes import ProgramNodes
from ....impl.conformance.store import Result
from ....impl.node import Context, Error, Node

ENVIRONMENTS: Final[tuple[Environment, ...]] = ((), (("PYTHONHASHSEED", "1"),))
"""The first process has the hash seed 0, like any program."""


class Processes:
    """The `Host` of the nodes. The first node is in one process of a program, and the others are in a second one."""

    def __init__(
        self, program: Callable[[Plan], ProgramOrigin], environment: Environment = (), *, is_python: bool = False
    ) -> None:
        self._program, self._environment = program, environment
        self._is_python = is_python
        self._processes: list[ProgramNodes] = []

    def create_node(self, context: Context) -> Node:
        """Create a node in its process."""
        return self._processes[context.id != context.peers[0]](context)

    @contextmanager
    def running(self, plan: Plan, now: Callable[[], int]) -> Iterator[None]:
        """Span one run. The processes start with the first run, and serve all later ones."""
        connections = [connect(self._program(plan), (*self._environment, *each)) for each in ENVIRONMENTS]
        self._processes = [ProgramNodes(each, (Result, Error), None, is_python=self._is_python) for each in connections]
        with ExitStack() as stack:
            for each in self._processes:
                stack.enter_context(each.running(plan, now))
            yield

    def crash(self, node: str) -> None:
        """Let the program forget the node."""
        for each in self._processes:
            each.crash(node)

    def pause(self, node: str, *, is_paused: bool) -> None:
        """Do nothing, because a node runs only during an event."""

    def wipe(self, node: str) -> None:
        """Do nothing, because a node has no disk."""


def python_processes(source: str, mutants: Mapping[str, str]) -> Processes:
    """Return the processes for the function or adapter with this source. `mutants` has the source of each mutant."""

    def program(plan: Plan) -> ProgramOrigin:
        sources = [mutants[name] for name in plan.mutants] or [source]
        return ProgramOrigin(str(Path.cwd()), (sys.executable, "-m", f"{__package__}.host", *sources), "partitioning")

    return Processes(program, (("PYTHONPATH", os.pathsep.join(filter(None, sys.path))),), is_python=True)
