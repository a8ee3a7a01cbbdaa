"""A faster `Rules.successors` for the inner loop of a search.

The function is generated with one loop for each action. Each call then has one target, which lets the interpreter
specialize it, and nothing about the action is looked up while the search runs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import lru_cache
from types import CodeType
from typing import Any

from ...specs.protocols.rules import Rules

__all__ = ["unrolled_successors"]


def unrolled_successors(rules: Rules) -> Callable[[Any], Iterator[tuple[int, Any, Any]]]:
    """Return a function that yields the same as `rules.successors`."""
    names: dict[str, Any] = {"__name__": __name__}
    for index, action in enumerate(rules.actions):
        names |= {f"rule{index}": action.rule, f"fixed{index}": action.fixed, f"choices{index}": action.choices}
    shapes = tuple((len(action.domains), action.fixed is not None) for action in rules.actions)
    exec(_compile(shapes), names)  # noqa: S102  # the source depends only on numbers
    successors: Callable[[Any], Iterator[tuple[int, Any, Any]]] = names["successors"]
    return successors


@lru_cache(maxsize=1 << 6)
def _compile(shapes: tuple[tuple[int, bool], ...]) -> CodeType:
    """Compile the function for actions with these numbers of parameters, and with fixed or computed choices."""
    lines = ["def successors(state):"]
    for index, (arity, is_fixed) in enumerate(shapes):
        arguments = "chosen" if arity == 1 else ", ".join(f"chosen[{position}]" for position in range(arity))
        lines += [
            f"    for chosen in {f'fixed{index}' if is_fixed else f'choices{index}(state)'}:",
            f"        if (successor := rule{index}(state, {arguments})) is not None:",
            f"            yield {index}, chosen, successor",
        ]
    return compile("\n".join([*lines, "    yield from ()"]), "<successors>", "exec")
