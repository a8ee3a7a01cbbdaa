"""Detection of single session guarantees that no results of a history's reads could have violated."""

from __future__ import annotations

from ..sessions.guarantees import Guarantees
from .accesses import AccessIndex


def is_vacuous(index: AccessIndex, wanted: Guarantees) -> bool:
    """Return whether `wanted` is a single guarantee, and no session has the operations that it relates.

    Monotonic writes also needs a read that can show two updates at once.
    """
    if len(wanted.names) != 1:
        return False
    shows_several = index.accesses.data_type in {"counter", "siblings"}
    shows_several |= any(len(each.results) > 1 for each in index.items)
    updated, read = dict[int, set[int]](), dict[int, set[int]]()
    for access in index.items:
        own, seen = updated.setdefault(access.session, set()), read.setdefault(access.session, set())
        cells = {cell for cell in access.results if index.updates[cell]}
        if access.is_update:
            is_related = (wanted.monotonic_writes and shows_several and own) or (wanted.writes_follow_reads and seen)
            own.update(() if access.operation.is_pending else (access.cell,))
        else:
            is_related = (wanted.read_your_writes and own & cells) or (wanted.monotonic_reads and seen & cells)
            seen.update(cells)
        if is_related:
            return False
    return True
