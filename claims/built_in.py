"""Finds the built-in claims that apply to a kept run. It imports no plug-in, and nothing that the run names."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any

import msgspec

from ..histories.errors import UsageError, no_such
from ..usercode.blame import format_exception
from .claim import Claim, Trials, ids_matching
from .registry import BUILT_IN, load
lazy from .conformance.catalog import suite_named
lazy from .conformance.description import SuiteDescription, make_placeholder
lazy from .conformance.exceptions import with_exception_claim
lazy from .conformance.services import claims_for_service
lazy from .exhaustive.builtin_scopes import SCOPES


def find_recorded_claim(name: str, system: str | None, suite: Mapping[str, Any] | None) -> Claim | None:
    """Return the claim that a run of this system or suite was checked against, or None if it is not built in."""
    claims = _claims_of_chapters() if suite is None else _claims_of_suite(msgspec.json.encode(suite))
    found = next((claim for claim in claims if claim.id == name), None)
    if found is None or not isinstance(found.by, Trials):
        return None
    # A suite, or a user's system, may have another claim with the same id.
    return found if suite is not None or found.by.system == system else None


def select_claims(name: str, system: str | None, suite: Mapping[str, Any] | None) -> list[Claim]:
    """Return the claims with this id, pattern or last part of an id. Those of the run's suite or system come first.

    Raises:
        UsageError: No built-in claim that a run can decide has this name.
    """
    of_chapters = {claim.id: claim for claim in _claims_of_chapters() if isinstance(claim.by, Trials)}
    if suite is None:
        own = {key: each for key, each in of_chapters.items() if getattr(each.by, "system", None) == system}
    else:
        own = {claim.id: claim for claim in _claims_of_suite(msgspec.json.encode(suite))}
    for claims in (own, of_chapters):
        if ids := ids_matching(name, claims):
            return [claims[each] for each in ids]
    if any(claim.id == name for claim in _claims_of_chapters()):
        raise UsageError(f"no single run decides {name}; run `upheld verify {name}`")
    raise no_such("built-in claim", name, own | of_chapters)


def _claims_of_chapters() -> Iterator[Claim]:
    """Yield the claims of the built-in modules, each of which is imported only when the search reaches it."""
    for origin in BUILT_IN:
        yield from load(origin).claims
    for scopes in SCOPES.values():  # Some claims are only for model checking.
        yield from (each for scope in scopes for each in scope.claims if isinstance(each, Claim))


@lru_cache(maxsize=8)
def _claims_of_suite(encoded: bytes) -> Sequence[Claim]:
    """Return the claims of a suite for the implementation with this description."""
    try:
        description = msgspec.json.decode(encoded, type=SuiteDescription)
        _, claims = suite_named(description.name).build("kept", make_placeholder(description))
        return claims_for_service(claims) if description.is_service else with_exception_claim(claims)
    except Exception as error:  # the description comes from a file, and may hold any value
        problem = str(error) if isinstance(error, UsageError) else format_exception(error)
        raise UsageError(f"the description of the run's suite is invalid: {problem}") from error
