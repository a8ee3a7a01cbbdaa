"""The files of a saved failure. Reading them imports none of the user's code.

Runs of earlier releases have only the plan and the history.
"""

from __future__ import annotations

import os
import re
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final

import msgspec

from ....histories.errors import UsageError
from ....platforms.paths import relative_path
from ....usercode.locations import absolute_source, relative_source
from ...campaigns.store import encode_json
from ...world import VERDICTS_FILE
from ..plan import StressPlan, read_stress_plan, write_stress_plan
from .interleaving import describe_switches
from .rows import Row
from .sources import factory_name, sources_of, with_sources
from .stress_result import StressResult

SYSTEM: Final = "stress"
PLAN_FILE: Final = "stress.json"
"""The plan file. It is not called plan.json, because it does not hold a `Plan`."""

INTERLEAVING_FILE: Final = "interleaving.json"
PATHS_FILE: Final = "paths.json"
NAME_MAX: Final = 60


class _Anomaly(msgspec.Struct):
    kind: str
    story: list[str]
    operations: list[int]


class _Verdict(msgspec.Struct):
    """The fields of a saved verdict that reports need."""

    verdict: str
    checker: str
    method: str
    operations: int
    reason: str
    notes: list[str]
    anomaly: _Anomaly | None


def name_run(plan: StressPlan) -> str:
    """Return a folder name that does not depend on the location of the project."""
    portable = with_sources(plan, lambda source, _: Path(source).name, Path())
    name = re.sub(r"[^\w.]+", "_", factory_name(plan), flags=re.ASCII).strip("._")[:NAME_MAX]
    return f"{name or 'object'}-{blake2b(write_stress_plan(portable), digest_size=4).hexdigest()}"


def encode_files(result: StressResult, folder: Path) -> dict[str, bytes]:
    """Return the files of a failure that is saved in `folder`, except its history and verdict."""
    assert result.plan is not None, "only failures are saved"
    paths = [relative_path(path, folder) for path in result.import_paths]
    return {
        PLAN_FILE: write_stress_plan(with_sources(result.plan, relative_source, folder)),
        INTERLEAVING_FILE: encode_json(msgspec.to_builtins(result.interleaving)),
        PATHS_FILE: encode_json(paths),
    }


def read_plan(path: Path) -> StressPlan:
    """Read a plan, and make its locations absolute."""
    plan = read_stress_plan(path)
    try:
        return with_sources(plan, absolute_source, path.parent)
    except (OSError, ValueError) as error:
        raise UsageError(f"{path}: invalid location in {sources_of(plan)}; use file.py:Name or module:Name") from error


def read_import_paths(folder: Path) -> tuple[Path, ...]:
    paths = (folder / each for each in _read(folder / PATHS_FILE, list[str]))
    return tuple(path.resolve() for path in paths if os.path.isdir(path))  # noqa: PTH112  # accepts any name


def read_interleaving(folder: Path) -> list[Row]:
    return _read(folder / INTERLEAVING_FILE, list[Row])


def read_explanation(folder: Path, plan: StressPlan) -> list[str]:
    """Return the saved explanation, or else what the plan says about the failure."""
    if verdicts := _read(folder / VERDICTS_FILE, tuple[_Verdict]):
        verdict: _Verdict = verdicts[0]
        return verdict.anomaly.story if verdict.anomaly else verdict.reason.splitlines()
    return [f"The run failed: {plan.anomaly or 'unknown anomaly'}.", *describe_switches(plan.switches)]


def _read(path: Path, kind: Any) -> list[Any]:
    try:
        return list(msgspec.json.decode(path.read_bytes(), type=kind)) if path.exists() else []
    except (OSError, ValueError, msgspec.DecodeError, RecursionError) as error:
        raise UsageError(f"{path}: cannot be read: {error}; delete it, or run `upheld stress` again") from error
