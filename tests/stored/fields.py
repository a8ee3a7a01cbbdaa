"""Which fields the JSON of a command has, a line for each: where it is, and what it was seen to be.

    check.histories[].verdicts[].operations: number
    check.histories[].verdicts[].evidence: object
    show.events[].value?: any

`[]` is each element of a list, `*` each member of an object whose names are data, and `?` follows what may be left out.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

NAMED_BY_DATA: Final = {
    "anomalies", "bounds", "calls", "faults", "findings", "operations", "tiers", "undecided", "unproven", "verdicts",
    "consequences", "items", "notes", "selections", "synced", "timers", "unsynced",
    "checks", "faults_injected", "missing", "outcomes", "results",
}  # fmt: skip
"""Objects whose members are called as data says."""

DATA: Final = {"evidence", "extra", "facts", "graph", "settings", "stored"}
"""What is in there is a matter of each checker, system or history."""

OF_ANY_KIND: Final = {"key", "process", "value"}
"""What histories hold."""

KINDS: Final = {dict: "object", list: "list", str: "text", bool: "truth", int: "number", float: "number"}


class Field(NamedTuple):
    """What is known of one place."""

    kinds: frozenset[str]
    is_always_there: bool

    def __str__(self) -> str:
        return f"{'' if self.is_always_there else '?'}: {', '.join(sorted(self.kinds))}"


def fields(told: Iterable[tuple[str, Any]]) -> dict[str, Field]:
    """All places in these objects, each of which has a name."""
    kinds: dict[str, Counter[str]] = defaultdict(Counter)
    for name, value in told:
        for place, kind in places(value, name):
            kinds[place][kind] += 1
    return {
        place: Field(
            frozenset(seen),
            place.endswith(("*", "[]")) or seen.total() == kinds.get(parent(place), Counter())["object"],
        )
        for place, seen in kinds.items()
        if parent(place)
    }


def parent(place: str) -> str:
    """The object that a field is in; that of a list's element is the list."""
    return place.removesuffix("[]") if place.endswith("[]") else place.rpartition(".")[0]


def places(value: Any, place: str) -> Iterator[tuple[str, str]]:
    """Each place in a value, as often as it is there, and of what kind it is."""
    last = place.rpartition(".")[2]
    if last in OF_ANY_KIND:
        yield place, "any"
        return
    yield place, KINDS.get(type(value), "null")
    match value:
        case _ if last in DATA:
            return
        case dict():
            for name, member in value.items():
                yield from places(member, f"{place}.{'*' if last in NAMED_BY_DATA else name}")
        case list():
            for element in value:
                yield from places(element, f"{place}[]")


def has_place(value: Any, place: str) -> bool:
    """Return whether the value has the place, such as `claims[].evidence.took_ns`, at least once."""
    found = [value]
    for step in place.replace("[]", ".[]").split("."):
        if step == "[]":
            found = [element for each in found if isinstance(each, list) for element in each]
        elif step == "*":
            found = [member for each in found if isinstance(each, dict) for member in each.values()]
        else:
            found = [each[step] for each in found if isinstance(each, dict) and step in each]
    return bool(found)


def read(text: str) -> dict[str, Field]:
    """The fields that these lines tell of."""
    found = {}
    for line in text.splitlines():
        place, _, kinds = line.partition(": ")
        found[place.removesuffix("?")] = Field(frozenset(kinds.split(", ")), not place.endswith("?"))
    return found


def write(found: Mapping[str, Field]) -> str:
    """Return the lines that `read` converts to these fields."""
    return "".join(f"{place}{field}\n" for place, field in sorted(found.items()))


def broken(promised: Mapping[str, Field], now: Mapping[str, Field]) -> Iterator[str]:
    """What a program that relies on the promised fields would stumble over. More may be there, and be there more often.

    Of a field that was null whenever anybody looked nobody knows what it is otherwise.
    """
    objects = {place for place, field in now.items() if "object" in field.kinds}
    objects |= {place.partition(".")[0] for place in now}  # the outermost objects have no entry of their own
    for place, field in promised.items():
        found = now.get(place)
        if found is None:
            if field.is_always_there and not place.endswith(("*", "[]")) and parent(place) in objects:
                yield f"{place} is gone"
        elif field.is_always_there and not found.is_always_there:
            yield f"{place} is not always there"
        elif field.kinds != {"null"} and found.kinds - field.kinds:
            yield f"{place} is {found}, and was {field}"
