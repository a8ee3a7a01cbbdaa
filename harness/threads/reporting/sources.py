"""Finds the locations from which a saved plan can import the user's code."""

from __future__ import annotations

import inspect
import sys
import sysconfig
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import reduce
from pathlib import Path
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, Final, get_origin

from msgspec.structs import replace

from ....histories.errors import UsageError
from ...modules import load_object
from ..control.points import PACKAGE, codes, is_user_module
from ..plan import StressPlan

LOCALS: Final = ".<locals>."
LIBRARIES: Final = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib"))


def source_of(target: Any) -> str:
    """Return a location from which another process, in any folder, can import an object or a named source.

    Return "" if there is none, as for a local class or a closure.
    """
    if isinstance(target, str):
        origin, _, name = target.rpartition(":")
        if not origin or origin.endswith(".py"):
            return f"{Path(origin).resolve()}:{name}" if origin else name
        load_object(target)
        return _location(sys.modules[origin], name)
    if isinstance(target, MethodType) and (owner := source_of(target.__self__)):
        return f"{owner}.{target.__name__}"
    locations = (_location(*each) for each in _names_of(get_origin(target) or target))
    return next(filter(None, locations), "") or _local_source(target)


def _local_source(target: Any) -> str:
    """Locate a local function that can be rebuilt from its code alone, such as `lambda: Cache(2)` in a test."""
    if not isinstance(target, FunctionType) or target.__defaults__ or target.__kwdefaults__ or vars(target):
        return ""
    module, name = sys.modules.get(target.__module__), target.__qualname__
    is_found = _local_code(_look_up(module, name.partition(LOCALS)[0]), name) is target.__code__
    return _location(module, name) if module and is_found and LOCALS in name else ""


def _local_code(outer: Any, name: str) -> CodeType | None:
    found = [code for code in codes([inspect.unwrap(outer)]) if code.co_qualname == name]
    return found[0] if len(found) == 1 and not found[0].co_freevars else None


def load_factory(factory: Any) -> Any:
    """Rebuild the local function that a result of `source_of` names. Anything else is returned as it is."""
    if not (isinstance(factory, str) and LOCALS in factory):
        return factory
    outer = inspect.unwrap(load_object(factory.partition(LOCALS)[0]))
    code = _local_code(outer, factory.rpartition(":")[2])
    if code is None or not isinstance(outer, FunctionType):
        raise UsageError(f"{factory} is gone, is ambiguous or uses local variables; name a factory at module level")
    return FunctionType(code, outer.__globals__)


def _look_up(module: object, name: str) -> Any:
    return reduce(lambda owner, part: getattr(owner, part, None), name.split("."), module)


def _names_of(target: Any) -> Iterator[tuple[ModuleType, str]]:
    """Yield the modules and names that refer to `target`. A wrapper's own name may be that of the function it wraps."""
    home, name = str(getattr(target, "__module__", "")), str(getattr(target, "__qualname__", ""))
    if home in sys.modules and _look_up(sys.modules[home], name) is target:
        yield sys.modules[home], name
    # A module moves to the end of `sys.modules` when its import ends, so it comes before those that import from it.
    for each in sorted([home, *sys.modules], key=lambda each: each == "__main__"):
        if issubclass(type(module := sys.modules.get(each)), ModuleType):
            names = [name for name, value in list(vars(module).items()) if value is target and name.isidentifier()]
            if names and (each == home or is_user_module(each)):
                yield sys.modules[each], names[0]


def _location(module: ModuleType, name: str) -> str:
    file, origin = getattr(module, "__file__", None), getattr(module.__spec__, "name", module.__name__)
    if origin == "__main__" and not (file or "").endswith(".py"):  # defined interactively
        return ""
    is_package = "." in origin or (hasattr(module, "__path__") and not origin.startswith("__init__"))
    is_importable = is_package and all(map(str.isidentifier, origin.split(".")))
    if file is None or is_importable or file.startswith(LIBRARIES) or not file.endswith(".py"):
        return f"{origin}:{name}"
    return f"{Path(file).resolve()}:{name}"


def factory_name(plan: StressPlan) -> str:
    """Return the name of the factory or, if it is local, of the function that contains it."""
    return plan.factory.rpartition(":")[2].partition(LOCALS)[0]


def sources_of(plan: StressPlan) -> list[str]:
    """Return the locations of code in a plan, except those in arguments."""
    return [each for each in (plan.factory, plan.model, plan.invoke, *plan.definite) if ":" in each]


def files_of(plan: StressPlan) -> list[Path]:
    return [Path(origin) for each in sources_of(plan) if (origin := each.rpartition(":")[0]).endswith(".py")]


def with_sources(plan: StressPlan, convert: Callable[[str, Path], str], folder: Path) -> StressPlan:
    """Return the plan with each location of code converted for `folder`."""
    sources = {name: convert(getattr(plan, name), folder) for name in ("factory", "model", "invoke")}
    return replace(plan, **sources, definite=tuple(convert(each, folder) for each in plan.definite))


def find_import_paths(plan: StressPlan) -> tuple[Path, ...]:
    """Return the project's folders from which modules were imported, such as a `src` that pytest added."""
    files = {name: getattr(module, "__dict__", {}).get("__file__") for name, module in list(sys.modules.items())}
    roots = {
        name: Path(file.removesuffix("__init__.py")).parents[name.count(".") :][:1]
        for name, file in files.items()
        if isinstance(file, str)
        and not file.startswith(LIBRARIES)
        and name.partition(".")[0] not in {PACKAGE, "__main__"}
    }
    used = {root for each in roots.values() for root in each}
    named = [root for each in sources_of(plan) for root in roots.get(each.rpartition(":")[0], ())]
    above = {parent for file in files_of(plan) for parent in file.parents}
    paths = [path for each in sys.path if (path := Path(each).absolute()) in used]
    paths = [path for path in paths if path in above or path.is_relative_to(Path.cwd())]
    return tuple(dict.fromkeys(path.resolve() for path in (*paths, *named)))


@contextmanager
def extend_import_path(paths: Iterable[Path]) -> Iterator[None]:
    """Add folders to `sys.path` for the duration of the block."""
    added = [str(path) for path in paths if str(path) not in sys.path and path.is_dir()]
    sys.path += added
    try:
        yield
    finally:
        sys.path[:] = [each for each in sys.path if each not in added]
