"""The interface of a world, the registry of worlds, and `SavedRun`, which reads the saved run of any world.

A world is an environment that runs plans: the simulator, bounded model checking, Maelstrom programs, threads, real
servers, a SQL database or the driver of a model-based test. Each saved run has a `world.json` that names its world, so `upheld replay`
needs no knowledge of any of them.

To add a world, subclass `World` and register it with `register_world` or an entry point in the group `upheld.worlds`.
"""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from functools import cached_property
from importlib import import_module
from pathlib import Path
from typing import Any, ClassVar, Final, Generic, Literal, TypeAlias, TypeVar
lazy from importlib.metadata import entry_points

import msgspec

from ..checkers.verdict import Verdict
from ..histories.errors import UsageError
from ..histories.history import History
from ..histories.kept import KeptEvidence, RecordedVerdict, RunRecord
from ..histories.text import escape
from ..histories.trace import Trace
from ..usercode.loading import load_object
from ..usercode.stopping import RunControl
from .consent import CLUSTER_FILE, require_own_code
from .modules import import_plugin, names_service, origin_of_file
from .old_verdicts import infer_sometimes
from .plan import Plan, read_plan
from .witnesses import claim_verdict
lazy from ..histories.files import read_trace
lazy from ..histories.steps import StepRecord, read_steps

__all__ = ["PlanRunner", "ReplayOptions", "SavedPlan", "SavedRun", "World", "find_plan", "load_world", "register_world"]

PlanT = TypeVar("PlanT")
RunT = TypeVar("RunT")
CheckedT = TypeVar("CheckedT")

MANIFEST_FILE: Final = "world.json"
SERVICES_WORLD: Final = "services"

PLAN_FILE: Final = "plan.json"
HISTORY_FILE: Final = "history.jsonl"
TRACE_FILE: Final = "trace.jsonl"
STEPS_FILE: Final = "steps.json"
VERDICTS_FILE: Final = "verdicts.json"
RECORD_FILE: Final = "record.json"
LIMITS_FILE: Final = "limits.json"
ENTRY_POINT_GROUP: Final = "upheld.worlds"


@dataclass(frozen=True, kw_only=True)
class ReplayOptions:
    """The options of a replay.

    Attributes:
        store: The root folder of the store, for worlds that save the new run.
        modules: The modules or files that define the system under test. If empty, the saved run names them.
        warn: Called with each message for the user that is not part of the result.
        control: If given, it records a failure to save the new run, which then does not end the replay.
        exact: Whether to make only the saved run. Otherwise a saved failure that now passes is followed by a search of
            nearby plans, in the worlds that have one.
        saves_copy: Whether to save the run of the saved plan again. A nearby failure is always saved.
        accept: The names of `--accept`. With `outdated`, a replay may pass even if upheld has changed it.
        untrusted: The absolute path of the plan, if code that came with it must not run. See `harness.consent`.
    """

    store: Path
    modules: Sequence[str] = ()
    warn: Callable[[str], None] = lambda _: None
    control: RunControl | None = None
    exact: bool = False
    saves_copy: bool = True
    accept: Collection[str] = ()
    untrusted: Path | None = None

    def saving(self) -> AbstractContextManager[None]:
        """Return the context in which a world saves the new run."""
        return nullcontext() if self.control is None else self.control.saving(self.store)

    def announce(self, *, imports: Iterable[str] = (), command: str = "", origins: Iterable[str] = ()) -> None:
        """Tell the user which code the plan is about to import or run. A world calls this before it does either.

        Args:
            imports: A description of each import.
            command: A description of the command.
            origins: The files, modules and folders of the imports.

        Raises:
            UsageError: The code needs the user's consent.
        """
        if self.untrusted:
            require_own_code(self.untrusted, origins, command)
        actions = [f"imports {each}" for each in dict.fromkeys(imports) if each]
        for action in (*actions, *([f"runs {command}"] if command else [])):
            # A plan must not be able to erase this line with control characters.
            self.warn("the plan " + escape(action))


class StoredRun(msgspec.Struct, frozen=True, kw_only=True):
    """A summary of one saved run, for listings.

    Attributes:
        system, run: The names of its two folders.
        folder: The run's folder.
        variant, mutants, seed: Taken from the plan. `seed` is None if the plan has none.
        operations, faults: The size of the plan.
        verdicts: The outcome of each claim's checker. Empty for a run that was killed.
        sometimes: The *sometimes* claims. The run is a witness of those whose checker refuted it.
        anomalies: The anomaly kind of each claim that has one.
        is_running: Whether the run is in progress or was killed.
    """

    system: str
    run: str
    folder: Path
    variant: str
    mutants: tuple[str, ...] = ()
    seed: int | None = None
    operations: int
    faults: int = 0
    verdicts: dict[str, str]
    anomalies: dict[str, str]
    is_running: bool = False
    sometimes: tuple[str, ...] = ()

    @property
    def claim_verdicts(self) -> dict[str, str]:
        """The outcome of each claim, in which a witness is upheld."""
        return {
            claim: claim_verdict(verdict, is_sometimes=claim in self.sometimes)
            for claim, verdict in self.verdicts.items()
        }


class Requirements(msgspec.Struct, frozen=True, kw_only=True):
    """The check that a saved run required of its history.

    Attributes:
        history: The history, without the parts that the run did not check.
        model: The name or `file.py:Name` of the model, or None to infer it.
        consistency, accept: As in `Question`.
        checkers: The run's own checker of each claim. If there are any, they replace `model` and `consistency`.
        is_exact: Whether the run made exactly this check, so that a refutation by it refutes the run.
    """

    history: History
    model: str | None = None
    consistency: str | None = None
    accept: tuple[str, ...] = ()
    checkers: Mapping[str, Callable[[History], Verdict]] = {}
    is_exact: bool = True


class PlanRunner(ABC, Generic[PlanT, RunT]):
    """The part of a `World` that runs plans. An instance holds the system under test.

    It is a separate class because the simulator and the server runner sit in lower import layers than the code that
    saves and replays their runs.

    Attributes:
        name: The name of the world in the registry and in saved runs.
        faults: The kinds of fault that the world can inject.
    """

    name: ClassVar[str]
    faults: ClassVar[Collection[str]] = ()

    @abstractmethod
    def run(self, plan: PlanT, /) -> RunT:
        """Run `plan` once and return what was recorded."""

    def why_unsupported(self, fault: str, /) -> str:
        """Return the reason why this kind of fault cannot be injected, or "" if it can.

        Override this if support depends on the machine or on the system under test.
        """
        return "" if fault in self.faults else f"the {self.name} world does not support it"

    def check_faults(self, faults: Iterable[str], /) -> None:
        """Check that all these kinds of fault can be injected.

        Raises:
            UsageError: One of them is not supported.
        """
        for fault in faults:
            if reason := self.why_unsupported(fault):
                raise UsageError(f"cannot inject {fault}: {reason}")


class World(PlanRunner[PlanT, RunT], Generic[PlanT, RunT, CheckedT]):
    """An environment that runs plans, saves runs and replays them.

    The type parameters are the plan, the result of `run`, and a run together with its verdicts. The last two are the
    same type if `run` also checks the history.
    """

    @classmethod
    @abstractmethod
    def save(cls, checked: CheckedT, store: Path, name: str, /) -> Path:
        """Save a checked run as `name` in the store with this root folder, and return the run's folder.

        Use `Store.write` with `world=cls.name`, which adds the `world.json`.
        """

    @classmethod
    @abstractmethod
    def replay(cls, path: Path, options: ReplayOptions, /) -> object:
        """Run the saved plan at `path` again and check it.

        Call `options.announce` before importing or running any code that the plan names.

        Returns:
            A `Verdict`, or a result for which `cli.worlds.PRINTERS` has an entry under the world's name.

        Raises:
            UsageError: The plan is invalid, or its system cannot be found.
        """

    @classmethod
    def redact_trace(cls, trace: Trace, /) -> Trace:
        """Return a trace without the secrets that only this world can find. The store looks at each note alone."""
        return trace

    @classmethod
    def summarize(cls, run: SavedRun, /) -> StoredRun:
        """Return the run's entry in `upheld runs`, without importing the user's code."""
        plan, verdicts = run.plan(), run.verdicts()
        operations, faults = plan.size if plan else (0, 0)
        claims = {entry.get("claim", run.world): entry for entry in verdicts}
        return StoredRun(
            system=run.folder.parent.name,
            run=run.folder.name,
            folder=run.folder,
            variant=plan.variant if plan else "",
            mutants=plan.mutants if plan else (),
            seed=plan.seed if plan else None,
            operations=operations or max((entry.get("operations", 0) for entry in verdicts), default=0),
            faults=faults,
            verdicts={claim: entry["verdict"] for claim, entry in claims.items()},
            anomalies={claim: entry["anomaly"]["kind"] for claim, entry in claims.items() if entry["anomaly"]},
            is_running=run.folder.name.startswith("running-"),
            sometimes=tuple(claim for claim, entry in claims.items() if entry.get("is_sometimes")),
        )

    @classmethod
    def requirements(cls, run: SavedRun, history: History, /) -> Requirements | None:
        """Return what `upheld check` checks in the run's history, or None if a history cannot decide the run.

        The default is the model and the consistency models that the saved verdicts name.
        """
        saved = run.verdicts()
        deciding = [each for each in saved if each["verdict"] == "refuted"] or saved
        if not deciding or not all(each.get("model") or each.get("consistency") for each in deciding):
            return None
        return Requirements(
            history=history,
            model=next(filter(None, (each.get("model") for each in deciding)), None),
            consistency=",".join(filter(None, (each.get("consistency") for each in deciding))) or None,
            is_exact=False,
        )


AnyWorld: TypeAlias = type[World[Any, Any, Any]]

_BUILT_IN: Final = {
    "simulator": "..claims.worlds:SimulatorWorld",
    "services": "..claims.worlds:ServicesWorld",
    "exhaustive": "..claims.exhaustive.world:ExhaustiveWorld",
    "maelstrom": ".maelstrom.world:MaelstromWorld",
    "threads": ".threads.world:ThreadsWorld",
    "servers": ".servers.world:ServersWorld",
    "sql": ".sql.world:SqlWorld",
    "model-based": ".model_based.world:ModelBasedWorld",
}
"""The built-in worlds, imported on first use. Three are in `claims`, because their replay checks the system's claims."""

_REGISTERED: Final[dict[str, AnyWorld]] = {}


def register_world(world: AnyWorld) -> None:
    """Register a world under its `name`.

    Raises:
        UsageError: A built-in world has that name.
    """
    if world.name in _BUILT_IN:
        raise UsageError(f"{world.name!r} is the name of a built-in world; choose another name")
    _REGISTERED[world.name] = world


def load_world(name: str, modules: Iterable[str] = ()) -> AnyWorld:
    """Return the world with this name, importing it if necessary.

    Args:
        name: The name of a built-in, registered or installed world.
        modules: Modules or files that may register the world. They are imported unless it is built in.

    Raises:
        UsageError: There is no such world, or its module cannot be imported.
    """
    if name in _BUILT_IN:
        module, _, attribute = _BUILT_IN[name].partition(":")
        built_in: AnyWorld = getattr(import_module(module, __package__), attribute)
        return built_in
    for module in modules:
        import_plugin(origin_of_file(module) or module)
    return _REGISTERED.get(name) or _load_installed(name)


def _load_installed(name: str) -> AnyWorld:
    for point in entry_points(group=ENTRY_POINT_GROUP, name=name):
        world = load_object(point.value)
        if not (isinstance(world, type) and issubclass(world, World)):
            raise UsageError(f"the entry point {point.value} must be a subclass of upheld.harness.world.World")
        return world
    raise UsageError(
        f"unknown world {name!r}; install its package, or pass the file that registers it: `upheld replay RUN file.py`"
    )


class _Manifest(msgspec.Struct, frozen=True):
    world: str
    plan: str = PLAN_FILE


@dataclass(frozen=True)
class SavedPlan:
    """The path of a saved plan, and the name of the world that runs it."""

    path: Path
    world: str


def encode_manifest(world: str, plan_file: str) -> bytes:
    """Return the contents of a `world.json`."""
    return msgspec.json.encode(_Manifest(world, plan_file)) + b"\n"


def find_plan(path: Path) -> SavedPlan:
    """Return the plan and the world of a saved run, given its folder or its plan file.

    Raises:
        UsageError: The run's `world.json` is invalid.
    """
    folder = path if path.is_dir() else path.parent
    if (file := folder / MANIFEST_FILE).is_file():
        try:
            manifest = msgspec.json.decode(file.read_bytes(), type=_Manifest)
        except (OSError, msgspec.DecodeError, RecursionError) as error:
            raise UsageError(f"{file}: {error}; fix it, or delete it to infer the world from the plan") from error
        if path in {folder, folder / manifest.plan}:
            return SavedPlan(folder / manifest.plan, manifest.world)
    return _infer_plan(path)


class _SavedVerdict(msgspec.Struct):
    """The fields that every reader of a saved verdict needs."""

    verdict: Literal["upheld", "refuted", "undecided"]
    anomaly: dict[str, Any] | None
    is_sometimes: bool = False


@dataclass(frozen=True)
class SavedRun:
    """The files of a saved run, of any world and any release. Reading them imports none of the user's code.

    The methods raise `UsageError` or `MalformedHistory` if a file exists but is invalid.
    """

    folder: Path
    world: str
    plan_file: Path

    @classmethod
    def open(cls, path: Path) -> SavedRun:
        """Return the run with this folder or plan file."""
        saved = find_plan(path)
        return cls(saved.path.parent, saved.world, saved.path)

    @property
    def history_file(self) -> Path:
        return self.folder / HISTORY_FILE

    @property
    def is_service(self) -> bool:
        """The `is_service` of the variant that ran."""
        return self.world == SERVICES_WORLD

    @property
    def has_claims(self) -> bool:
        """Whether the run's verdicts are those of `Claim`s."""
        return self.world in {"simulator", "services", "exhaustive"}

    @property
    def was_killed(self) -> bool:
        """Whether the run was killed, so that it has only a plan and the limits that it exceeded."""
        return (self.folder / LIMITS_FILE).is_file()

    def plan(self) -> Plan | None:
        """Return the plan, or None if the world has its own kind of plan."""
        return read_plan(self.plan_file) if self.plan_file.name == PLAN_FILE else None

    def trace(self) -> Trace:
        """Return the trace, which is empty if the world saved none."""
        return Trace() if self._trace is None else self._trace

    @cached_property
    def _trace(self) -> Trace | None:
        return read_trace(path) if (path := self.folder / TRACE_FILE).is_file() else None

    def steps(self) -> StepRecord | None:
        """Return the record of steps, or None if the run was saved without one."""
        return read_steps(path) if (path := self.folder / STEPS_FILE).is_file() else None

    def verdicts(self) -> list[dict[str, Any]]:
        """Return the checkers' verdicts in the form of `describe_verdicts`. A run that was killed has none."""
        path = self.folder / VERDICTS_FILE
        try:
            verdicts = msgspec.json.decode(path.read_bytes(), type=list[dict[str, Any]]) if path.is_file() else []
            msgspec.convert(verdicts, list[_SavedVerdict])
        except (OSError, UnicodeError, RecursionError, msgspec.DecodeError) as error:
            raise UsageError(
                f"{path}: cannot read the verdicts: {error}. Replay the run's plan to recompute them"
            ) from error
        self._mark_sometimes(verdicts)
        return verdicts

    def kept_evidence(self) -> KeptEvidence | None:
        """Return the run's claims, record and notes, or None if its world does not test claims."""
        if not self.has_claims:
            return None
        with _reading_evidence(self.folder / VERDICTS_FILE):
            claims = msgspec.convert(self.verdicts(), tuple[RecordedVerdict, ...])
        if (record := self.record()) is None:
            return KeptEvidence.of_older(claims, self._trace)
        return KeptEvidence(msgspec.structs.replace(record, claims=claims), self._trace)

    def record(self) -> RunRecord | None:
        """Return the record of the run without its claims, or None if it was saved without one."""
        with _reading_evidence(path := self.folder / RECORD_FILE):
            return msgspec.json.decode(path.read_bytes(), type=RunRecord) if path.is_file() else None

    def _mark_sometimes(self, verdicts: list[dict[str, Any]]) -> None:
        """Add `is_sometimes` to the verdicts of *sometimes* claims that an earlier release saved."""
        unmarked = [each for each in verdicts if "is_sometimes" not in each]
        if not unmarked or self.world not in {"simulator", "services"}:
            return
        # Only a replay saved the steps of a witness. Any other run with steps failed, whatever the source says now.
        has_failed = (self.folder / STEPS_FILE).is_file() and not self.folder.resolve().name.startswith("replay-")
        sometimes = infer_sometimes(self.plan_file, reads_source=not has_failed)
        for each in unmarked:
            if each.get("claim") in sometimes:
                each["is_sometimes"] = True

    def known_world(self) -> AnyWorld:
        """Return the run's world if it is built in or registered, and otherwise `World` for its default methods."""
        return load_world(self.world) if self.world in _BUILT_IN else _REGISTERED.get(self.world, World)


@contextmanager
def _reading_evidence(path: Path) -> Iterator[None]:
    try:
        yield
    except (OSError, UnicodeError, RecursionError, msgspec.DecodeError) as error:
        raise UsageError(f"{path}: {error}. Replay the run's plan to save it again") from error


_WORLD_BY_PLAN_FILE: Final = {"stress.json": "threads", "sql.json": "sql", "behavior.json": "model-based"}
PLAN_FILES: Final = (PLAN_FILE, *_WORLD_BY_PLAN_FILE)
"""The plan files of the built-in worlds."""


def _infer_plan(path: Path) -> SavedPlan:
    """Recognize a plan without a `world.json`: one from an earlier release, written by hand, or copied alone."""
    if path.is_dir():
        path = next((path / name for name in PLAN_FILES if (path / name).exists()), path / PLAN_FILE)
    if path.name in _WORLD_BY_PLAN_FILE:
        return SavedPlan(path, _WORLD_BY_PLAN_FILE[path.name])
    if (path.parent / CLUSTER_FILE).is_file():
        return SavedPlan(path, "servers")
    try:
        fields = msgspec.json.decode(path.read_bytes(), type=dict[str, msgspec.Raw])
    except OSError, msgspec.DecodeError, RecursionError:
        fields = {}  # the simulator's plan reader reports the error
    if bytes(fields.get("program", b"null")) != b"null":
        return SavedPlan(path, "maelstrom")
    module = bytes(fields.get("module", b"")).decode(errors="replace").strip('"')
    if bytes(fields.get("python", b"null")) != b"null" or names_service(module):
        return SavedPlan(path, "services")
    return SavedPlan(path, "exhaustive" if "schedule" in fields else "simulator")


def store_root(given: str | os.PathLike[str] | None) -> Path:
    """Return the folder of saved runs: the given one, or else that of the variable UPHELD_STORE, or else `runs`."""
    return Path(given or os.environ.get("UPHELD_STORE") or "runs")
