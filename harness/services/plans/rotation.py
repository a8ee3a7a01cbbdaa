"""The styles among which the seeds of a service rotate.

Two are its own, and time the calls by the outages: `turns` and `classic-outages`. The latter are evenly spaced, so that
a campaign soon gets one from any first seed. Of the styles for nodes, `dense` is left out because others have its
outages too, and `message-kinds` because a service has only the messages of its transport.

For an application, the style `steps` replaces all these in the first runs of a campaign; see `trials`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

STEPS: Final = "steps"
TURNS: Final = "turns"
CLASSIC_OUTAGES: Final = "classic-outages"

ROTATION: Final = (
    CLASSIC_OUTAGES,
    "between-syncs",
    TURNS,
    "slow-input",
    CLASSIC_OUTAGES,
    "",
    TURNS,
    TURNS,
    CLASSIC_OUTAGES,
    "late-messages",
    "replayed-messages",
    CLASSIC_OUTAGES,
    "between-syncs",
    TURNS,
    "slow-input",
    CLASSIC_OUTAGES,
    "",
    TURNS,
    TURNS,
    CLASSIC_OUTAGES,
    "rare-events",
    "replayed-messages",
)
"""The styles of consecutive seeds. "" is the default style."""


def style_of(seed: int, kinds: Sequence[str]) -> str:
    """Return the style whose turn it is at this seed, for plans with these kinds of fault."""
    style = ROTATION[seed % len(ROTATION)]
    if style == "replayed-messages" and "duplication" not in kinds:  # it would only repeat `late-messages`
        return TURNS
    return style


def count_classic_seeds(seed: int) -> int:
    """Return how many of the earlier seeds have the style `classic-outages`."""
    periods, position = divmod(seed, len(ROTATION))
    return periods * ROTATION.count(CLASSIC_OUTAGES) + ROTATION[:position].count(CLASSIC_OUTAGES)
