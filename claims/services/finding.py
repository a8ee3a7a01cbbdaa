"""Finds the services in a user's module."""

from __future__ import annotations

from collections.abc import Sequence
from types import ModuleType

from ...harness.modules import import_plugin, split_origin
from ...harness.services.description.definition import Service
from ...histories.errors import UsageError
from ...usercode.ownership import display_path


def service_names(module: ModuleType) -> list[str]:
    return [name for name, value in vars(module).items() if isinstance(value, Service)]


def service_origins(origin: str) -> list[str]:
    """Return the origin of each service in a module, unless the module has its own system or claims."""
    module = import_plugin(origin)
    has_own = hasattr(module, "SYSTEM") or hasattr(module, "CLAIMS")
    return [] if has_own else [f"{origin}:{name}" for name in service_names(module)]


def default_service(origins: Sequence[str]) -> str:
    """Return the only one of a module's services, or the one named SERVICE, or else raise `UsageError`."""
    source = split_origin(origins[0])[0]
    if len(origins) == 1:
        return origins[0]
    if (default := f"{source}:SERVICE") in origins:
        return default
    names = ", ".join(origin.rpartition(":")[2] for origin in origins)
    raise UsageError(
        f"{display_path(source)} defines several services: {names}; name one, as in {display_path(origins[0])}"
    )
