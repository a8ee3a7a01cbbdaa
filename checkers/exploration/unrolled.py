"""A faster `Rules.successors` for the inner loop of a search.

The function is generated with one loop for each action. Each call then has one target, which lets the interpreter
specialize it, and nothing about the action is looked up while the search runs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import product
from types import CodeType
from typing import Any

from ...specs.protocols.rules import Rules
from ...specs.protocols.values import in_order

__all__ = ["unrolled_successors"]


def unrolled_successors(rules: Rules) -> Callable[[Any], Iterator[tuple[int, Any, Any]]]:
    """Return a function that yields the same as `rules.successors`."""
    names: dict[str, Any] = {"__name__": __name__, "in_order": in_order, "product": product}
    for index, action in enumerate(rules.actions):
        names |= {f"rule{index}": action.rule, f"fixed{index}": action.fixed}
        names |= {f"domain{index}_{position}": domain for position, domain in enumerate(action.domains)}
    shapes = tuple(tuple(map(callable, action.domains)) for action in rules.actions)
    exec(_compile(shapes), names)  # noqa: S102  # the source depends only on numbers
    successors: Callable[[Any], Iterator[tuple[int, Any, Any]]] = names["successors"]
    return successors


@lru_cache(maxsize=1 << 6)
def _compile(shapes: tuple[tuple[bool, ...], ...]) -> CodeType:
    """Compile the function, given for each parameter of each action whether its domain depends on the state."""
    lines = ["def successors(state):"]
    for index, shape in enumerate(shapes):
        arguments = "chosen" if len(shape) == 1 else ", ".join(f"chosen[{position}]" for position in range(len(shape)))
        lines += [
            f"    for chosen in {_choices_source(index, shape)}:",
            f"        if (successor := rule{index}(state, {arguments})) is not None:",
            f"            yield {index}, chosen, successor",
        ]
    return compile("\n".join([*lines, "    yield from ()"]), "<successors>", "exec")


def _choices_source(index: int, shape: tuple[bool, ...]) -> str:
    """Return an expression that gives the same choices as `Action.choices`."""
    if not any(shape):
        return f"fixed{index}"
    sort = "(found if type(found := {}(state)) is list and not found else in_order(found))"
    domains = [(sort if is_computed else "{}").format(f"domain{index}_{at}") for at, is_computed in enumerate(shape)]
    return domains[0] if len(domains) == 1 else f"product({', '.join(domains)})"
