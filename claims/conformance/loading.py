"""Building the system and the claims of a suite around the implementation in a user's module.

The origin `my_raft.py@raft`, or `my_raft.py:Name@raft`, stands for the result. Saved plans and worker processes use it.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from ...harness.modules import import_plugin, origin_of_file, split_origin
from ...histories.errors import UsageError
from ...usercode.loading import is_module, load_object, split_source
from ...usercode.ownership import display_path
from .catalog import suite_named
from .exceptions import with_exception_claim
from .implementation import Implementation
from .suite import Suite

PACKAGE: Final = __name__.partition(".")[0]


def suite_origin(suite: Suite, source: str, folder: Path = Path()) -> str:
    """Return the origin for a suite and a file or module, which may be followed by `:Name`."""
    origin = f"{source}@{suite.name}"
    return origin_of_file(origin, folder) or origin


def skeleton_hint(suite: Suite) -> str:
    """Return where to find a file to start from."""
    return f"`upheld examples` writes a skeleton to examples/suites/{suite.page.replace('-', '_')}.py"


@cache
def suite_module(origin: str) -> ModuleType:
    """Return a module with the `SYSTEM` and the `CLAIMS` that an origin stands for.

    Raises:
        UsageError: The suite is unknown, or the module does not have exactly one implementation for it.
    """
    source, suffix = split_origin(origin)
    attribute, _, suite_name = suffix.removeprefix(":").partition("@")
    suite = suite_named(suite_name)
    if not is_module(split_source(source)[0]):
        raise UsageError(f"no such file or module: {source}")
    target = load_object(f"{source}:{attribute}") if attribute else _only_implementation(suite, source)
    stem = Path(source).stem if source.endswith(".py") else source.rpartition(".")[2]
    name = "reference" if f"{source}:{attribute}" == suite.reference else ".".join(filter(None, (stem, attribute)))
    system, claims = suite.build(f"{name}-as-{suite.name}", suite.prepare(target))
    module = ModuleType(origin)
    vars(module).update(SYSTEM=system, CLAIMS=with_exception_claim(claims))
    return module


def _only_implementation(suite: Suite, source: str) -> Any:
    """Return the module's `Implementation`, or else the only suitable class that it defines, or else imports."""
    module = import_plugin(source)
    found = {name: value for name, value in vars(module).items() if suite.is_implementation(value)}
    described = {name: value for name, value in found.items() if isinstance(value, Implementation)}
    defined = {name: value for name, value in found.items() if getattr(value, "__module__", "") == module.__name__}
    imported = {name: value for name, value in found.items() if value.__module__.partition(".")[0] != PACKAGE}
    candidates = described or defined or imported
    file = display_path(source)
    if not candidates:
        raise UsageError(
            f"{file} defines no implementation; the suite {suite.name} takes {suite.takes}; {skeleton_hint(suite)}"
        )
    if len(set(map(id, candidates.values()))) > 1:
        raise UsageError(
            f"{file} defines several implementations: {', '.join(candidates)}; "
            f"name one, as in {file}:{next(iter(candidates))}"
        )
    return next(iter(candidates.values()))
