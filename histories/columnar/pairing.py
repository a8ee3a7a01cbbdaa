"""The operations of a history and their real-time order, computed on columns."""

from __future__ import annotations

import msgspec
import numpy as np
import numpy.typing as npt

from ..event import MISSING, Kind, Operation
from .columns import ABSENT, CODES, KINDS, NO_TIME, Columns, is_among
from .matching import Matcher, Rows, Where, is_ok_read

_INVOKE, _OK, _FAIL, _INFO = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO))


class Pairing(msgspec.Struct, frozen=True, kw_only=True):
    """The client operations as row numbers of `Columns`, in invocation order.

    Attributes:
        invocation: The row of each invocation.
        completion: The row of each completion, or -1 if there is none.
        began: The invocation's position in real-time order.
        ended: The completion's position in real-time order; -1 if pending, since it may take effect at any later time.
        remarks: Remarks for the user, such as events that follow an `info`.
    """

    invocation: Rows
    completion: Rows
    began: Rows
    ended: Rows
    remarks: tuple[str, ...]

    def __len__(self) -> int:
        return len(self.invocation)

    def take(self, selection: npt.NDArray[np.bool_] | Rows) -> Pairing:
        """Return the operations selected by a mask or an index array."""
        names = ("invocation", "completion", "began", "ended")
        return msgspec.structs.replace(self, **{name: getattr(self, name)[selection] for name in names})


def pair(columns: Columns, *, positions: Rows, where: Where) -> Pairing:
    """Pair each process's events in line order. `positions` gives each row's position in real-time order.

    Raises:
        MalformedHistory: A completion has no invocation, or differs from it in action or key; a process has two open
            operations; or an ok read has no value.
    """
    matcher = Matcher(where)
    invocation, completion = matcher.pair(columns)
    began = positions[invocation]
    if np.any(began[1:] < began[:-1]):
        order = np.argsort(began, kind="stable")
        invocation, completion, began = invocation[order], completion[order], began[order]
    ended = positions[completion]
    ended[(completion == ABSENT) | (columns.kind[completion] == _INFO)] = ABSENT
    return Pairing(invocation=invocation, completion=completion, began=began, ended=ended, remarks=matcher.remarks)


def nil_reads(columns: Columns, pairing: Pairing) -> npt.NDArray[np.bool_]:
    """Return a mask of the operations that are ok reads of null."""
    null = {code for code, value in enumerate(columns.values) if value is None}
    ends = pairing.completion
    mask: npt.NDArray[np.bool_] = (ends != ABSENT) & is_ok_read(columns, ends) & is_among(columns.value[ends], null)
    return mask


def operations(columns: Columns, pairing: Pairing) -> tuple[Operation, ...]:
    """Return the operations as objects, in invocation order. A million operations take two or three seconds."""
    begins, has_end = pairing.invocation, pairing.completion != ABSENT
    ends = np.where(has_end, pairing.completion, begins)
    kind = np.where(has_end, columns.kind[ends], _INFO)
    values, nodes = columns.values, columns.nodes
    rows = zip(
        columns.process[begins].tolist(),
        columns.action[begins].tolist(),
        columns.key[begins].tolist(),
        columns.value[begins].tolist(),
        np.where(kind == _OK, columns.value[ends], ABSENT).tolist(),
        kind.tolist(),
        columns.index[begins].tolist(),
        np.where(has_end, columns.index[ends], ABSENT).tolist(),
        pairing.began.tolist(),
        pairing.ended.tolist(),
        columns.session[begins].tolist(),
        columns.node[begins].tolist(),
        np.where(has_end, columns.node[ends], ABSENT).tolist(),
        columns.time[begins].tolist(),
        np.where(has_end, columns.time[ends], NO_TIME).tolist(),
        strict=True,
    )
    decoded = (
        Operation(
            process=columns.processes[process],
            action=columns.actions[action],
            key=None if key == ABSENT else values[key],
            argument=None if argument == ABSENT else values[argument],
            result=MISSING if result == ABSENT else values[result],
            outcome=KINDS[outcome],
            invocation=invocation,
            completion=None if completion == ABSENT else completion,
            began=began,
            ended=None if ended == ABSENT else ended,
            session=columns.processes[process] if session == ABSENT else columns.sessions[session],
            node=(None if responder == ABSENT else nodes[responder]) or (None if receiver == ABSENT else nodes[receiver]),
            invoked_ns=None if invoked == NO_TIME else invoked,
            completed_ns=None if completed == NO_TIME else completed,
            error=columns.errors.get(completion),
        )
        for (
            process, action, key, argument, result, outcome, invocation, completion, began, ended, session, receiver,
            responder, invoked, completed,
        ) in rows
    )  # fmt: skip
    if spellings := columns.spellings:  # with a 16th keyword above, CPython would build a dict for each call
        return tuple(msgspec.structs.replace(each, spelling=spellings.get(each.action)) for each in decoded)
    return tuple(decoded)


def times_go_back(times: Rows) -> bool:
    """Return whether any timestamp is smaller than one on an earlier line."""
    known = times if (is_known := times != NO_TIME).all() else times[is_known]
    return bool((known[1:] < known[:-1]).any())
