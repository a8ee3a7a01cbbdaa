"""The stronger readings of the loose names `read-your-writes` and `monotonic-reads`.

Each guarantee alone lets writes take effect in any order, but many who use these names expect a write to replace what
its session has written or read. An id such as `session.read-your-writes` has only the meaning that the lattice gives it.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ..histories.coverage import CoverageEntry
from ..histories.history import History
from .advice import Advice
from .causality.witness import CausalWitness
from .consistency import ConsistencyCheck
from .coverage import weaker_reading_entry
from .reads_from.relation import NotApplicable
from .sessions.decision import decide_guarantees
from .sessions.guarantees import MODELS, Guarantees
from .sessions.witness import SessionWitness
from .verdict import Refuted, Upheld, Verdict
from .visibility.decision import VisibilitySearch
from .visibility.stage import BRIEF_STEPS_DIVISOR

_READINGS: Final = (
    (False, "if a session's writes to a key take effect in order", "session.three.global"),
    (True, "if a write replaces what its session has read of the key", "causal.convergence"),
)
"""Whether writes must follow reads, the description of that reading, and a model that includes it."""


def find_reordered_writes(check: ConsistencyCheck, name: str, upheld: Upheld) -> CoverageEntry | None:
    """Return an entry if the guarantee `name` is upheld only with the writes to some key out of order."""
    if isinstance(upheld.witness, CausalWitness):
        return None
    for follows_reads, reading, model in _READINGS:
        wanted = replace(MODELS[name][0], monotonic_writes=True, writes_follow_reads=follows_reads)
        if isinstance(_decide(check, check.history, name, wanted, upheld), Upheld):
            continue
        # A store with a version for each key has no one order of all writes, so the violation must show in one key.
        for part in _split_by_key(check.history):
            verdict = _decide(check, part, name, wanted, upheld)
            if isinstance(verdict, Refuted):
                allow = Advice("pass", "consistency", name)
                forbid = Advice("pass", "consistency", model)
                return weaker_reading_entry(reading, verdict.anomaly.explanation[0], allow, forbid)
    return None


def _decide(check: ConsistencyCheck, history: History, name: str, wanted: Guarantees, upheld: Upheld) -> Verdict | None:
    """Decide the guarantees with the checker that has upheld the weaker reading, or return None if it does not apply."""
    if isinstance(upheld.witness, SessionWitness):
        return decide_guarantees(history, wanted, check.outside)
    try:
        search = VisibilitySearch(history, check.model, outside=check.outside)
    except NotApplicable:
        return None
    return search.decide(name, check.steps_max or search.default_steps() // BRIEF_STEPS_DIVISOR, wanted)


def _split_by_key(history: History) -> list[History]:
    """Return the history of each key, or the whole history if some operation has no key and may concern any."""
    parts = history.by_key()
    return [history] if any(key is None for key, _ in parts) else [part for _, part in parts]
