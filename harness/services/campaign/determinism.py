"""The determinism check of a service. Each run has new processes anyway, so two runs are enough."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ....histories.errors import NondeterministicRun
from ...campaigns.determinism import (
    HASH_SEEDS,
    INTERMITTENT,
    PlanWithSystem,
    RunSnapshot,
    compare_digests,
    describe_difference,
    load_system,
    name_subject,
    run_in_fresh_process,
    take_snapshot,
)
from ...campaigns.source import describe_executables, load_user_code
from ...plan import Plan, is_prepared
from ...simulator.run import Run, run_plan

SERVICE_ADVICE: Final = (
    "two runs of one plan differ (check for files outside the machine's folder, environment variables such as HOME, "
    "uses of id(), and C extensions that read a clock or draw random numbers)"
)

EXECUTABLE_ADVICE: Final = (
    "two runs of one plan differ (check whether the server reads files or folders that change during the test, "
    "or takes random numbers from the processor with rdrand, as std::random_device does; "
    "upheld can hide that instruction only on a processor that traps cpuid; "
    "in clients and nodes in Python, also check for environment variables and uses of id())"
)

PREPARATION_ADVICE: Final = (
    "two preparations of the cluster differ, so a failure would not replay (check whether `setup` or the first start "
    "depends on files that change, environment variables or id(); without `prepare_once`, this check shows where)"
)


def check_digests(cases: Sequence[PlanWithSystem], pinned_hash_seed: str | None = None) -> tuple[str, ...]:
    """Run each plan in this process and in a fresh one, and return the digests.

    Raises:
        NondeterministicRun: The runs of a plan differ.
    """
    # An executable can differ in ways that reach no client, and so leave the digest alone.
    if any(describe_executables(reference.rpartition(":")[0]) for _, reference in cases):
        return tuple(_check_alone(plan, reference, pinned_hash_seed) for plan, reference in cases)
    local = [{run_plan(plan, load_system(reference)).digest} for plan, reference in cases]
    return compare_digests(
        cases, local, pinned_hash_seed, lambda plan, reference, _: check_determinism(plan, reference)
    )


def check_determinism(plan: Plan, system_reference: str) -> Run:
    """Run a plan here and in a fresh process, and return the first run, with its full trace.

    Raises:
        NondeterministicRun: The runs differ. The message shows both sides of the first difference.
    """
    run = run_plan(plan, load_system(system_reference), trace="full")
    fresh = run_in_fresh_process(plan, system_reference, HASH_SEEDS[0])  # machines have the hash seed of the plan
    if difference := _describe_service_difference(take_snapshot(run), fresh):
        raise NondeterministicRun(name_subject(plan), difference)
    return run


def _check_alone(plan: Plan, reference: str, pinned_hash_seed: str | None) -> str:
    origin = reference.rpartition(":")[0]
    if not describe_executables(origin):
        return check_digests([(plan, reference)], pinned_hash_seed)[0]
    entries = _list_folders(origin)
    try:
        return check_determinism(plan, reference).digest
    except NondeterministicRun:
        if _list_folders(origin) == entries:
            raise
    # Interpreters list the user's folder, in which the campaign may just have created its store.
    return check_determinism(plan, reference).digest


def _list_folders(origin: str) -> set[Path]:
    return {entry for folder in load_user_code([origin]).folders for entry in Path(folder).iterdir()}


def check_replay(run: Run, origin: str, earlier_digest: str) -> None:
    """Repeat the run of a service in a fresh process, and make the full check if anything differs.

    Like a replay, that process prepares the cluster again if the service has `prepare_once`.

    Args:
        run: A run with a full trace.
        origin: The module that defines the service.
        earlier_digest: The digest of an earlier run of its plan.

    Raises:
        NondeterministicRun: The service is not deterministic.
    """
    reference = f"{origin}:SYSTEM"
    first = take_snapshot(run)
    fresh = run_in_fresh_process(run.plan, reference, HASH_SEEDS[0], "replay")
    has_same_digest = first.digest == fresh.digest == earlier_digest
    if has_same_digest and not _describe_service_difference(first, fresh):
        return
    _check_alone(run.plan, reference, None)
    if first.digest == earlier_digest != fresh.digest and is_prepared(run.plan):  # it repeats from the same folders
        raise NondeterministicRun(name_subject(run.plan), f"{PREPARATION_ADVICE}. {describe_difference(first, fresh)}")
    # Otherwise only system calls have differed, as they do if a file is created in a folder that the server lists.
    if not has_same_digest:
        raise NondeterministicRun(name_subject(run.plan), _describe_service_difference(first, fresh) or INTERMITTENT)


def _describe_service_difference(first: RunSnapshot, second: RunSnapshot) -> str:
    """Describe how two runs of a service differ, or return "". Python code may print an address, which is harmless."""
    if first.digest == second.digest and (not first.calls or first == second):
        return ""
    return f"{EXECUTABLE_ADVICE if first.calls else SERVICE_ADVICE}. {describe_difference(first, second)}"
