"""The operations of a `versioned-kv` history, with what each result says about the revisions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import msgspec

from ...histories.coverage import CoverageEntry
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.outcomes.words import may_mean_failure
from ...histories.values import Map, Value, to_json
from ...specs.objects.versioned.requests import ENTRY_FIELDS, Request, Step, parse_request
from ...specs.objects.versioned.results import result_fields
from ...specs.objects.versioned_kv import VersionedKeyValue
from ..linearizability.prepare import call_of, result_of

NEVER: Final = 1 << 62
"""A position in real time, or a revision, that is later than all others."""

_ENTRY: Final = ENTRY_FIELDS | {"key"}
_STEP_FIELDS: Final[Mapping[str, frozenset[str]]] = {
    "get": _ENTRY | {"count"},
    "range": frozenset({"entries", "count"}),
    "put": frozenset({"previous"}),
    "delete": frozenset({"previous", "deleted"}),
}
_RESULT_FIELDS: Final[Mapping[str, frozenset[str]]] = {
    action: frozenset({"revision", "error", *names})
    for action, names in {
        **_STEP_FIELDS,
        **{action: _STEP_FIELDS[action] | {"succeeded"} for action in ("put", "delete")},
        "txn": {"succeeded", "results"},
        "watch": {"events", "progress"},
        **dict.fromkeys(("grant", "revoke", "compact"), ()),
    }.items()
}
_EVENT: Final = frozenset({"type", "key", "value", "revision", "version", "created", "previous"})
_INTEGERS: Final = frozenset({"revision", "progress", "mod_revision", "create_revision", "version", "count", "deleted"})
_LISTS: Final = frozenset({"entries", "results", "events"})


class StoreOperation(msgspec.Struct, eq=False):
    """An operation that completed or is indeterminate. Instances compare by identity.

    Attributes:
        operation: The operation in the history.
        request: Its request.
        result: The fields of its result, or None if it is indeterminate.
        ended: The position of its completion in real time, or NEVER.
        succeeded: Whether its conditions held, or None if that is unknown.
        steps: The steps that it executed, each with its result. Empty if the branch is unknown.
        writes: Whether it created a revision, or None if that is unknown.
        revision: The store's revision after it, or None if that is unknown. For a watch, the highest one it mentions.
    """

    operation: Operation
    request: Request
    result: Mapping[str, Any] | None = None
    ended: int = NEVER
    succeeded: bool | None = None
    steps: Sequence[tuple[Step, Mapping[str, Any]]] = ()
    writes: bool | None = None
    revision: int | None = None

    @property
    def is_watch(self) -> bool:
        """Whether it delivers events of a watch."""
        return self.request.action == "watch"

    @property
    def latest_start(self) -> int:
        """The highest revision that the store can have had just before the operation took effect."""
        return NEVER if self.revision is None or self.is_watch else self.revision - bool(self.writes)

    @property
    def is_read_only(self) -> bool:
        """Whether its result shows that it left the keys, the leases and the compaction unchanged."""
        if self.result is not None and self.result.get("error") is not None:
            return True
        return self.writes is False and self.request.action not in {"grant", "revoke", "compact"}

    def possible_writes(self) -> Iterator[Step]:
        """Yield the puts and deletes that it may have executed."""
        known = [step for step, _ in self.steps]
        steps = (*self.request.then, *self.request.otherwise) if self.succeeded is None else known
        return (step for step in steps if step.action in {"put", "delete"})


def parse_operations(history: History, model: VersionedKeyValue) -> tuple[list[StoreOperation], list[CoverageEntry]]:
    """Return the operations that matter, in invocation order, and an unchecked entry for each unknown field.

    Raises:
        UsageError: The model lacks an action of the history.
        MalformedHistory: An argument or a result does not have the documented form.
    """
    operations, unknown = [], _UnknownFields(history)
    for operation in history.operations:
        if operation.action not in model.actions:
            raise UsageError(
                f"the model {model.name} has no action {operation.action!r}, which process {operation.process} "
                f"invokes at event {operation.invocation}; it has {', '.join(sorted(model.actions))}"
            )
        if operation.outcome is Kind.FAIL:
            continue
        try:
            each = StoreOperation(operation, parse_request(call_of(model, operation)))
        except MalformedHistory as problem:
            raise problem.located(**history.where(operation.invocation)) from problem
        for name in each.request.unknown_fields:
            unknown.add(f"request.{name}", operation)
        result = result_of(history, model, operation)
        if not isinstance(result, Missing):
            _read_result(each, result, unknown)
        elif operation.action not in {"grant", "revoke", "compact"} and not any(True for _ in each.possible_writes()):
            continue
        operations.append(each)
    return operations, unknown.entries()


def _read_result(each: StoreOperation, result: Value, unknown: _UnknownFields) -> None:
    request, operation = each.request, each.operation
    if request.action != "get" and not isinstance(result, Map | None):
        unknown.add(f"response.{request.action}", operation)
    each.result = fields = unknown.plain(
        result_fields(request.action, result), _RESULT_FIELDS[request.action], operation
    )
    each.ended, each.revision = NEVER if operation.ended is None else operation.ended, fields.get("revision")
    if each.is_watch:
        for event in fields.get("events", ()):
            if event.get("type") not in {"put", "delete"} or "key" not in event or "revision" not in event:
                raise unknown.malformed(
                    'an event needs a "type" of put or delete, a "key" and a "revision"', event, operation
                )
        revisions = [event["revision"] for event in fields.get("events", ())]
        each.writes, each.revision = False, max(each.revision or 0, fields.get("progress", 0), *revisions)
    elif fields.get("error") is not None or request.action in {"grant", "compact"}:
        each.writes = False
    elif request.action != "revoke":
        succeeded = fields.get("succeeded", None if request.conditions and request.action == "txn" else True)
        if isinstance(succeeded, bool):
            steps = request.then if succeeded else request.otherwise
            results = fields.get("results", ()) if request.action == "txn" else [fields]
            each.succeeded, each.steps = succeeded, list(zip(steps, [*results, *[{}] * len(steps)], strict=False))
            effects = {_writes(step, step_result) for step, step_result in each.steps}
            each.writes = True if True in effects else None if None in effects else False
            for step, step_result in each.steps if request.action == "txn" else ():
                for name in step_result.keys() - _STEP_FIELDS[step.action]:
                    unknown.add(f"response.{name}", operation)


def _writes(step: Step, result: Mapping[str, Any]) -> bool | None:
    if step.action == "delete":
        return bool(result["deleted"]) if "deleted" in result else None
    return step.action == "put"


def list_explained_events(history: History, name: str, operations: Sequence[Operation]) -> list[int]:
    """Return the events whose violation may be due to the unknown part `name` of these operations.

    A part of a request, such as an expiry time, could explain any violation. A part of a response may say that its own
    update did not take effect.
    """
    side, _, field = name.partition(".")
    if side == "request":
        return list(history.columns.index.tolist())

    def may_be_refused(result: Value | Missing) -> bool:
        if isinstance(result, Map):
            return result.get(field) is False
        return not isinstance(result, Missing) and may_mean_failure(result)

    return [each.invocation for each in operations if may_be_refused(each.result)]


class _UnknownFields:
    """Validates the shape of results, and collects the fields that the model does not have."""

    def __init__(self, history: History) -> None:
        self._history, self._operations = history, dict[str, list[Operation]]()

    def add(self, name: str, operation: Operation) -> None:
        self._operations.setdefault(name, []).append(operation)

    def plain(self, fields: Mapping[str, Value], known: frozenset[str] | None, operation: Operation) -> dict[str, Any]:
        """Return the fields with dicts for all nested records, which are faster to read than `Map`."""
        plain: dict[str, Any] = {name: fields[name] for name in fields}
        for name, value in plain.items():
            if known is not None and name not in known:
                self.add(f"response.{name}", operation)
            elif name in _INTEGERS and type(value) is not int:
                raise self.malformed(f"{name} must be an integer", value, operation)
            elif name in _LISTS:
                if not isinstance(value, tuple) or not all(isinstance(each, Map) for each in value):
                    raise self.malformed(f"{name} must be a list of objects", value, operation)
                inner = {"entries": _ENTRY, "events": _EVENT}.get(name)
                plain[name] = tuple([self.plain(each, inner, operation) for each in value])
            elif name == "previous" and known is _EVENT and value is not None:
                if not isinstance(value, Map):
                    raise self.malformed("the previous entry of an event must be an object or null", value, operation)
                plain[name] = self.plain(value, _ENTRY, operation)
        return plain

    def malformed(self, rule: str, value: Value, operation: Operation) -> MalformedHistory:
        return MalformedHistory(
            f"{rule}, got {to_json(value)}",
            field="value",
            hint="docs/reference/check-versioned.md lists the results of versioned-kv",
            **self._history.where(operation.completion or operation.invocation),
        )

    def entries(self) -> list[CoverageEntry]:
        """Return the entries."""
        return [
            CoverageEntry(
                kind="field",
                name=name,
                treatment="unchecked",
                reason="versioned-kv does not have it",
                count=len(operations),
                line=self._history.where(operations[0].invocation)["line"],
                ambiguous_events=list_explained_events(self._history, name, operations),
            )
            for name, operations in self._operations.items()
        ]
