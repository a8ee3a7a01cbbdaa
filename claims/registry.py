"""The registry of systems and claims: built-in ones, those of installed plug-ins, and those of a user's modules.

A registered module exports `SYSTEM`, `CLAIMS` (a sequence), or both, or else services. It is found through the
entry-point group `upheld.systems`, or is named on the command line. Its *origin* (dotted name or path)
loads it in any process.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from importlib.metadata import EntryPoint, entry_points
from types import ModuleType
from typing import Final

from ..harness.modules import (
    import_plugin,
    names_built_in,
    names_module,
    names_service,
    names_suite,
    origin_of_file,
    split_origin,
)
from ..harness.system import AS_STATED, System
from ..harness.traits import BUILT_IN_TRAITS, TRAITS_ATTRIBUTE, USER_TRAITS, SystemTraits
from ..histories.errors import NoClaims, UsageError, no_such
from ..usercode.ownership import display_path
from .cap.classes import cap_claims
from .claim import DEFAULT_VARIANTS, Claim, Derived, Trials, ids_matching
from .services.finding import default_service, service_origins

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
    f"{HOME}.replication.quorum",
    f"{HOME}.sharding.orders",
    f"{HOME}.sharding.cache",
    f"{HOME}.sharding.transactions",
    f"{HOME}.sharding.read_committed",
    f"{HOME}.sharding.snapshot",
    f"{HOME}.sharding.directory",
    f"{HOME}.convergence.chat",
    f"{HOME}.convergence.crdts",
    f"{HOME}.convergence.eventual",
)
"""The built-in modules. They are listed here so that a checkout works without being installed."""


@dataclass(frozen=True, kw_only=True)
class Module:
    """The contents of a registered module.

    Attributes:
        origin: Its dotted name, or the absolute path of its file.
        system: Its system, if any.
        claims: Its claims, plus a generated CAP claim if the system defines a partition experiment.
        traits: How to test its system.
    """

    origin: str
    system: System | None
    claims: tuple[Claim, ...]
    traits: SystemTraits


@dataclass(frozen=True)
class Registry:
    """Systems and claims, in the order of their modules.

    Attributes:
        modules: The registered modules.
        problems: One message for each installed plug-in that failed to load.

    Raises:
        UsageError: Two modules define the same system name or claim id.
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
        """Return the system with this name, or the system of this module.

        Raises:
            UsageError: There is no such system; the message suggests similar names.
        """
        services = self._services_in(name)
        module = self._origins.get(default_service(services) if services else origin_of_file(name) or name)
        if module is not None and module.system is not None:
            return module.system
        if name not in self.systems:
            raise no_such("system", name, self.systems)
        return self.systems[name]

    def claim(self, name: str) -> Claim:
        """Return the claim with this id.

        Raises:
            UsageError: There is no such claim; the message suggests similar ids.
        """
        if name not in self.claims:
            raise no_such("claim", name, self.claims)
        return self.claims[name]

    def claims_of(self, system: str) -> tuple[Claim, ...]:
        """Return the claims about a system, in order."""
        return tuple(claim for claim in self.claims.values() if self.system_of(claim) == system)

    def system_of(self, claim: Claim) -> str:
        """Return the name of the system that a claim is about, or "" if it is about several or none."""
        match claim.by:
            case Trials(system=name):
                return name
            case Derived():
                systems = {self.system_of(premise) for premise in self.premises_of(claim)}
                return systems.pop() if len(systems) == 1 else ""
        owner = next(module for module in self.modules if claim in module.claims)
        return owner.system.name if owner.system else ""

    def is_about(self, claim: Claim, variant: str) -> bool:
        """Return whether the claim applies to this variant and its system has the variant."""
        if variant not in claim.variants:
            return False
        if isinstance(claim.by, Trials):
            return variant_to_run(variant) in self.system(claim.by.system).variants
        if variant == "reference" or claim.variants is not DEFAULT_VARIANTS:
            return True
        # The claim does not name this variant itself, so something else must show that it exists.
        if isinstance(claim.by, Derived):
            return any(self.is_about(premise, variant) for premise in self.premises_of(claim))
        system = self.system_of(claim)
        return bool(system) and variant in self.system(system).variants

    def premises_of(self, claim: Claim) -> tuple[Claim, ...]:
        """Return the premises of a derived claim, or () for any other claim.

        Raises:
            UsageError: A premise does not exist; the message suggests similar ids.
        """
        patterns = claim.by.claims if isinstance(claim.by, Derived) else ()
        return tuple(self.claim(name) for each in patterns for name in fnmatch.filter(self.claims, each) or [each])

    def origin_of(self, system: str) -> str:
        """Return the module that defines this system."""
        return next(m.origin for m in self.modules if m.system and m.system.name == self.system(system).name)

    def command_line_origin(self, system: str) -> str:
        """Return the system's module if only the command line names it, or "" if it is built in or installed."""
        origin = self.origin_of(system)
        return "" if origin in BUILT_IN or origin in {point.module for point in _plugins()} else origin

    def origin_of_claim(self, name: str) -> str:
        """Return the module that defines this claim."""
        claim = self.claim(name)
        return next(module.origin for module in self.modules if claim in module.claims)

    def select(self, names: Iterable[str] = ()) -> tuple[Claim, ...]:
        """Return the claims selected by these ids, systems, chapters and modules, each once. No names select all.

        Raises:
            UsageError: A name is unknown, or selects no claim.
        """
        chosen: dict[str, Claim] = {}
        for name in names:
            if not (claims := self._resolve(name)):
                raise NoClaims(f"{display_path(name)} has no claims; define CLAIMS, or {suite_hint(name)}")
            chosen |= {claim.id: claim for claim in claims}
        return tuple((chosen or self.claims).values())

    def expand_short_name(self, name: str, system: str) -> str:
        """Return the id of the claim about `system` that `name` abbreviates, or else `name` itself.

        Raises:
            UsageError: The name matches several claims about the system.
        """
        if self.knows(name):
            return name
        claims = self.claims_of(self.system(system).name)
        matches = ids_matching(name, (claim.id for claim in claims))
        if len(matches) > 1:
            raise UsageError(f"the claim {name!r} is ambiguous; pass one of {', '.join(matches)}")
        return matches[0] if matches else name

    def knows(self, name: str) -> bool:
        """Return whether `name` is a registered claim, system, chapter or module."""
        return name in self.claims or name in self.systems or name in self.chapters or name in self._origins

    @cached_property
    def _origins(self) -> dict[str, Module]:
        return {module.origin: module for module in self.modules}

    def _services_in(self, name: str) -> list[str]:
        """Return the origins of the registered services of a file or module."""
        source = origin_of_file(name) or name
        found = [each for each in self._origins if names_service(each) and split_origin(each)[0] == source]
        return [] if source in self._origins else found

    def _resolve(self, name: str) -> Sequence[Claim]:
        if name in self.claims:
            return (self.claims[name],)
        if name in self.systems:
            return self.claims_of(name)
        if name in self.chapters:
            return [claim for claim in self.claims.values() if claim.chapter == name]
        origin = origin_of_file(name) or name
        if origin in self._origins:
            return self._origins[origin].claims
        if services := self._services_in(name):
            return [claim for each in services for claim in self._origins[each].claims]
        names = [*self.chapters, *self.systems, *self.claims, *self._origins]
        raise no_such("claim, system, chapter or module", name, names)


def suite_hint(name: str) -> str:
    """Return the advice for a file that may hold an implementation of a standard protocol."""
    file = display_path(name) if name.endswith(".py") else "FILE"
    return f"run a conformance suite on it with `upheld conform SUITE {file}` (see `upheld list suites`)"


def variant_to_run(variant: str) -> str:
    """Return the variant to run. `as-stated` has no code of its own, so it runs the reference."""
    return "reference" if variant == AS_STATED else variant


def open_registry(names: Iterable[str] = ()) -> Registry:
    """Return a registry of the built-in modules, the installed plug-ins and the modules among `names`.

    A name that is not a claim, system or chapter is treated as a file path or a dotted module name. A broken plug-in is
    skipped and listed in `Registry.problems`, so that it does not affect unrelated commands.

    If a name selects a conformance suite, the registry has only the named modules, because the claims of a suite have
    the same ids as the built-in claims about its reference.

    Raises:
        UsageError: A named module cannot be imported, or exports neither SYSTEM nor CLAIMS.
    """
    names = tuple(names)
    has_suite = any(names_suite(name) for name in names)
    registry = Registry(() if has_suite else tuple(load(origin) for origin in BUILT_IN))
    for point in () if has_suite else _plugins():
        try:
            registry = Registry((*registry.modules, load(point.module)), registry.problems)
        except UsageError as problem:
            message = f"skipping the plug-in {point.name}: {problem}"
            registry = Registry(registry.modules, (*registry.problems, message))
    origins = [origin_of_file(name) or name for name in names if not registry.knows(name)]
    origins = [each for origin in origins if names_module(origin) for each in service_origins(origin) or [origin]]
    user_modules = [load(origin) for origin in dict.fromkeys(origins) if not registry.knows(origin)]
    return Registry((*registry.modules, *user_modules), registry.problems)


def load(origin: str) -> Module:
    """Import the module at `origin`, at most once.

    Raises:
        UsageError: It cannot be imported, or exports neither SYSTEM nor CLAIMS.
    """
    if services := service_origins(origin):
        origin = default_service(services)
    module = import_plugin(origin)
    system, claims = getattr(module, "SYSTEM", None), getattr(module, "CLAIMS", ())
    if system is None and not claims:
        raise NoClaims(
            f"{display_path(origin)}: exports neither SYSTEM nor CLAIMS; define them or a Service, or {suite_hint(origin)}"
        )
    if system is not None and not isinstance(system, System):
        raise UsageError(
            f"{display_path(origin)}: SYSTEM has type {type(system).__name__}; it must be an upheld.System"
        )
    invalid = [claim for claim in claims if not isinstance(claim, Claim)]
    if invalid:
        raise UsageError(f"{origin}: {invalid[0]!r} in CLAIMS is not an upheld.Claim")
    claims = (*claims, *(cap_claims(system) if system else ()))
    return Module(origin=origin, system=system, claims=claims, traits=_read_traits(module, origin))


def _read_traits(module: ModuleType, origin: str) -> SystemTraits:
    source, _ = split_origin(origin)
    traits: SystemTraits = vars(module).get(
        TRAITS_ATTRIBUTE, BUILT_IN_TRAITS if names_built_in(source) else USER_TRAITS
    )
    # The calibration runs of upheld's own code are not checked, even if a suite tests that code.
    return replace(traits, checks_calibration=not names_built_in(source))


def _plugins() -> list[EntryPoint]:
    """Return the third-party entry points, one per module."""
    points = sorted(entry_points(group=GROUP), key=lambda point: (point.module, point.name), reverse=True)
    return [
        point for module, point in sorted({point.module: point for point in points}.items()) if module not in BUILT_IN
    ]
