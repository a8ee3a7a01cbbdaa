"""The interface that the checkers need from each kind of CRDT."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Hashable
from typing import Any, ClassVar

from ....histories.values import Value
from ...verdict import Anomaly
from .explain import call, explain, show
from .run import Edit, Read, Run


class Kind(ABC):
    """The rules of one kind of CRDT, applied to one run.

    Attributes:
        run: The run. Its values have one of the `types`, and its edits one of the `actions`.
        policy: One of `policies`, or "" for the default.
        has_repeats: Whether edits wrote equal values, so that a value does not identify its edit. Then
            `check_exactly_once` is weaker, and `check_conflicts` does not apply.
        fitting_policies: The policies that explain the run, if `check_conflicts` chooses among several.
        undecided_reason: Why a check that found no violation was not exact, or "".
    """

    types: ClassVar[tuple[type, ...]]
    """The types that a value may have."""
    type_name: ClassVar[str]
    """A phrase for `types`."""
    actions: ClassVar[tuple[str, ...]]
    policies: ClassVar[tuple[str, ...]] = ()

    def __init__(self, run: Run, policy: str = "") -> None:
        self.run = run
        self.policy = policy
        self.has_repeats = False
        self.fitting_policies: list[str] = []
        self.undecided_reason = ""

    @classmethod
    def is_value(cls, value: Value) -> bool:
        """Return whether a value has the type of this kind."""
        return isinstance(value, cls.types)

    @abstractmethod
    def canonical(self, value: Any) -> Hashable:
        """Return a key that is equal for two values if and only if they mean the same."""

    @abstractmethod
    def apply(self, value: Any, edit: Edit) -> Value:
        """Return the value of the sequential type after `edit`."""

    @abstractmethod
    def may_differ(self, edit: Edit, expected: Any, found: Any) -> bool:
        """Return whether a correct library may show `found` after `edit`, as when it releases held-back updates."""

    @abstractmethod
    def check_exactly_once(self) -> Anomaly | None:
        """Return the first value that no resolution of conflicts explains: an update is lost, doubled or invented."""

    @abstractmethod
    def check_conflicts(self) -> Anomaly | None:
        """Return a violation of the rule for concurrent updates. `check_exactly_once` must have passed."""

    def observed_edits(self) -> list[tuple[Edit, Read]]:
        """Return each edit whose effect can be told from that of held-back updates, with the read after it."""
        return [
            (edit, edit.after)
            for edit in self.run.edits
            if edit.after is not None and not (self.has_repeats and edit.before.uncertain)
        ]

    def check_local_effects(self) -> Anomaly | None:
        """Return the first edit that did not change its replica's value as the sequential type would."""
        for edit, after in self.observed_edits():
            expected = self.apply(edit.before.value, edit)
            if self.canonical(expected) == self.canonical(after.value):
                continue
            if self.has_repeats or not self.may_differ(edit, expected, after.value):
                return self._wrong_effect(edit, expected, after)
        return None

    def _wrong_effect(self, edit: Edit, expected: Value, after: Read) -> Anomaly:
        headline = f"After {call(edit)}, {after.node} must show {show(expected)}; it shows {show(after.value)}."
        because = "An edit changes the value at its own replica as it would without replication."
        return explain(self.run, "wrong-local-effect", headline, [after], edit.bit, because)
