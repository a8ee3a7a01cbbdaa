"""Keeps a saved failure from passing only because upheld has changed.

A release may change what a plan does, so a failure can vanish from its replay while the bug remains. A fix changes the
run too, so a difference alone shows nothing. The digest of the user's code tells the two cases apart.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

import msgspec

from ...histories.acceptance import Gap, is_accepted
from ..plan import Expectation
from .source import runtime_digest

OUTDATED: Final[Gap] = ("run", "outdated")

UNKNOWN_CODE: Final = "upheld has changed since the run was saved, and cannot tell whether your code has"
ACCEPT_ADVICE: Final = (
    'If you have fixed it, accept the replay with `--accept outdated`, or `accept="outdated"` in a test.'
)


class Outdated(msgspec.Struct, frozen=True):
    """Why the replay of a saved failure is undecided, although it shows no failure.

    Attributes:
        reason: What has changed since the failure was saved.
        search: The command that searches for the failure again, or "" if only the user's test can.
    """

    reason: str
    search: str


def explain_if_outdated(
    expect: Expectation, own_code: str, accept: Collection[str], *, has_other_platform: bool
) -> str:
    """Return why a replay that differs from a saved failure is no evidence of a fix, or "" if it may be.

    Args:
        expect: What the saved plan expects.
        own_code: The digest of the user's code that has just run.
        accept: The names that the user accepts.
        has_other_platform: Whether the version of Python or Go, or the processor, has changed.
    """
    if is_accepted(*OUTDATED, accept):
        return ""
    if expect.is_outdated:
        return UNKNOWN_CODE
    if expect.code != own_code:
        return ""
    if expect.runtime != runtime_digest():
        return "upheld has changed since the run was saved, and your code has not"
    if has_other_platform:
        return "Python, Go or the processor has changed since the run was saved, and your code has not"
    return ""  # The fix may be in a library, an installed program or a file that the digest does not cover.


def explain_outdated(outdated: Outdated | None) -> tuple[str, ...]:
    """Return the reason and the next steps as sentences."""
    if outdated is None:
        return ()
    search = f"run `{outdated.search}`" if outdated.search else "run the test that found it"
    return outdated.reason, f"To search for the failure again, {search}.", ACCEPT_ADVICE
