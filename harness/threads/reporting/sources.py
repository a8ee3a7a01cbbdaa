"""The locations of code in a stress plan, and the folders from which it is imported."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path

from msgspec.structs import replace

from ....usercode.loading import file_of
from ....usercode.local_functions import LOCALS
from ....usercode.ownership import owner
from ..plan import StressPlan


def factory_name(plan: StressPlan) -> str:
    """Return the name of the factory or, if it is local, of the function that contains it."""
    return plan.factory.rpartition(":")[2].partition(LOCALS)[0]


def sources_of(plan: StressPlan) -> list[str]:
    """Return the locations of code in a plan, except those in arguments."""
    return [each for each in (plan.factory, plan.model, plan.invoke, plan.invariant, *plan.definite) if ":" in each]


def files_of(plan: StressPlan) -> list[Path]:
    return [Path(origin) for each in sources_of(plan) if (origin := each.rpartition(":")[0]).endswith(".py")]


def with_sources(plan: StressPlan, convert: Callable[[str, Path], str], folder: Path) -> StressPlan:
    """Return the plan with each location of code converted for `folder`."""
    sources = {name: convert(getattr(plan, name), folder) for name in ("factory", "model", "invoke", "invariant")}
    return replace(plan, **sources, definite=tuple(convert(each, folder) for each in plan.definite))


def find_import_paths(plan: StressPlan) -> tuple[Path, ...]:
    """Return the project's folders from which modules were imported, such as a `src` that pytest added."""
    files = {name: file_of(module) for name, module in list(sys.modules.items())}
    roots = {
        name: Path(file.removesuffix("__init__.py")).parents[name.count(".") :][:1]
        for name, file in files.items()
        if file and name != "__main__" and owner(file) == "user"
    }
    used = {root for each in roots.values() for root in each}
    named = [root for each in sources_of(plan) for root in roots.get(each.rpartition(":")[0], ())]
    above = {parent for file in files_of(plan) for parent in file.parents}
    paths = [path for each in sys.path if (path := Path(each).absolute()) in used]
    paths = [path for path in paths if path in above or path.is_relative_to(Path.cwd())]
    return tuple(dict.fromkeys(path.resolve() for path in (*paths, *named)))
