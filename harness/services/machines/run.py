"""What the machines of one run share: the plan, the fork server, and what they record together."""

from __future__ import annotations

import sys
from collections.abc import Hashable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Protocol

from ...plan import Plan
from ...simulator.triggers import EARLY
from .. import channel
from ..disks.prepared_folders import PreparedFolders
from ..observed import PrintedLine
from ..processes.handles import ForkServer, MachineProcess
from ..runtime.core.link import Boot
from ..sites import SiteRecorder
from .transport import Owner

SCRIPT_CLIENTS_MAX: Final = 64
"""The clients that have an address in a script. A machine learns them at its start, before the script has used them."""

FINAL_WRITER: Final = SCRIPT_CLIENTS_MAX
"""The number of one more client, which makes the final writes of a script if the service must recover."""


class ProcessOwner(Protocol):
    """What a run needs of a `nodes.ServiceNode`."""

    process: MachineProcess | None

    def end_process(self) -> int: ...

    def abandon_process(self) -> None: ...


@dataclass
class SharedValue:
    """What a service's `shared` makes for one key. `maker` is the client whose attempt is under way."""

    is_made: bool = False
    value: Any = None
    attempts: int = 0
    maker: Owner | None = None
    waiting: list[Owner] = field(default_factory=list)


@dataclass(frozen=True)
class ServiceRun[Node: ProcessOwner]:
    """What the machines of one run share.

    Attributes:
        root: Holds their folders.
        prepared: What the folder of each node starts with, or None unless the cluster was prepared once.
        output: What the nodes have printed, or None unless `always` or `eventually` will read it.
        machines: Their latest incarnations.
        requests: The requests that stand-ins have answered, as the fields of `RecordedRequest.parse`.
        shared_by_key: The work of `shared` for the identity of each key.
        shared_by_call: The value of each call that has got one, by the index of its invocation.
    """

    reference: str
    server: ForkServer
    plan: Plan
    root: Path
    prepared: PreparedFolders | None = None
    output: list[PrintedLine] | None = None
    machines: dict[str, Node] = field(default_factory=dict)
    sites: SiteRecorder = field(default_factory=SiteRecorder)
    requests: list[channel.Entry] = field(default_factory=list)
    shared_by_key: dict[Hashable, SharedValue] = field(default_factory=dict)
    shared_by_call: dict[int, Any] = field(default_factory=dict)

    @property
    def may_lose_power(self) -> bool:
        plan = self.plan
        if plan.script:  # its later faults are unknown
            return True
        return bool(plan.settings.get("power_loss")) or any(fault.cause == "power-loss" for fault in plan.faults)

    @property
    def clients(self) -> tuple[str, ...]:
        numbers = range(FINAL_WRITER + 1) if self.plan.script else {each.client for each in self.plan.operations}
        return tuple(f"c{number}" for number in sorted(numbers))

    def request_import_reports(self, boot: Boot) -> None:
        """Let a machine report which of its imports the fork server can share."""
        boot.reports_imports = True

    def end_processes(self) -> None:
        for machine in self.machines.values():
            machine.end_process()

    def abandon_processes(self) -> None:
        for machine in self.machines.values():
            machine.abandon_process()

    def awaited_counts(self, node: str) -> dict[str, int]:
        """Return for each event the last occurrence at this machine that a fault may wait for."""
        counts: dict[str, int] = {}
        if node in self.plan.node_ids:
            for fault in self.plan.faults:
                if fault.on and fault.on.node in {node, "*"}:
                    event = fault.on.event.removeprefix(EARLY)  # the machine does not know when it is ready
                    last = sys.maxsize if fault.armed_ns else fault.on.k
                    counts[event] = max(last, counts.get(event, 0))
        return counts
