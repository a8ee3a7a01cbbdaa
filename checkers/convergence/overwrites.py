"""Finds an overwrite that the final reads have lost. Eventual visibility allows that, but `eventual` may not mean to."""

from __future__ import annotations

from collections.abc import Sequence
from math import inf

from ...histories.coverage import CoverageEntry
from ...histories.event import Missing, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..advice import Advice
from ..coverage import weaker_reading_entry
from ..fault_pairing import is_fault_event, words_of
from ..grouping import by_key, element_of, group_by
from ..verdict import Upheld
from .anomalies import format_place
from .covering import last_by_replica, prove_removal
from .faults import position_of
from .final_reads import with_final_actions
from .map_reads import is_map, values_of
from .maps import MapRecord
from .registers import RegisterRecord


def find_lost_overwrite(history: History, upheld: Upheld) -> CoverageEntry | None:
    """Return an entry if all values of a final read were overwritten at the replicas that had taken them.

    Writes at different replicas are not compared, because with skewed clocks the earlier one may win. `upheld` is the
    verdict on eventual visibility.
    """
    if "writes" not in upheld.evidence:  # sets, counters and lists have none
        return None
    history = with_final_actions(history)
    if is_map(history, {each.action for each in history.operations}):
        record = MapRecord(history, is_initial_known=True)
        writes: Sequence[Operation] = record.operations.puts
        finals = [(read, values_of(read)) for read, *_ in record.finals.values()]
    else:
        registers = RegisterRecord(history)
        writes = registers.writes
        finals = [
            (read, (read.result,)) for read, *_ in registers.finals.values() if not isinstance(read.result, Missing)
        ]
    by_value = group_by(writes, element_of)
    last = {key: last_by_replica(each) for key, each in by_key(_before_clock_faults(writes, history)).items()}
    for read, values in finals:
        key = identity(read.key)
        proofs = [prove_removal(by_value.get((key, identity(value)), ()), last.get(key, {}), ()) for value in values]
        if proofs and all(proofs):
            overwrite = proofs[0][0]
            place = "by its own writer" if overwrite.node is None else f"at {overwrite.node}"
            loss = (
                f"The final read{format_place(read)} returned {to_json(values[0])}, "
                f"which was overwritten with {to_json(overwrite.argument)} {place}"
            )
            allow = Advice("pass", "consistency", upheld.consistency)
            return weaker_reading_entry("if a replica's writes to a key take effect in order", loss, allow)
    return None


def _before_clock_faults(writes: Sequence[Operation], history: History) -> list[Operation]:
    """Return the writes that completed before any clock fault. After one, a replica may stamp a later write as older."""
    faults = (each for each in history.nemesis() if is_fault_event(each) and "clock" in words_of(each.action))
    first = min((position_of(history, each.index, each.time) for each in faults), default=inf)
    completed = ((each, each.completion) for each in writes)
    return [each for each, end in completed if end is not None and position_of(history, end, each.completed_ns) < first]
