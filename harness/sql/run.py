"""Runs the transaction workload on a database, and records the history."""

from __future__ import annotations

import time
from math import ceil
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from ...checkers.isolation.durability import FINAL_SESSION
from ...histories.coverage import CoverageEntry
from ...histories.history import Header
from ...histories.recorder import record
from ...histories.values import Map, Value
from ...specs.model import Call
from ...specs.objects import model_named
from ...specs.workloads import Workload, workload_for
from ..clients.client_run import ClientRun, ThreadClient
from ..clients.client_verdicts import assertion_entries, final_reads_entry
from .client import Aborted, SqlClient, Unreachable
from .mixed_client import MixedClient
from .plan import SqlPlan
from .session import DatabaseInfo

RECONNECT_DELAY_S: Final = 0.1


def record_run(client: SqlClient, plan: SqlPlan, database: DatabaseInfo, path: Path) -> list[CoverageEntry]:
    """Record a run in `path`, and return the coverage entries for its final reads, assertions and timeouts."""
    connection_error, final_session = "", plan.clients  # one more client makes the final reads, on a new connection

    def perform(call: Call) -> Value:
        """Wait for a connection, so that a short outage does not use up the workload. `client.close` ends the wait."""
        nonlocal connection_error
        if call.process == final_session and database.isolation == "read-uncommitted":
            client.avoid_dirty_reads()  # the server may not yet have rolled back for a connection that was lost
        while True:
            try:
                return client(call)
            except Unreachable as error:
                connection_error = f" ({error})"
                time.sleep(RECONNECT_DELAY_S)

    note = f"{database.vendor} {database.version} at {database.isolation}"
    header = Header(seed=plan.seed, note=note, extra=Map({FINAL_SESSION: final_session}))
    if isinstance(client, MixedClient):
        workload: Workload = client.workload
        header = replace(header, initial_by_key=client.workload.initial_values())
    else:
        workload, header = workload_for(model_named(plan.workload), None), replace(header, model=plan.workload)
    with record(path, header=header, definite=(Aborted,)) as recorder:
        pool = [ThreadClient(perform, workload, recorder, n, plan.clients, plan.seed) for n in range(plan.clients + 1)]
        run = ClientRun(workload, pool[:final_session], plan.timeout_s, reader=pool[final_session])
        run.perform(ceil(plan.transactions / plan.clients))
    entries = [final_reads_entry(run.uncovered, have_failed=run.have_reads_failed, remedy="keep the database running")]
    entries += assertion_entries([text for each in pool for text in each.failed_assertions])
    if run.stuck:
        entries.append(
            CoverageEntry(
                kind="run",
                name="timeouts",
                treatment="unchecked",
                reason=f"a transaction did not end within {plan.timeout_s:g} s, so its client stopped{connection_error}",
                count=len(run.stuck),
                remedy="raise --timeout, or lower --clients",
            )
        )
    return entries
