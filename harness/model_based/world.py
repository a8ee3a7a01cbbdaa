"""Saves the counterexample of a model-based test in the store, and replays it.

The plan, `behavior.json`, has the steps and the expected states, so a replay does not consult the specification.
`history.jsonl` and `verdicts.json` are there for `upheld show` and `upheld report`.
"""

from __future__ import annotations

import json
import re
import sys
from contextlib import redirect_stdout
from dataclasses import dataclass
from functools import cache, partial
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final, Literal

import msgspec

from ...checkers.verdict import Refuted, Verdict, describe
from ...histories.columnar.matching import READS
from ...histories.errors import UsageError
from ...histories.event import MISSING, Kind
from ...histories.history import HistoryBuilder
from ...histories.masking import require_secrets, restore
from ...histories.secret_values import note_command
from ...histories.values import freeze
from ...platforms import shell
from ...platforms.paths import relative_path
from ...usercode.loading import load_object
from ...usercode.locations import absolute_source, locate_module, locate_source, relative_source, relative_word
from ...usercode.naming import source_of
from ..campaigns.store import Store
from ..world import ReplayOptions, SavedRun, StoredRun, World
from .drivers.driver import STEP_TIMEOUT_S, Driver
from .drivers.implementation import Interface
from .drivers.loading import load_driver
from .engine.run import Counterexample, ExpectedStep, replay
from .values.saved_values import decode_value, encode_value
from .values.value_forms import to_json

__all__ = ["ModelBasedWorld", "SpecTestResult"]

SYSTEM: Final = "spec-test"
"""The folder of the store that holds these runs."""

PLAN_FILE: Final = "behavior.json"


@dataclass(frozen=True, kw_only=True)
class SpecTestResult:
    """The result of a model-based test, or of a replay.

    Attributes:
        specification: The name of the specification with its bounds, or its files.
        driver: The driver. `str` gives its name or its command.
        verdict: The verdict, with its coverage.
        counterexample: The shrunk failing behavior, or None unless the verdict is refuted.
        folder: The folder of the saved run, or None if nothing was saved.
    """

    specification: str
    driver: Driver
    verdict: Verdict
    counterexample: Counterexample | None = None
    folder: Path | None = None

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)

    def to_json(self) -> dict[str, Any]:
        """Return the result as `upheld spec test --json` prints it."""
        steps = self.counterexample and [
            {"action": step.action, "arguments": _plain(step.arguments), "expected": _plain(step.expected)}
            for step in self.counterexample.steps
        ]
        plan = self.folder and str(self.folder / PLAN_FILE)
        return {
            "specification": self.specification,
            "driver": str(self.driver),
            **describe(self.verdict),
            "counterexample": steps,
            "plan": plan,
            "replay": shell.join(["upheld", "replay", plan]) if plan else "",
        }


def _plain(value: Any) -> Any:
    return to_json(value, other=repr)


class _Step(msgspec.Struct, frozen=True, omit_defaults=True):
    action: str
    arguments: dict[str, Any]
    expected: list[dict[str, Any]]
    branches: tuple[int, ...] = ()


class _Plan(msgspec.Struct, frozen=True, kw_only=True):
    """The contents of `behavior.json`. Paths are relative to its folder."""

    format: Literal[1] = 1
    specification: str
    anomaly: str = ""
    driver: str = ""
    command: tuple[str, ...] = ()
    home: str = "."
    step_timeout_s: float = STEP_TIMEOUT_S
    interface: Interface
    ignore: tuple[str, ...] = ()
    accept: tuple[str, ...] = ()
    steps: list[_Step]


@dataclass(frozen=True)
class ModelBasedWorld(World[Counterexample, Verdict, SpecTestResult]):
    """Plays the steps of a counterexample against a driver. It injects no faults."""

    name = "model-based"

    driver: Driver

    def run(self, plan: Counterexample, /) -> Verdict:
        return self.driver.run(partial(replay, plan), is_replay=True)

    @classmethod
    def save(cls, checked: SpecTestResult, store: Path, name: str, /) -> Path:
        """Save a refuted result. A digest of the plan is appended to `name`, so that other failures are kept."""
        name = re.sub(r"[^\w+-]+", "-", name).strip("-")[:60]
        plan = _encode_plan(checked, store / SYSTEM / name)
        verdict: dict[str, Any] = {"claim": checked.specification, **describe(checked.verdict)}
        assert checked.counterexample is not None, "only failures are saved"
        history = HistoryBuilder()
        for step in checked.counterexample.steps:
            value = json.loads(json.dumps(_plain(step.arguments)), parse_constant=str) or None
            verdict["anomaly"]["operations"] = [history.add(0, Kind.INVOKE, step.action, value=freeze(value))]
            has_failed = step is checked.counterexample.steps[-1] and verdict["anomaly"]["kind"] != "mismatch"
            result = None if step.action in READS and not has_failed else MISSING  # a history needs a value there
            history.add(0, Kind.FAIL if has_failed else Kind.OK, step.action, value=result)
        name += f"-{blake2b(plan, digest_size=4).hexdigest()}"
        return Store(store).write(
            SYSTEM,
            name,
            {PLAN_FILE: plan},
            world=cls.name,
            plan_file=PLAN_FILE,
            history=history.build(),
            verdicts=[verdict],
        )

    @classmethod
    def replay(cls, path: Path, options: ReplayOptions, /) -> SpecTestResult:
        """Play the saved steps against the current code. A module in `options` replaces the saved driver."""
        plan, folder = _read_plan(path), path.absolute().parent
        require_secrets(path)
        if len(options.modules) > 1:
            raise UsageError(f"{path}: pass one driver to replace the saved one, got {', '.join(options.modules)}")
        source = options.modules[0] if options.modules else plan.driver and absolute_source(plan.driver, folder)
        if not source and not plan.command:
            raise UsageError(f"{path} names no driver; pass one, as in `upheld replay RUN driver.py:Driver`")
        command = () if source else plan.command
        origin = source.rpartition(":")[0]
        options.announce(imports=[locate_source(source, folder)], command=shell.join(command), origins=[origin])
        with redirect_stdout(sys.stderr):  # the user's code may print
            counterexample = _decode_steps(plan, path, options)
            factory, source = load_driver(source, Path()) if source else (None, "")
        driver = Driver(
            factory=factory,
            source=source,
            command=command,
            folder=(folder / plan.home).resolve(),
            interface=plan.interface,
            step_timeout_s=plan.step_timeout_s,
            accept=plan.accept,
        )
        with redirect_stdout(sys.stderr):
            verdict = cls(driver).run(counterexample)
        return SpecTestResult(
            specification=plan.specification,
            driver=driver,
            verdict=verdict,
            counterexample=counterexample if isinstance(verdict, Refuted) else None,
            folder=folder,
        )

    @classmethod
    def summarize(cls, run: SavedRun, /) -> StoredRun:
        plan = _read_plan(run.plan_file)
        driver = shell.join(plan.command) or absolute_source(plan.driver, run.folder)
        return msgspec.structs.replace(super().summarize(run), variant=driver, operations=len(plan.steps) - 1)


def _encode_plan(result: SpecTestResult, folder: Path) -> bytes:
    assert result.counterexample is not None
    assert isinstance(result.verdict, Refuted)

    def encode(values: Any) -> dict[str, Any]:
        return {name: encode_value(value, name_class) for name, value in values.items()}

    @cache
    def name_class(kind: type) -> str:
        return relative_source(source_of(kind), folder) or kind.__name__

    driver, home = result.driver, result.driver.folder.resolve()
    note_command(driver.command)
    plan = _Plan(
        specification=result.specification,
        anomaly=result.verdict.anomaly.kind,
        driver=relative_source(driver.source, folder),
        command=tuple(relative_word(word, home) for word in driver.command),
        home=relative_path(home, folder),
        step_timeout_s=driver.step_timeout_s,
        interface=driver.interface,
        ignore=result.counterexample.ignore,
        accept=driver.accept,
        steps=[
            _Step(step.action, encode(step.arguments), list(map(encode, step.expected)), step.branches)
            for step in result.counterexample.steps
        ],
    )
    return json.dumps(msgspec.to_builtins(plan), indent=1).encode() + b"\n"  # unlike msgspec, it writes any integer


def _read_plan(path: Path) -> _Plan:
    try:
        plan = msgspec.convert(json.loads(restore(path.read_bytes())), _Plan)
    except (OSError, ValueError, RecursionError, msgspec.ValidationError) as error:
        raise _invalid(path, error) from error
    if not plan.steps or not all(step.expected for step in plan.steps):
        raise _invalid(path, "it needs steps, and each step an expected state")
    if unknown := [step.action for step in plan.steps[1:] if step.action not in plan.interface.arguments]:
        raise _invalid(path, f"the action {unknown[0]!r} is not in its interface")
    return plan


def _invalid(path: Path, problem: object) -> UsageError:
    return UsageError(f"{path}: cannot read the saved behavior: {problem}; run `upheld spec test` again to save it")


def _decode_steps(plan: _Plan, path: Path, options: ReplayOptions) -> Counterexample:
    @cache
    def announce(origin: str) -> None:
        if not origin.startswith(f"{__name__.partition('.')[0]}."):
            options.announce(imports=[locate_module(origin, path.parent)], origins=[origin])

    @cache
    def find_class(reference: str) -> Any:
        if ":" not in reference:
            return None
        source = absolute_source(reference, path.parent)
        announce(source.rpartition(":")[0])
        try:
            return load_object(source)
        except UsageError:
            return None

    def decode(values: dict[str, Any]) -> dict[str, Any]:
        return {name: decode_value(value, find_class) for name, value in values.items()}

    try:
        steps = [
            ExpectedStep(step.action, decode(step.arguments), tuple(map(decode, step.expected)), step.branches)
            for step in plan.steps
        ]
    except (ValueError, TypeError, RecursionError) as error:
        raise _invalid(path, error) from error
    return Counterexample(tuple(steps), plan.ignore)
