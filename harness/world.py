"""The interface of a world, the registry of worlds, and the lookup of the world that a saved run belongs to.

A world is an environment that runs plans: the simulator, bounded model checking, Maelstrom programs, threads, real
servers, a SQL database or the driver of a model-based test. Each saved run has a `world.json` that names its world, so `upheld replay`
needs no knowledge of any of them.

To add a world, subclass `World` and register it with `register_world` or an entry point in the group `upheld.worlds`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, ClassVar, Final, Generic, TypeAlias, TypeVar

import msgspec

from ..histories.errors import UsageError
from ..histories.text import escape
from ..usercode.loading import load_object
from .modules import import_plugin, origin_of_file

__all__ = ["PlanRunner", "ReplayOptions", "SavedPlan", "World", "find_plan", "load_world", "register_world"]

PlanT = TypeVar("PlanT")
RunT = TypeVar("RunT")
CheckedT = TypeVar("CheckedT")

MANIFEST_FILE: Final = "world.json"
PLAN_FILE: Final = "plan.json"
ENTRY_POINT_GROUP: Final = "upheld.worlds"


@dataclass(frozen=True, kw_only=True)
class ReplayOptions:
    """The options of a replay.

    Attributes:
        store: The root folder of the store, for worlds that save the new run.
        modules: The modules or files that define the system under test. If empty, the saved run names them.
        warn: Called with each message for the user that is not part of the result.
    """

    store: Path
    modules: Sequence[str] = ()
    warn: Callable[[str], None] = lambda _: None

    def announce(self, *, imports: Iterable[str] = (), command: str = "") -> None:
        """Tell the user which code the plan is about to import or run. A world calls this before it does either."""
        actions = [f"imports {each}" for each in dict.fromkeys(imports) if each]
        for action in (*actions, *([f"runs {command}"] if command else [])):
            # A plan must not be able to erase this line with control characters.
            self.warn("the plan " + escape(action))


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


AnyWorld: TypeAlias = type[World[Any, Any, Any]]

_BUILT_IN: Final = {
    "simulator": "..claims.worlds:SimulatorWorld",
    "services": "..claims.worlds:ServicesWorld",
    "exhaustive": "..claims.exhaustive.counterexample:ExhaustiveWorld",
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
    from importlib.metadata import entry_points  # noqa: PLC0415  # slow to import, and rarely needed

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


def _infer_plan(path: Path) -> SavedPlan:
    """Recognize a plan without a `world.json`: one from an earlier release, written by hand, or copied alone."""
    if path.is_dir():
        path = next((file for file in (path / PLAN_FILE, path / "stress.json") if file.exists()), path / PLAN_FILE)
    if path.name == "stress.json":
        return SavedPlan(path, "threads")
    if path.name == "sql.json":
        return SavedPlan(path, "sql")
    if path.name == "behavior.json":
        return SavedPlan(path, "model-based")
    if (path.parent / "live.json").is_file():
        return SavedPlan(path, "servers")
    try:
        fields = msgspec.json.decode(path.read_bytes(), type=dict[str, msgspec.Raw])
    except (OSError, msgspec.DecodeError, RecursionError):
        fields = {}  # the simulator's plan reader reports the error
    if bytes(fields.get("program", b"null")) != b"null":
        return SavedPlan(path, "maelstrom")
    if bytes(fields.get("python", b"null")) != b"null":
        return SavedPlan(path, "services")
    return SavedPlan(path, "exhaustive" if "schedule" in fields else "simulator")
