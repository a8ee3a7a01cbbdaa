"""The names that Jepsen, Elle and Adya use for consistency models and anomalies, and common abbreviations.

See docs/reference/check-consistency.md.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ...histories.errors import UsageError
from .models import MODELS
lazy from .vocabulary import ANOMALIES

_SYNONYMS: Final[Mapping[str, tuple[str, ...]]] = {
    "read-uncommitted": ("pl-1", "ru"),
    "read-committed": ("pl-2", "rc"),
    "monotonic-atomic-view": ("mav",),
    "cursor-stability": ("pl-cs", "cs"),
    "read-atomic": ("ra",),
    "update-atomic": ("rola",),
    "causal": ("causal-cerone",),
    "consistent-view": ("pl-2+",),
    "snapshot.parallel": ("parallel-snapshot-isolation", "psi"),
    "snapshot": ("snapshot-isolation", "pl-si", "si"),
    "snapshot.strong-session": ("strong-session-snapshot-isolation",),
    "snapshot.strong": ("strong-snapshot-isolation",),
    "repeatable-read": ("pl-2.99", "rr"),
    "update-serializable": ("pl-3u",),
    "serializable": ("conflict-serializable", "view-serializable", "1sr", "pl-3", "ser", "serializability"),
    "serializable.strong-session": ("strong-session-serializable", "session-serializable"),
    "serializable.strict": ("strict-serializable", "strong-serializable", "pl-ss", "sser", "strict-serializability"),
}

_SINGLE_OBJECT_SYNONYMS: Final[Mapping[str, tuple[str, ...]]] = {
    "session.read-your-writes": ("read-your-writes", "ryw"),
    "session.monotonic-reads": ("monotonic-reads", "mr"),
    "session.monotonic-writes": ("monotonic-writes", "mw"),
    "session.writes-follow-reads": ("writes-follow-reads", "wfr"),
    "fifo.pram": ("pram",),
    "sequential": ("sequential",),
    "linearizable": ("linearizable",),
}
"""The models of Jepsen's map that are not isolation levels. For its `causal`, see `causal_name`."""

_BETWEEN: Final[Mapping[tuple[str, str], tuple[str, ...]]] = {
    ("read-committed", "consistent-view"): ("monotonic-view", "pl-2l"),
    ("read-committed", "snapshot"): ("monotonic-snapshot-read", "pl-msr"),
    ("consistent-view", "snapshot"): ("forward-consistent-view", "pl-fcv"),
    ("read-uncommitted", "read-committed.monotonic"): ("strong-session-read-uncommitted", "strong-session-pl-1"),
    ("read-committed", "read-committed.monotonic"): ("strong-session-read-committed", "strong-session-pl-2"),
    ("read-uncommitted", "snapshot.strong"): ("strong-read-uncommitted", "strong-pl-1"),
    ("read-committed", "snapshot.strong"): ("strong-read-committed", "strong-pl-2"),
}
"""Elle's models that upheld does not have, by the next weaker and the next stronger level."""

_ANOMALY_SYNONYMS: Final = {
    "internal": "internal-read",
    "duplicate-elements": "duplicate-element",
    "aborted-read": "g1a",
    "intermediate-read": "g1b",
    "read-skew": "g-single",
}


def anomaly_named(name: str) -> str | None:
    """Return the kind of anomaly with this name here or in Elle, or None.

    Elle says `-process` for `-session`, and marks cycles without predicates with `-item`. Here only G2 has both names.
    """
    if _plain(name) == "g2":
        return "G2"
    word = _plain(name).replace("-item", "").replace("-process", "-session")
    word = _ANOMALY_SYNONYMS.get(word, word)
    return next((kind for kind in ANOMALIES if kind.lower().replace("-item", "") == word), None)


def _plain(name: str) -> str:
    return name.lower().removeprefix(":").replace("_", "-").replace(" ", "-")


def model_named(name: str) -> str | None:
    """Return the id of the model with this name in Jepsen's map, or else the result of `isolation_level_named`."""
    for model, names in _SINGLE_OBJECT_SYNONYMS.items():
        if _plain(name) in names:
            return model
    return isolation_level_named(name)


def isolation_level_named(name: str) -> str | None:
    """Return the id of the level with this name in Elle, or with this id after `isolation.`, or None.

    Raises:
        UsageError: Elle has this model, but upheld does not.
    """
    word = _plain(name).removeprefix("isolation.")
    for (weaker, stronger), names in _BETWEEN.items():
        if word in names:
            raise UsageError(
                f"upheld does not check {name}; check the weaker isolation.{weaker} or the stronger isolation.{stronger}"
            )
    level = "isolation." + next((level for level, names in _SYNONYMS.items() if word in names), word)
    return level if level in MODELS and word != "causal" else None  # `causal` is a family of its own
