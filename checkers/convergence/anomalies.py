"""The explanations that the set and convergence checkers share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, to_json
from ..operation_table import format_operation_table
from ..verdict import Anomaly
from .collection import format_elements
from .losses import Extent, Loss

__all__ = ["build_anomaly", "explain_loss", "extent_of", "format_extent", "format_place", "format_share"]


def build_anomaly(
    kind: str,
    headline: str,
    operations: Sequence[Operation],
    history: History,
    *,
    closing: Sequence[str],
    remarks: Mapping[int, str] = MappingProxyType({}),
    element: Value | Missing = MISSING,
    beside: Sequence[Operation] = (),
) -> Anomaly:
    """Return an anomaly whose explanation lists the operations in real-time order.

    Args:
        kind: The anomaly's kind.
        headline: The violation, in one sentence.
        operations: The operations that prove it.
        history: The checked history.
        closing: The lines after the operations. The last one gives the extent.
        remarks: Comments on operations, by invocation index.
        element: The element in question, which a shortened result still shows.
        beside: Further operations that help to explain the violation.
    """
    proof = {each.invocation: each for each in operations}
    context = tuple(each for each in beside if each.invocation not in proof)
    listed = sorted((*proof.values(), *context), key=lambda each: each.began)
    summary = headline if isinstance(element, Missing) else to_json(element)
    explanation = (headline, *format_operation_table(listed, history, remarks, summary=summary), *closing)
    return Anomaly(kind, explanation, (*proof.values(), *context), beside=context)


def extent_of(anomaly: Anomaly) -> dict[str, str]:
    """Return the closing sentence of an anomaly from `build_anomaly`, as evidence for the verdict."""
    return {"extent": anomaly.explanation[-1]}


def format_place(read: Operation) -> str:
    """Return where a read was made, as in ` of "x" at n1` or ` by process 3`."""
    key = "" if read.key is None else f" of {to_json(read.key)}"
    return f"{key} at {read.node}" if read.node else f"{key} by process {read.process}"


def format_share(count: int, total: int, noun: str, singular: str, plural: str) -> str:
    """Return a phrase such as `1 of 5 reads is wrong`, with the predicate that agrees with `count`."""
    return f"{count:,} of {total:,} {noun}{'s' * (total != 1)} {singular if count == 1 else plural}"


def format_extent(extent: Extent, read_name: str) -> str:
    """Return the sentence that says how many writes are lost, and how many reads lack them."""
    lost = format_share(extent.lost_count, extent.acknowledged, "acknowledged write", "is lost", "are lost")
    acknowledged = [each.update.argument for each in extent.lost if each.update.outcome is Kind.OK]
    lost += f" ({format_elements(acknowledged)})" if len(acknowledged) > 1 else ""
    if observed := sum(each.update.outcome is not Kind.OK for each in extent.lost):
        writes = f"{observed:,} indeterminate write{'s' * (observed > 1)} that a read returned"
        lost = f"{lost}, and {writes}" if extent.lost_count else f"{writes} {'are' if observed > 1 else 'is'} lost"
    return f"{lost}; {format_share(len(extent.losses), extent.reads, read_name, 'is', 'are')} incomplete."


def explain_loss(
    kind: str, loss: Loss, read_name: str, history: History, *, closing: Sequence[str], other: Operation | None = None
) -> Anomaly:
    """Return the anomaly of a read that misses an update. `other` is a read that reflects the update, if any."""
    required, read = loss.required, loss.read.operation
    update, element = required.update, to_json(required.update.argument)
    has, lacks = f"contains {element}", f"lacks {element}"
    known = "acknowledged" if required.observed_by is None else "returned by a read"
    subject = f"{element} was {known}" if required.is_add else f"The removal of {element} was acknowledged"
    place, verb = f"the {read_name}{format_place(read)}", "lacks" if required.is_add else "contains"
    is_before = required.observed_by is None or required.observed_by.precedes(read)
    headline = f"{subject} before {place}, which {verb} it:" if is_before else f"{subject}, but {place} {verb} it:"
    witnesses = [each for each in (required.observed_by or other,) if each is not None]
    remarks = {each.invocation: has if required.is_add else lacks for each in witnesses}
    remarks[read.invocation] = lacks if required.is_add else has
    operations = (update, *required.because, read, *witnesses)
    return build_anomaly(kind, headline, operations, history, closing=closing, remarks=remarks, element=update.argument)
