"""The name `causal` in a list of consistency models, and its meaning in saved runs.

`causal` requires causal memory or causal convergence (`checkers.causal_rule`). In a run that was saved without a
`causal_revision`, it requires all variants, as `causal.*` does. The name may be in the user's checker, to which a replay
cannot pass options, so `using_causal_revision` selects the meaning for a whole block.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from .lattice import family

CAUSAL: Final = "causal"

CAUSAL_REVISION: Final = ContextVar("causal_revision", default=1)


@contextmanager
def using_causal_revision(revision: int) -> Iterator[None]:
    """Give `causal` the meaning that it has in a saved run with this revision."""
    token = CAUSAL_REVISION.set(revision)
    try:
        yield
    finally:
        CAUSAL_REVISION.reset(token)


def required_models(names: str) -> tuple[str, ...]:
    """Return the distinct ids that comma-separated names require. `causal` stays one requirement."""
    required: list[str] = []
    for name in map(str.strip, names.split(",")):
        is_causal = name.lower() == CAUSAL and CAUSAL_REVISION.get() > 0
        required += [CAUSAL] if is_causal else family(name)
    return tuple(dict.fromkeys(required))


def upgrade_names(names: str) -> str:
    """Return today's spelling of comma-separated names that were saved without a `causal_revision`."""
    return ",".join("causal.*" if name.strip().lower() == CAUSAL else name for name in names.split(","))
