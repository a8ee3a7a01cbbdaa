"""Writes a starting version of the parse function for a file, with the file's own field names.

The function passes on every field that it does not rename, so that it hides nothing until the user edits it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Final

from ...field_names import is_metadata
from ...io.sources import Source
from ..codec import PartialHistory
from ..parsing.headings import Headings, name_of
from .decoding import DECODERS, choose_syntax

SAMPLED_RECORDS_MAX: Final = 1000
NAMED_FIELDS_MAX: Final = 20
SAMPLE_LENGTH_MAX: Final = 100

_COMMON: Final = {"process": "the client", "action": "such as get", "key": "None if unused", "value": "the argument"}
_OPERATION: Final = _COMMON | {"result": "None for a missing key", "start": "number or date", "end": "None if pending"}
_EVENT: Final = _COMMON | {"value": "the argument or the result", "type": "invoke, ok, fail or info"}
"""The roles that the function fills, each with its comment."""

_FOR_TEXT: Final = r"""import re
def parse(line):  # such as {sample}
    match = re.search(r"(\w+)\W+(invoke|ok|fail|info)\W+(\w+)\s*(.*)", line)  # adapt this pattern
    if match is None:
        return None
    return {{"process": match[1], "type": match[2], "f": match[3], "value": match[4] or None}}"""


def write_template(source: Source) -> list[str]:
    """Return the lines of a parse function for the file, or none if it has fewer than two records or is binary.

    Raises:
        MalformedHistory: Its first records cannot be decoded.
    """
    decoded = DECODERS[choose_syntax(source, None)](source, PartialHistory(source.limits))
    records = [record for _, record in islice(decoded, SAMPLED_RECORDS_MAX)]
    if len(records) > 1 and all(isinstance(record, str) and "\0" not in record for record in records):
        return _FOR_TEXT.format(sample=_quote(records[len(records) // 2][:SAMPLE_LENGTH_MAX])).split("\n")
    objects = [each for each in records if isinstance(each, Mapping) and ("upheld" not in each or "type" in each)]
    lists = [name for name, value in objects[0].items() if _is_list_of_objects(value)] if len(objects) == 1 else []
    if lists:
        name = max(lists, key=lambda each: len(objects[0][each]))
        loop = ["def parse(document):", f"    for record in document[{_quote(name)}]:", "        yield {"]
        return [*loop, *(f"            {line}" for line in _items(objects[0][name])), "        }"]
    body = [f"        {line}" for line in _items(objects)]
    return ["def parse(record):", "    return {", *body, "    }"] if len(objects) > 1 else []


def _is_list_of_objects(value: Any) -> bool:
    return isinstance(value, list | tuple) and bool(value) and all(isinstance(each, Mapping) for each in value)


def _items(records: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the items of the dict that the function returns."""
    names = list(dict.fromkeys(name for record in records for name in record))
    headings = Headings(names, {})
    request = None if "action" in headings.indices else _find_request(records, names)
    roles = _OPERATION if headings.has_operation_rows or name_of("type", names) is None else _EVENT
    sources = {role: names[place] for role, place in headings.indices.items() if role in roles}
    sources = {role: name for role, name in sources.items() if name != request}
    inner = [] if request is None else [name for record in records for name in record[request]]
    lacks_role = False
    for role, comment in roles.items():
        expression = "None"
        if role in sources:
            expression = f"record.pop({_quote(sources[role])}, None)"
        elif request is not None and (name := name_of(role, inner)):
            expression = f"record[{_quote(request)}].pop({_quote(name)}, None)"
        elif role == "result" and request is not None:  # an unused argument of a read would be taken for its result
            expression = 'record.pop("FIELD_OF_THE_RESULT")'
        elif role == "result" or (role == "end" and "duration" in headings.indices):
            continue  # the value or the duration may stand for it
        lacks_role |= expression == "None"
        yield f'"{"f" if role == "action" else role}": {expression},  # {comment}'
    if request is not None:
        yield f'"request": record.pop({_quote(request)}),'
    others = [name for name in names if name not in {*sources.values(), request}]
    others = [name for name in others if lacks_role or not is_metadata(name)]
    listed = ", ".join(map(_quote, others[:NAMED_FIELDS_MAX])) + ", ..." * (len(others) > NAMED_FIELDS_MAX)
    yield "**record," + (f"  # use, keep or remove the other fields: {listed}" if others else "")


def _find_request(records: Sequence[Mapping[str, Any]], names: Sequence[str]) -> str | None:
    """Return the field that is an object with the name of the action in every record, or None."""
    objects = (name for name in names if all(isinstance(record.get(name), Mapping) for record in records))
    return next((name for name in objects if name_of("action", records[0][name])), None)


def _quote(text: str) -> str:
    """Return a Python literal of printable ASCII characters."""
    literal = ascii(text)
    return literal if '"' in text else f'"{literal[1:-1]}"'
