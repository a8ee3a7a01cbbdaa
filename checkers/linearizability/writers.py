"""Who wrote what was read."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Any

from ...histories.event import Missing
from ...histories.values import identity
from ...specs.model import put_by, shown_by
from .prefix import Part, Prefix
from .prepare import Forms


def writers(forms: Forms, last: Part, parts: Sequence[Part], prefix: Prefix) -> list[Part]:
    """For each value that `last` read, one operation that wrote it, where anybody did; and likewise for what they read.

    Of several it is the latest that is in the prefix; else one that failed; else one that began later.
    """
    putting: dict[Hashable, list[int]] = {}
    for code, form in enumerate(forms):
        may_write = form.call.action in forms.model.actions and not forms.pure[code]
        for value in put_by(forms.model, form.call) if may_write else ():
            putting.setdefault(identity(value), []).append(code)
    by_form: dict[int, list[Part]] = {}
    for part in parts:
        if part.operation is not last.operation:
            by_form.setdefault(part.form, []).append(part)
    appends = getattr(forms.model, "appends", ())
    ends = {str(form.call.argument) for form in forms if form.call.action in appends} - {""}
    lengths = sorted({*map(len, ends)})
    found: dict[int, Part] = {}
    waiting, seen = list(_shown(forms, last)), set[Hashable]()
    while waiting:
        if (shown := waiting.pop()) in seen:
            continue
        seen.add(shown)
        pieces = [shown[-size:] for size in lengths if shown[-size:] in ends] if isinstance(shown, str) else []
        codes = [code for piece in pieces for code in putting[piece] if forms[code].call.action in appends]
        whole = [part for code in putting.get(shown, ()) for part in by_form.get(code, ())]
        wrote = whole or [part for code in codes for part in by_form.get(code, ())]
        if wrote:
            writer = max(wrote, key=lambda part: _nearness(part, prefix))
            found[writer.operation.invocation] = writer
            waiting += _shown(forms, writer)
            if isinstance(shown, str) and not whole:
                waiting.append(shown.removesuffix(str(writer.operation.argument)))
    return [found[invocation] for invocation in sorted(found)]


def by_value(forms: Forms, parts: Sequence[Part]) -> list[list[Part]]:
    """The operations in groups: who added an element stands with whoever took it. One that has no single value is alone."""
    groups: dict[Hashable, list[Part]] = {}
    for part in parts:
        values = {*_shown(forms, part), *map(identity, put_by(forms.model, forms[part.form].call))}
        groups.setdefault(tuple(values) if len(values) == 1 else part.operation.invocation, []).append(part)
    return list(groups.values())


def _shown(forms: Forms, part: Part) -> set[Hashable]:
    form: Any = forms[part.form]
    if isinstance(form.result, Missing):
        return set()
    return set(map(identity, shown_by(forms.model, form.call, form.result)))


def _nearness(part: Part, prefix: Prefix) -> tuple[int, int]:
    if prefix.holds(part):
        return 2, part.operation.began
    return (1, part.operation.began) if part.began_by(prefix.place) else (0, -part.operation.began)
