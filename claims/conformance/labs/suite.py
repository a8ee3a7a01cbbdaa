"""Describes a lab solution from its probe runs, and selects the claims that apply to it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Final, TypeAlias

import msgspec

from ....harness.programs.bridge.executable import Executable
from ....harness.programs.bridge.goroutines import INDEPENDENT_SNAPSHOTS
from ....harness.programs.labs.build import has_code
from ....harness.styles.calibration import CODE_MEASUREMENTS, measure_once
from ....harness.system import Budget, System
from ....histories.errors import UsageError
from ....histories.event import TRANSFER
from ....impl.node import MS, Rng
from ..implementation import Implementation
from ..raft import TOLERATED_FAULTS
from ..raft_claims import NEEDED_FEATURES
from ..suite import SuiteClaim, needs_requests
from .layout import Layout, LayoutSearch
from .options import TIMEOUTS, LabOptions, parse_options
from .probes import SNAPSHOT_EVERY, Probe, probe_elections, probe_log
from .timeouts import measure_timeouts

Built: TypeAlias = tuple[System, Sequence[SuiteClaim]]

CRASHES: Final = frozenset({"crash", "crash-loop", "disk-slow"})
OUTSIDE_THE_LAB: Final = frozenset({"membership", TRANSFER, "partial-partitions", "pre-vote"})

NO_LOG: Final = "Start accepts no command yet (part B)"
NO_PERSISTENCE: Final = "the solution saves nothing yet (part C), so no node was restarted"
NO_SNAPSHOTS: Final = "Snapshot has no code yet (part D)"

SEEDS_FROM_CLOCK: Final = "the nodes' wall clocks are an hour apart, because equal ones made them split every vote"

SAVE_CALL: Final = r"\.Save(?:RaftState|StateAndSnapshot)?\("
SNAPSHOT_BODY: Final = r"^func \(.*?\) Snapshot\([^)]+\)\s*\{(?!\s*(?:return\s*)?\})"


@dataclass(frozen=True)
class Measurement:
    """The findings of the probe runs.

    Attributes:
        timeouts: The settings for the solution's timeouts.
        clocks: The settings for its wall clocks, which most solutions do not need.
        missing: The unfinished parts.
        layout, found, problems: The results of a `LayoutSearch`.
    """

    timeouts: dict[str, int]
    clocks: Mapping[str, int]
    missing: Sequence[str]
    layout: Layout
    found: Mapping[str, str]
    problems: Mapping[str, str]


def build_for_lab(build: Callable[[Implementation], Built], core: Implementation, executable: Executable) -> Built:
    """Return the system and the claims for a solution.

    Args:
        build: Builds the suite `raft`.
        core: The solution, with default settings and no features.
        executable: Its build, whose arguments are its options.

    Raises:
        UsageError: An option is invalid, or the solution has no working part.
    """
    assert executable.lab_folder is not None
    folder, words = executable.lab_folder, executable.command[1:]
    options = parse_options(words)
    key = repr((executable.digest, words))
    measured = measure_once(CODE_MEASUREMENTS, key, lambda: _measure(build(core)[0], folder, options))
    timeouts, missing = measured.timeouts, measured.missing
    system, claims = build(
        replace(
            core,
            settings={**timeouts, "lab_fields": msgspec.json.encode(measured.layout).decode()},
            ranges={
                "call_timeout_ns": lambda rng: rng.choice((1, 4)) * timeouts["election_max_ns"],
                "service_delay_ns": lambda rng: rng.choice((0, timeouts["heartbeat_ns"] // 10)),
                # Some bugs need snapshots at different indices, and others at the same index.
                INDEPENDENT_SNAPSHOTS: lambda rng: rng.choice((False, True)),
                # As default settings, these would precede the drawn ones, and change the digest of each plan.
                **{name: partial(_constant, value) for name, value in measured.clocks.items()},
            },
            features=("snapshots",) if _has_snapshots(missing) else (),
            budget=Budget(faults=TOLERATED_FAULTS - CRASHES) if NO_PERSISTENCE in missing else None,
            remarks=(
                *(f"unfinished: {part}" for part in missing),
                _describe_timeouts(timeouts, options),
                *((SEEDS_FROM_CLOCK,) if measured.clocks else ()),
                *_describe_fields(measured),
                *core.remarks,
            ),
        )
    )
    return system, [_adapt(claim, measured) for claim in claims if NEEDED_FEATURES.get(claim.id) not in OUTSIDE_THE_LAB]


def _constant(value: int, _rng: Rng) -> int:
    return value


def _measure(system: System, folder: Path, options: LabOptions) -> Measurement:
    elections, clocks = probe_elections(system)
    if not (elections.run.sends or elections.run.errors):
        raise UsageError(
            "no node of the solution made a call in 15 simulated seconds; implement elections (part A) first"
        )
    timeouts = measure_timeouts(elections, options.timeouts)
    timeout_ns = timeouts["election_max_ns"]
    plain = probe_log(system, timeout_ns, clocks, snapshot_every=0)
    probes, missing = [elections, plain], list(_missing_parts(folder, plain))
    if NO_LOG in missing:
        _require_elections(plain)
    has_snapshots = _has_snapshots(missing)
    if has_snapshots:
        probes.append(probe_log(system, timeout_ns, clocks, snapshot_every=SNAPSHOT_EVERY))
    search = LayoutSearch(probes, options.fields, has_log=NO_LOG not in missing, has_snapshots=has_snapshots)
    return Measurement(timeouts, clocks, missing, search.layout, search.found, search.problems)


def _has_snapshots(missing: Sequence[str]) -> bool:
    return not {NO_LOG, NO_SNAPSHOTS}.intersection(missing)


def _missing_parts(folder: Path, probe: Probe) -> Iterator[str]:
    """Yield the parts that are still as the course hands them out. One that has code is tested, even if it does nothing."""
    has_applied = probe.run.evidence.trace.of_kind("applied")
    if probe.accepted and not has_applied and all(index < 0 for index, _, _ in probe.accepted):
        yield NO_LOG
    if not (probe.has_saved or has_code(folder, SAVE_CALL)):
        yield NO_PERSISTENCE
    if not has_code(folder, SNAPSHOT_BODY):
        yield NO_SNAPSHOTS


def _require_elections(probe: Probe) -> None:
    """Raise `UsageError` unless a leader was replaced. Without a log, no claim about availability would notice."""
    terms = {sample.term for sample in probe.samples if sample.is_leader}
    if len(terms) < 2 and not (probe.run.errors or probe.run.is_cut_off):
        problem = "no new leader after the first was cut off" if terms else "no leader among three connected nodes"
        raise UsageError(f"GetState showed {problem}; finish elections (part A) first")


def _adapt(claim: SuiteClaim, measured: Measurement) -> SuiteClaim:
    missing = measured.missing
    if NO_LOG in missing and needs_requests(claim):
        return replace(claim, not_applicable=NO_LOG)
    if NO_PERSISTENCE in missing and claim.id in {"raft.durable", "raft.remembers_votes", "raft.reelection"}:
        return replace(claim, not_applicable=NO_PERSISTENCE)
    if NO_SNAPSHOTS in missing and claim.id == "raft.snapshots":
        return replace(claim, not_applicable=NO_SNAPSHOTS)
    reason = (
        "it needs a field that is not read"
        if measured.problems
        else "the first runs never reached the state that it checks"
    )
    return replace(claim, describe_missing=lambda _: reason, has_no_requests=NO_LOG in missing)


def _describe_timeouts(timeouts: dict[str, int], options: LabOptions) -> str:
    values = (
        f"{name}={timeouts[setting] / MS:g}ms{' (given)' if setting in options.timeouts else ''}"
        for name, setting in TIMEOUTS.items()
    )
    return f"timeouts measured: {', '.join(values)}"


def _describe_fields(measured: Measurement) -> Iterator[str]:
    if measured.found:
        yield "fields read: " + ", ".join(
            name if name == path else f"{name}={path}" for name, path in measured.found.items()
        )
    else:
        yield "no field is read, so the verdict rests on the black-box tier and on what applyCh delivered"
    for name, problem in measured.problems.items():
        unread = (
            f"{name} is not read, nor therefore the log" if name.startswith("lastIncluded") else f"{name} is not read"
        )
        yield f"{unread}: {problem}; if a field holds it, pass --lab {name}=FIELD"
