"""The catalog of fault kinds: their names, effects, parameters and random generation.

A fault in a plan is data (`plan.Fault`). Each runtime has a table that implements the kinds, such as
`simulator.faults`. The modules of this package group the kinds by target.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from ...histories.errors import UsageError, no_such
from ...histories.fault_traits import traits_of
from ..fault_names import split_faults
from . import after_restart, clocks, disks, leadership, links, membership, nodes, partitions, service_partitions, steps
from .kind import FaultKind

__all__ = ["ALL_FAULTS", "FAULTS", "PROFILES", "FaultKind", "drawn_kinds", "kinds_of", "without_passive"]

FAULTS: Final[Mapping[str, FaultKind]] = {
    kind.name: kind
    for kind in (
        *links.KINDS,
        *partitions.KINDS,
        *service_partitions.KINDS,
        *nodes.KINDS,
        *after_restart.KINDS,
        *membership.KINDS,
        *leadership.KINDS,
        *disks.KINDS,
        *clocks.KINDS,
    )
}
"""The kinds of fault that apply to any simulated node, by name."""

ALL_FAULTS: Final[Mapping[str, FaultKind]] = {
    kind.name: kind for kind in (*FAULTS.values(), nodes.RESTART_KIND, *steps.KINDS)
}
"""Every kind that a plan may contain. Only a service has `restart` and the faults at steps, and no profile does."""

ONLY_FOR_SERVICES: Final = "the fault restart sends SIGTERM, so it needs a `Service` outside a suite, or `upheld live`"


def _names(*groups: tuple[FaultKind, ...]) -> tuple[str, ...]:
    return tuple(kind.name for group in groups for kind in group)


PROFILES: Final[Mapping[str, tuple[str, ...]]] = {
    "calm": (),
    "crashes": ("crash", *_names(disks.KINDS)),
    "partitions": _names(partitions.KINDS),
    "lossy": _names(links.KINDS),
    "nodes": _names(nodes.KINDS),
    "disks": ("crash", *_names(disks.KINDS)),
    "membership": ("crash", *_names(membership.KINDS)),
    "clocks": _names(clocks.KINDS),
    "storm": tuple(FAULTS),
}
"""Named sets of fault kinds. A system gets the kinds that its fault budget allows."""


def without_passive(kinds: Iterable[str]) -> tuple[str, ...]:
    """Return the kinds that have an effect by themselves."""
    return tuple(kind for kind in kinds if not traits_of(kind).is_passive)


def drawn_kinds(kinds: Iterable[str]) -> tuple[str, ...]:
    """Return the kinds to draw. Restarts are drawn as crashes, which `services.plans.restarts` then converts."""
    return tuple(dict.fromkeys("crash" if kind == nodes.RESTART else kind for kind in kinds))


def kinds_of(profile: str) -> tuple[str, ...]:
    """Return the fault kinds of a profile, or of a list such as "crash,partition", in the order of `FAULTS`.

    Raises:
        UsageError: The profile or a kind is unknown. The message lists the valid names.
    """
    if profile in PROFILES:
        return PROFILES[profile]
    names = split_faults(profile, FAULTS) or (profile,)
    for name in names:
        if name == nodes.RESTART:
            raise UsageError(f"{ONLY_FOR_SERVICES}; use crash")
        if name not in FAULTS:
            raise no_such("fault or profile", name, (*PROFILES, *FAULTS))
    return tuple(name for name in FAULTS if name in names)
