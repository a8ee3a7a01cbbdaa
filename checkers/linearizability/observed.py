"""Vacuity detection: counting the results that could have been wrong, which an upheld verdict depends on."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any, Final, cast

import numpy as np
import numpy.typing as npt

from ...histories.event import MISSING, Missing
from ...histories.values import Value, identity, same
from ...specs.model import acknowledgements, get_accepts
from .prepare import OpSignature, Prepared, SignatureTable
from .subhistory import NEVER
from .transitions import outcomes

SAMPLE_SIGNATURES_MAX: Final = 30
"""Maximum number of signatures that are applied to generate sample states."""


def count_informative_results(case: Prepared) -> list[int]:
    """Return, for each subhistory, the number of results that would have been different in some other state."""
    is_informative = _informative_signatures(case.signatures)
    return [
        int(np.count_nonzero(is_informative[subhistory.signature] & (subhistory.ended != NEVER)))
        for subhistory in case.subhistories
    ]


def unread_notes(counts: Sequence[int]) -> tuple[str, ...]:
    """Return a note about the objects that were never read, if there are any."""
    unread = counts.count(0)
    if not unread:
        return ()
    return (f"{unread} of {len(counts)} keys were never read: nothing is proven about them",)


def _informative_signatures(signatures: SignatureTable) -> npt.NDArray[np.bool_]:
    """Return, for each signature, whether some state would have made its result different or impossible.

    A pure operation always reveals the state. An update may return the same result in every state, as a write does.
    This is tested once per action, on sample states that the history's operations lead to.
    """
    acks, states = acknowledgements(signatures.model), tuple(_sample_states(signatures))
    by_action: dict[tuple[str, bool], bool] = {}

    def reveals_state(signature: OpSignature, *, pure: bool) -> bool:
        if isinstance(signature.result, Missing) or signature.optional:
            return False
        if pure or acks.get(signature.call.action) is not None:
            return True
        cache_key = (signature.call.action, signature.result is None)
        if cache_key not in by_action:
            by_action[cache_key] = not _is_constant(
                signatures, signature, states, is_acknowledged=signature.call.action in acks
            )
        return by_action[cache_key]

    return np.array(
        [reveals_state(signature, pure=pure) for signature, pure in zip(signatures, signatures.pure, strict=True)],
        dtype=np.bool_,
    )


def _is_constant(
    signatures: SignatureTable, signature: OpSignature, states: Sequence[Any], *, is_acknowledged: bool
) -> bool:
    """Return whether the operation is an update that gives the same result in all sample states."""
    if signature.result is not None and same(signature.result, signature.call.argument):
        return False
    after = [(state, _results(signatures, state, signature)) for state in states]
    if not all(results and all(same(result, signature.result) for result in results) for _, results in after):
        return False
    return is_acknowledged or any(
        identity(state) != identity(next(iter(outcomes(signatures.model, state, signature)))) for state in states
    )


def _results(signatures: SignatureTable, state: Any, signature: OpSignature) -> list[Value]:
    model = signatures.model
    if (accepts := get_accepts(model)) is not None:
        return [cast("Value", signature.result) for _ in accepts(state, signature.call, signature.result)]
    return [result for _, result in model.step(state, signature.call)]


def _sample_states(signatures: SignatureTable) -> Iterator[Any]:
    """Yield the initial state, and the states reached by applying the first signatures in turn."""
    state = signatures.model.initial()
    yield state
    for signature in islice(signatures, SAMPLE_SIGNATURES_MAX):
        after = list(outcomes(signatures.model, state, OpSignature(signature.call, MISSING)))
        if after:
            state = after[-1]
            yield state
        if get_accepts(signatures.model) is not None:
            yield from outcomes(signatures.model, state, signature)  # for such a model, the state depends on the result
