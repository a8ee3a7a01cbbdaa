"""Which systems and claims there are: ours, those of installed plug-ins, and those of modules that a user names.

A module that is registered exports `SYSTEM`, `CLAIMS` (a sequence), or both. It is found through the entry-point group
`upheld.systems`, or by its name or file on the command line. Its *origin* finds it again in any process.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from importlib.metadata import EntryPoint, entry_points
from typing import Final

from ..harness.modules import as_typed, import_plugin, is_module, origin_of_file
from ..harness.system import AS_STATED, System
from ..histories.errors import UsageError, no_such
from .cap.classes import class_claims
from .claim import Claim, Derived, Trials

GROUP: Final = "upheld.systems"
"""The entry-point group of plug-ins."""

HOME: Final = __name__.rpartition(".")[0]
BUILT_IN: Final = (
    f"{HOME}.cap.theorem",
    f"{HOME}.cap.chooser",
    f"{HOME}.cap.feed",
    f"{HOME}.cap.bank",
    f"{HOME}.consensus.raft",
    f"{HOME}.consensus.paxos",
    f"{HOME}.consensus.multipaxos",
    f"{HOME}.replication.catalog",
    f"{HOME}.replication.profiles",
    f"{HOME}.sharding.orders",
    f"{HOME}.sharding.cache",
    f"{HOME}.sharding.transactions",
    f"{HOME}.sharding.directory",
    f"{HOME}.convergence.chat",
    f"{HOME}.convergence.crdts",
    f"{HOME}.convergence.eventual",
)
"""Our own modules, for a checkout that is on the path without being installed."""


@dataclass(frozen=True, kw_only=True)
class Module:
    """What a module registers.

    Attributes:
        origin: its dotted name, or the absolute path of its file.
        system: the system that it has, if any.
        claims: what it says, and what is said of every system that names an experiment (`cap.classes`).
    """

    origin: str
    system: System | None
    claims: tuple[Claim, ...]


@dataclass(frozen=True)
class Registry:
    """Systems and claims, in the order of their modules.

    Attributes:
        modules: where they come from.
        problems: why installed plug-ins are not among them.

    Raises:
        UsageError: two modules have a system of the same name, or a claim of the same id.
    """

    modules: tuple[Module, ...]
    problems: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        seen: dict[str, str] = {}
        for module in self.modules:
            names = [f"system {module.system.name!r}"] if module.system else []
            for name in names + [f"claim {claim.id!r}" for claim in module.claims]:
                if name in seen:
                    raise UsageError(f"{seen[name]} and {module.origin} both have a {name}; rename one of them")
                seen[name] = module.origin

    @cached_property
    def systems(self) -> dict[str, System]:
        """All systems, by name."""
        return {module.system.name: module.system for module in self.modules if module.system}

    @cached_property
    def claims(self) -> dict[str, Claim]:
        """All claims, by id."""
        return {claim.id: claim for module in self.modules for claim in module.claims}

    @cached_property
    def chapters(self) -> tuple[str, ...]:
        """The chapters that have claims."""
        return tuple(dict.fromkeys(claim.chapter for claim in self.claims.values()))

    def system(self, name: str) -> System:
        """The system of that name, or of that module.

        Raises:
            UsageError: there is none; the text names those that are near.
        """
        module = self._origins.get(origin_of_file(name) or name)
        if module is not None and module.system is not None:
            return module.system
        if name not in self.systems:
            raise no_such("system", name, self.systems)
        return self.systems[name]

    def claim(self, name: str) -> Claim:
        """The claim with that id.

        Raises:
            UsageError: there is none; the text names those that are near.
        """
        if name not in self.claims:
            raise no_such("claim", name, self.claims)
        return self.claims[name]

    def claims_of(self, system: str) -> tuple[Claim, ...]:
        """What is said about a system, in order."""
        return tuple(claim for claim in self.claims.values() if self.system_of(claim) == system)

    def system_of(self, claim: Claim) -> str:
        """The name of the system that a claim is about; "" for one about several, and for an examination about none."""
        match claim.by:
            case Trials(system=name):
                return name
            case Derived():
                systems = {self.system_of(premise) for premise in self.premises_of(claim)}
                return systems.pop() if len(systems) == 1 else ""
        home = next(module for module in self.modules if claim in module.claims)
        return home.system.name if home.system else ""

    def is_about(self, claim: Claim, variant: str) -> bool:
        """Whether the claim says something about that variant, and its system has it."""
        if variant not in claim.variants:
            return False
        return not isinstance(claim.by, Trials) or behaves_as(variant) in self.system(claim.by.system).variants

    def premises_of(self, claim: Claim) -> tuple[Claim, ...]:
        """What a claim is derived from, if it is.

        Raises:
            UsageError: there is no such claim; the text names those that are near.
        """
        wanted = claim.by.claims if isinstance(claim.by, Derived) else ()
        return tuple(self.claim(name) for each in wanted for name in fnmatch.filter(self.claims, each) or [each])

    def origin_of(self, system: str) -> str:
        """The module that has this system."""
        return next(m.origin for m in self.modules if m.system and m.system.name == self.system(system).name)

    def named_by_user(self, system: str) -> str:
        """The module of this system, where nothing but a command line names it; "" where it is ours or installed."""
        origin = self.origin_of(system)
        return "" if origin in {*BUILT_IN, *(point.module for point in _plugins())} else origin

    def origin_of_claim(self, name: str) -> str:
        """The module that makes this claim."""
        wanted = self.claim(name)
        return next(module.origin for module in self.modules if wanted in module.claims)

    def select(self, names: Iterable[str] = ()) -> tuple[Claim, ...]:
        """The claims with these ids, and those of these systems, chapters and modules, each once; of no names, all.

        Raises:
            UsageError: a name means nothing here; the text names those that are near.
        """
        chosen = [claim for name in names for claim in self._meant(name)]
        return tuple({claim.id: claim for claim in chosen or self.claims.values()}.values())

    def knows(self, name: str) -> bool:
        """Whether this is a claim, a system, a chapter or a module here."""
        return name in self.claims or name in self.systems or name in self.chapters or name in self._origins

    @cached_property
    def _origins(self) -> dict[str, Module]:
        return {module.origin: module for module in self.modules}

    def _meant(self, name: str) -> Sequence[Claim]:
        if name in self.claims:
            return (self.claims[name],)
        if name in self.systems:
            return self.claims_of(name)
        if name in self.chapters:
            return [claim for claim in self.claims.values() if claim.chapter == name]
        origin = origin_of_file(name) or name
        if origin in self._origins:
            return self._origins[origin].claims
        known = [*self.claims, *self.systems, *self.chapters, *self._origins]
        raise no_such("claim, system, chapter or module", name, known)


def behaves_as(variant: str) -> str:
    """The variant whose behaviour decides what is derived for this one."""
    return "reference" if variant == AS_STATED else variant


def open_registry(names: Iterable[str] = ()) -> Registry:
    """All that is known: our own modules, installed plug-ins, and what these names say.

    A name that is no claim, system or chapter is taken for a module: the path of a file, or a dotted name. A plug-in that is
    broken is left out, and is a problem of the registry; nobody who did not ask for it should suffer from it.

    Raises:
        UsageError: a module that was named cannot be imported, or exports neither SYSTEM nor CLAIMS.
    """
    standing = Registry(tuple(load(origin) for origin in BUILT_IN))
    for point in _plugins():
        try:
            standing = Registry((*standing.modules, load(point.module)), standing.problems)
        except UsageError as problem:
            told = f"the plug-in {point.name} is left out: {problem}"
            standing = Registry(standing.modules, (*standing.problems, told))
    named = [origin_of_file(name) or name for name in names if not standing.knows(name)]
    more = [load(origin) for origin in dict.fromkeys(named) if is_module(origin) and not standing.knows(origin)]
    return Registry((*standing.modules, *more), standing.problems)


def load(origin: str) -> Module:
    """The module at that origin, imported once.

    Raises:
        UsageError: it cannot be imported, or exports neither SYSTEM nor CLAIMS.
    """
    module = import_plugin(origin)
    system, claims = getattr(module, "SYSTEM", None), getattr(module, "CLAIMS", ())
    if system is None and not claims:
        raise UsageError(f"{as_typed(origin)}: exports neither SYSTEM nor CLAIMS")
    if system is not None and not isinstance(system, System):
        raise UsageError(
            f"{as_typed(origin)}: SYSTEM is a {type(system).__name__}; it should be a harness.system.System"
        )
    strangers = [claim for claim in claims if not isinstance(claim, Claim)]
    if strangers:
        raise UsageError(f"{origin}: {strangers[0]!r} in CLAIMS is no claims.claim.Claim")
    return Module(origin=origin, system=system, claims=(*claims, *(class_claims(system) if system else ())))


def _plugins() -> list[EntryPoint]:
    """The entry points of others, one for each module."""
    found = sorted(entry_points(group=GROUP), key=lambda point: (point.module, point.name), reverse=True)
    return [
        point for module, point in sorted({point.module: point for point in found}.items()) if module not in BUILT_IN
    ]
