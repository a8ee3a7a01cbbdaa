"""Describes a service that has a single container, whose run must not depend on the user's test."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from .composed import describe_project
from .definition import BootedProject, Service

REFERENCE: Final = f"{__name__}:SERVICE"


def describe_alone(caller: Path, project: bytes) -> Service:
    """Return the service for the JSON of a project."""
    cluster, options = describe_project(caller, "", booted=project, images={}, replace={}, jobs=(), options={})
    return Service(cluster, always=_holds, **options)


def _holds(_: object) -> None:
    """Check nothing. A service needs a property, but nothing observes this one."""


def __getattr__(name: str) -> Service:
    """Make `SERVICE` on a machine. The fork server may have imported this module, and has no project."""
    if name != "SERVICE" or not BootedProject.content:
        raise AttributeError(name)
    return describe_alone(Path(__file__), BootedProject.content)
