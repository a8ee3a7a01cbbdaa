"""Checking a recorded history under each plausible meaning of its version numbers.

The strict meanings are tried first. The history is refuted only if the lenient ones are refuted too.

See docs/reference/check-versioned.md.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any, Final, NamedTuple

import msgspec

from ...histories.coverage import CoverageEntry
from ...histories.event import MISSING, Missing
from ...histories.field_names import UNLOGGED_VALUE
from ...histories.history import History
from ...specs.model import Model
from ...specs.objects.versioned_kv import VersionedKeyValue
from ...specs.objects.versioned_register import Numbering, VersionedRegister
from ..evidence import waive_evidence
from ..linearizability.portfolio import quick_step_limit
from ..reads_from.relation import Outside
from ..verdict import Refuted, Undecided, Upheld, Verdict
from . import vocabulary as words
from .check import RevisionChecker
from .layout import Layout, Record, find_layout, records_of, version_of
from .registers import RegisterChecker
from .translation import Translated, Translator, has_store_form, register_form, rewrite, store_form


class Meaning(NamedTuple):
    """One meaning of the version numbers.

    Attributes:
        description: What the numbers are, as a noun phrase.
        numbering: The numbering of `versioned-register`, or None for `versioned-kv`.
        read_field: For `versioned-kv`, the field that the number of a read stands for.
        sent_in_version: Whether the number of a write is its condition and not its result.
        is_lenient: Whether it is among those that allow the most.
    """

    description: str
    numbering: Numbering | None = None
    read_field: str = ""
    sent_in_version: bool = False
    is_lenient: bool = False


OPAQUE: Final = Meaning("an opaque tag that stands for one value", "opaque", is_lenient=True)
COUNTER: Final = Meaning("a version of each key that rises by one", "counter")
KEY_REVISION: Final = Meaning("the store-wide revision of the key's last write", read_field="mod_revision")
STORE_REVISION: Final = Meaning("a store-wide revision that rises by one", read_field="revision")
INCREASING: Final = Meaning("a version of each key that rises by any amount", "increasing", is_lenient=True)
CLOCK: Final = Meaning("a number that never falls for a key and rises with each write", "clock", is_lenient=True)
SENT: Final = tuple(
    each._replace(description=f"{each.description}, which a write must match", sent_in_version=True)
    for each in (COUNTER, INCREASING)
)


def interpret(
    history: History, model: Model[Any] | None
) -> tuple[RecordedChecker, str, tuple[CoverageEntry, ...]] | None:
    """Return the checker, the model's name and the coverage for a recorded history, or None if it has no versions."""
    records = records_of(history)
    if records is None or (layout := find_layout(history, records)) is None:
        return None
    entries = [
        CoverageEntry(kind="field", name=name, treatment="checked", reason=reason)
        for name, reason in (
            (layout.version, "the version that a successful operation returned"),
            (layout.match, "the version that a request requires"),
            (layout.mismatch, "the version that a request rules out"),
        )
        if name
    ]
    entries += [
        CoverageEntry(
            kind="value",
            name=action,
            treatment="interpreted",
            reason="its result is the previous value, and null means that the key was absent",
            remedy="pass --model kv if it is not",
        )
        for action in _returning_previous(layout)
    ]
    if any(each.field(UNLOGGED_VALUE) for each in records):
        reason = "where the file has no value, only the presence of the key and its version are checked"
        entries.append(CoverageEntry(kind="field", name=UNLOGGED_VALUE, treatment="interpreted", reason=reason))
    checker = RecordedChecker(layout, tuple(_meanings(records, layout, model)))
    return checker, VersionedRegister.name, tuple(entries)


def _returning_previous(layout: Layout) -> list[str]:
    return ["put"] * layout.returns_previous + ["delete"] * layout.delete_returns_previous


def _meanings(records: Sequence[Record], layout: Layout, model: Model[Any] | None) -> Iterator[Meaning]:
    """Yield the plausible meanings, the strict ones first. A named model narrows them."""
    name = words.plain_name(layout.version or layout.match)
    is_revision = name in words.REVISIONS
    writes = [each for each in records if each.action != "get"]
    if layout.is_opaque or not name:
        yield OPAQUE
    elif layout.is_lab or isinstance(model, VersionedRegister):
        yield COUNTER
    elif is_revision and isinstance(model, VersionedKeyValue):
        yield from (KEY_REVISION, STORE_REVISION)
    else:
        is_returned = any(each.received.get(layout.version) for each in writes)
        may_be_sent = not layout.match and "." not in layout.version and any(map(partial(_may_send, layout), writes))
        store_wide = [KEY_REVISION, *[STORE_REVISION] * is_revision] if is_returned else []
        strict = [*store_wide, COUNTER] if is_revision else [COUNTER, *store_wide]
        lenient = [INCREASING, *[CLOCK] * is_revision]
        yield from (SENT[0], *strict, SENT[1], *lenient) if may_be_sent else (*strict, *lenient)


def _may_send(layout: Layout, write: Record) -> bool:
    """Return whether a table's one version column looks like a write's condition: it is 0, or the write was refused."""
    version = version_of(write.received.get(layout.version))
    return version == 0 or (version is not None and bool(words.MISMATCH_ERROR.search(str(write.operation.error))))


@dataclass(frozen=True)
class RecordedChecker:
    """Checks a history that keeps its versions in extra fields, or whose writes return the previous value.

    Attributes:
        layout: The meaning of its fields.
        meanings: The plausible meanings of its versions, the strict ones first.
        steps_max: The step limit of each search, or None for the default.
        outside: What the history may omit.
    """

    layout: Layout
    meanings: tuple[Meaning, ...]
    steps_max: int | None = None
    outside: Outside = "nothing"

    def check(self, history: History, /) -> Verdict:
        """Return the verdict under the first meaning that is upheld, or else under the first lenient one."""
        if self.layout.absent is not None:
            history = history.replace(header=msgspec.structs.replace(history.header, initial=MISSING))
        records, failures = records_of(history) or [], list[tuple[Meaning, Verdict]]()

        @cache
        def translate(*, sent_in_version: bool) -> tuple[list[Translated], list[CoverageEntry], History]:
            layout = msgspec.structs.replace(self.layout, zero_is_version=False) if sent_in_version else self.layout
            translator = Translator(records, layout, sent_in_version=sent_in_version)
            operations = translator.translate()
            return operations, translator.entries(), rewrite(history, operations, register_form, VersionedRegister.name)

        for meaning in self.meanings:
            operations, entries, translated = translate(sent_in_version=meaning.sent_in_version)
            if (verdict := self._check_under(meaning, translated, operations)) is None:
                continue
            verdict = replace(verdict, coverage=verdict.coverage.with_entries(entries))
            if isinstance(waive_evidence(verdict), Upheld):
                return self._annotate(verdict, meaning, [each for each in failures if meaning.is_lenient])
            failures.append((meaning, verdict))
        if not failures:
            reason = "versioned-kv cannot express these conditions or an initial value; omit --model"
            return Undecided(reason, checker="linearizability", operations=len(records))
        decisive = [each for each in failures if each[0].is_lenient] or failures
        meaning, verdict = next((each for each in decisive if isinstance(each[1], Undecided)), decisive[0])
        return self._annotate(verdict, meaning, [])

    def _check_under(self, meaning: Meaning, history: History, operations: Sequence[Translated]) -> Verdict | None:
        """Return the verdict under one meaning, or None if its model cannot express the history."""
        is_decisive = meaning.is_lenient or not any(each.is_lenient for each in self.meanings)
        steps_max = self.steps_max if is_decisive else quick_step_limit(history, self.steps_max)
        if meaning.numbering is not None:
            model = VersionedRegister(numbering=meaning.numbering)
            checker = RegisterChecker(model, steps_max, self.outside, explains=is_decisive)
            return checker.check(history)
        if not all(map(has_store_form, operations)) or not isinstance(history.header.initial, Missing):
            return None
        form = partial(store_form, read_field=meaning.read_field)
        store = rewrite(history, operations, form, VersionedKeyValue.name)
        return RevisionChecker(steps_max=steps_max, outside=self.outside).check(store)

    def _annotate(self, verdict: Verdict, meaning: Meaning, stricter: Sequence[tuple[Meaning, Verdict]]) -> Verdict:
        """Add notes on the meaning under which the verdict holds, and on the stricter ones that are refuted."""
        field = self.layout.version or self.layout.match or self.layout.mismatch
        actions = " and ".join(_returning_previous(self.layout))
        notes = [f"the result of {actions} is treated as the previous value"] if actions else []
        if field:
            is_one_of_many = isinstance(verdict, Refuted) and len(self.meanings) > 1
            others = "; no other plausible meaning explains the history" if is_one_of_many else ""
            notes.append(f"{field} is treated as {meaning.description}{others}")
        if self.layout.lacks_values:
            notes.append(f"the file has no values, so only the presence of keys{field and ' and ' + field} is checked")
        refuted = [each.description for each, other in stricter if isinstance(other, Refuted)]
        if refuted:
            is_revision = words.plain_name(field) in words.REVISIONS
            model = VersionedKeyValue.name if is_revision else VersionedRegister.name
            notes.append(f"the history is refuted if it is {', or '.join(refuted)}; to see why, pass --model {model}")
        return replace(verdict, notes=(*verdict.notes, *notes))
