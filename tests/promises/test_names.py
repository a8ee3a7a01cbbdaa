"""Every name that a program could use is there, and every call that was possible still is.

`names.txt` has them, a line for each; `surface.py` says what the lines mean, and printed them at the first promise.
"""

from __future__ import annotations

import builtins
import inspect
import pydoc
import re
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest
from surface import attributes, method, signature

PROMISED = (Path(__file__).parent / "names.txt").read_text().split("\n\n")
"""By module."""

LINE = re.compile(
    r"(?P<case>case )?(?P<name>[\w.]+)(?P<call>\(.*\))?(?: is a (?P<base>\S+)| is (?P<same>\S+)| has (?P<has>.+))?"
)


@pytest.mark.parametrize("lines", PROMISED, ids=lambda lines: lines.partition("(")[0].rpartition(".")[0])
def test_a_program_finds_what_it_was_promised(lines: str) -> None:
    assert [problem for line in lines.splitlines() for problem in broken(line)] == []


def broken(line: str) -> Iterator[str]:
    """Why a program that relies on this line would fail."""
    said = LINE.fullmatch(line)
    assert said, f"this promises nothing: {line}"
    try:
        found, how = thing(said["name"])
    except (AttributeError, ImportError) as error:
        yield f"{line}: {error}"
        return
    if said["case"]:
        matched = f"({', '.join(found.__match_args__)})"
        if not matched.startswith(with_new_names(said["call"], found).rstrip(")")):
            yield f"{line}: it matches {matched}"
    elif said["call"]:
        yield from (f"{line}: {problem}" for problem in impossible(written(with_new_names(said["call"], found)), how))
    elif said["base"] and thing(said["base"])[0] not in found.__mro__:
        yield f"{line}: it is none"
    elif said["same"] and found is not thing(said["same"])[0]:
        yield f"{line}: they are two"
    elif said["has"]:
        lost = [name for name in said["has"].split(", ") if name not in attributes(found)]
        yield from (f"{line}: there is no {name}" for name in lost)


@cache
def thing(name: str) -> tuple[Any, inspect.Signature | None]:
    """What a program gets for a name, and how that is called."""
    if "." not in name:
        return getattr(builtins, name), None
    home, _, last = name.rpartition(".")
    try:
        module = import_module(home)
    except ModuleNotFoundError:
        owner, _ = thing(home)
        return getattr(owner, last), method(owner, last)
    return getattr(module, last), signature(getattr(module, last))


def with_new_names(call: str, found: Any) -> str:
    """Return the call with the current names of the parameters for which `found` accepts an alias."""
    function = found.__init__ if isinstance(found, type) else found
    new_names = getattr(function, "__renamed_parameters__", {})
    return re.sub(r"\w+", lambda name: new_names.get(name[0], name[0]), call)


def written(call: str) -> inspect.Signature:
    """The signature that stands in a line."""
    return inspect.signature(eval(f"lambda {call.strip('()')}: None"))


def impossible(then: inspect.Signature, now: inspect.Signature | None) -> Iterator[str]:
    """Which calls were possible, and are no more. Each argument is the name of its parameter, so that none can change places."""
    if now is None:
        yield "nobody can call it"
        return
    for arguments, named in calls(then):
        try:
            bound = now.bind(*arguments, **named).arguments
        except TypeError as error:
            yield f"{error}, when called with {arguments} and {named}"
            continue
        by_names = [name for name, each in then.parameters.items() if each.kind is not each.POSITIONAL_ONLY]
        yield from (
            f"{value} is taken for {name}" for name, value in bound.items() if value in by_names and value != name
        )


def calls(then: inspect.Signature) -> Iterator[tuple[list[str], Mapping[str, str]]]:
    """The least that could be said, everything by its place, and everything by its name."""
    every = list(then.parameters.values())
    single = [each for each in every if each.kind not in {each.VAR_POSITIONAL, each.VAR_KEYWORD}]
    more = ["more", "still more"] if any(each.kind is each.VAR_POSITIONAL for each in every) else []
    others = {"another": "another"} if any(each.kind is each.VAR_KEYWORD for each in every) else {}
    least = [each for each in single if each.default is each.empty]
    yield by_place(least), by_name(least, {inspect.Parameter.KEYWORD_ONLY})
    yield by_place(single) + more, by_name(single, {inspect.Parameter.KEYWORD_ONLY}) | others
    unnamed = [each for each in single if each.kind is each.POSITIONAL_ONLY]
    both = {inspect.Parameter.KEYWORD_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD}
    yield by_place(unnamed), by_name(single, both) | others


def by_place(parameters: list[inspect.Parameter]) -> list[str]:
    return [each.name for each in parameters if each.kind is not each.KEYWORD_ONLY]


def by_name(parameters: list[inspect.Parameter], kinds: set[Any]) -> dict[str, str]:
    return {each.name: each.name for each in parameters if each.kind in kinds}


@pytest.mark.parametrize(
    ("then", "now"),
    [
        ("(a)", "(a, b)"),
        ("(a, b)", "(b, a)"),
        ("(a, b=...)", "(a, *, b=...)"),
        ("(a, b=...)", "(a, b)"),
        ("(a, *, b=...)", "(a)"),
        ("(a)", "(a, /)"),
        ("(*a)", "(a)"),
        ("(**a)", "(*, a)"),
    ],
)
def test_a_call_that_is_possible_no_more_is_noticed(then: str, now: str) -> None:
    assert list(impossible(written(then), written(now)))
    assert not list(impossible(written(then), written(then)))


@pytest.mark.parametrize(
    ("then", "now"), [("(a)", "(a, b=...)"), ("(a, *, b)", "(a, b)"), ("(a, /)", "(renamed)"), ("(a)", "(a, **b)")]
)
def test_what_may_be_added_is_no_loss(then: str, now: str) -> None:
    assert not list(impossible(written(then), written(now)))


@pytest.mark.parametrize("name", ["conformance", "model_based", "testing"])
def test_help_describes_a_public_module(name: str) -> None:
    module = import_module(f"upheld.{name}")
    assert module.__doc__.splitlines()[0] in pydoc.plain(pydoc.render_doc(module))
