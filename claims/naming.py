"""The one way to name a system in Python.

Every public function that takes a system passes its argument to `resolve_system`, or to `find_system` if it also needs
the claims or saves a run. They accept:

    "raft-kv"                  the name of a built-in or installed system
    "lamp.py", Path("lamp.py") a file that defines `SYSTEM` or a service; also a module, or its dotted name
    "lamp.py:Name"             a `System` or a `Service` in that file or module
    "my_raft.py@raft"          the system that a conformance suite builds around an implementation
    SYSTEM, SERVICE            the object itself

Each form is reduced to an origin (see `harness.modules`), which the registry loads. A `System` has an origin only if it
is the `SYSTEM` of a module. Any other one can be run, but it has no claims, and `upheld replay` cannot find it.
"""

from __future__ import annotations

import os
import reprlib
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType
from typing import Final, TypeAlias

from ..harness.modules import import_plugin, names_module, names_service, origin_of_file, split_origin
from ..harness.plan import Plan
from ..harness.services.description.definition import Service
from ..harness.system import System
from ..harness.traits import USER_TRAITS
from ..histories.errors import UsageError, no_such
from ..usercode.loading import split_source
from ..usercode.naming import source_of
from ..usercode.ownership import display_path
from .registry import Module, Registry, load, open_registry

SystemLike: TypeAlias = System | Service | ModuleType | str | os.PathLike[str]
"""A system, or anything that names one."""

_FORMS: Final = 'pass a name such as "raft-kv", a file such as "lamp.py" or "lamp.py:Name", or an upheld.System'
_SUITE_FORM: Final = 'to test a node class, add its conformance suite, as in "my_raft.py:MyRaft@raft"'


@dataclass(frozen=True)
class FoundSystem:
    """A system and where it comes from.

    Attributes:
        system: The system.
        registry: A registry that has the system and its claims.
        origin: What loads it in another process, or "" if it is not the `SYSTEM` of a module.
    """

    system: System
    registry: Registry
    origin: str

    @property
    def module(self) -> str:
        """The `module` of a saved plan: the origin, or "" if the system is built in or installed."""
        return self.registry.command_line_origin(self.system.name)

    def require_origin(self) -> str:
        """Return the origin, or raise `UsageError` if there is none."""
        if not self.origin:
            raise UsageError(
                f"the system {self.system.name} must be named SYSTEM at the top level of a module, "
                "next to its CLAIMS, so that a failure can be replayed"
            )
        return self.origin


def resolve_system(system: SystemLike, folder: Path = Path()) -> System:
    """Return the system that the argument names. A file is relative to `folder`.

    Raises:
        UsageError: The argument names no system.
    """
    return system if isinstance(system, System) else find_system(system, folder).system


def find_system(system: SystemLike, folder: Path = Path()) -> FoundSystem:
    """Return the system that the argument names, with its registry and origin. A file is relative to `folder`.

    Raises:
        UsageError: The argument names no system.
    """
    if isinstance(system, System):
        return _find_object(system)
    name = _name_of(system)
    origin = origin_of_file(name, folder) or name
    source, suffix = split_origin(origin)
    if names_service(origin) and names_module(origin):
        target = _attribute(source, suffix.removeprefix(":"))
        if isinstance(target, System):
            return _find_in_module(target, source) or _find_object(target)
    return _find_origin(origin)


def describe_argument(value: object) -> str:
    """Return a phrase for a wrong argument, such as `the class Lamp`."""
    if isinstance(value, type):
        return f"the class {value.__name__}"
    if isinstance(value, Plan):
        return "a plan"
    if isinstance(value, System):
        return f"the system {value.name}"
    if value is None or isinstance(value, str | int | float):
        return reprlib.repr(value)
    return f"an object of type {type(value).__name__}"


def _name_of(system: object) -> str:
    """Return the text that names anything but a `System`."""
    if isinstance(system, str | os.PathLike):
        return os.fsdecode(system)
    if isinstance(system, ModuleType):
        return system.__name__ if "." in system.__name__ else getattr(system, "__file__", None) or system.__name__
    if not isinstance(system, Service):
        advice = f"{_FORMS}; {_SUITE_FORM}" if isinstance(system, type) else _FORMS
        raise UsageError(f"expected a system, got {describe_argument(system)}; {advice}")
    if source := source_of(system):
        return source
    raise UsageError(
        "the service must have a name at the top level of a module, because each machine imports it; "
        "assign it to a variable outside the test function"
    )


def _attribute(source: str, name: str) -> System | Service:
    """Return the system or service with this name in a file or module."""
    members = vars(import_plugin(source))
    systems = {each: value for each, value in members.items() if isinstance(value, System | Service)}
    if name in systems:
        return systems[name]
    if name in members:
        advice = _SUITE_FORM if isinstance(members[name], type) else "name an upheld.System or an upheld.Service"
        raise UsageError(f"{display_path(source)}:{name} is {describe_argument(members[name])}, not a system; {advice}")
    raise no_such("system", name, systems, of=display_path(source))


def _find_origin(origin: str) -> FoundSystem:
    if not origin_of_file(origin):
        registry = open_registry([origin])
        system = registry.system(origin)
        return FoundSystem(system, registry, registry.origin_of(system.name))
    # A file gets its own registry, which avoids loading all other systems.
    module = load(origin)
    if module.system is None:
        raise UsageError(f"{display_path(origin)} defines CLAIMS, but no SYSTEM; name the system that they are about")
    return FoundSystem(module.system, Registry((module,)), module.origin)


def _find_in_module(system: System, source: str) -> FoundSystem | None:
    return _find_origin(source) if getattr(import_plugin(source), "SYSTEM", None) is system else None


def _find_object(system: System) -> FoundSystem:
    registry = open_registry()
    if registry.systems.get(system.name) is system:
        return FoundSystem(system, registry, registry.origin_of(system.name))
    source, _ = split_source(source_of(system))
    if source and (found := _find_in_module(system, source)):
        return found
    module = Module(origin="", system=system, claims=(), traits=USER_TRAITS)
    return FoundSystem(system, Registry((module,)), "")
