"""Options and arguments, as the annotated parameters of a command's function say them."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from math import isnan
from pathlib import Path
from types import UnionType
from typing import Any, get_args, get_origin

import click


class Option:
    """What is said of an option beside its type and its default; without names it is called as its parameter is."""

    def __init__(
        self,
        *names: str,
        help: str,
        metavar: str | None = None,
        min: float | None = None,
        max: float | None = None,
        envvar: str | None = None,
        autocompletion: Callable[[str], list[str]] | None = None,
    ) -> None:
        self._names = names
        self._bounds: tuple[Any, Any] = (min, max)
        self._told: dict[str, Any] = {"help": help, "metavar": metavar, "envvar": envvar}
        if autocompletion:
            self._told["shell_complete"] = lambda _context, _parameter, begun: autocompletion(begun)

    def made(self, name: str, kind: Any, default: Any) -> click.Parameter:
        """The same, as click has it, for a parameter of this name and type."""
        kind = get_args(kind)[0] if isinstance(kind, UnionType) else kind  # the other one is None
        is_list = get_origin(kind) is list
        told = {**self._told, "type": self._type(get_args(kind)[0] if is_list else kind)}
        told["required"] = default is inspect.Parameter.empty
        if not told["required"] and default is not None:
            told["default"] = default
        if is_list:
            told["callback"] = lambda _context, _parameter, values: list(values) or None
        return self._made(name, told, is_list=is_list)

    def _type(self, kind: type) -> Any:
        if self._bounds != (None, None):
            return _Whole(*self._bounds) if kind is int else _Number(*self._bounds)
        return click.Path(path_type=Path, readable=False) if kind is Path else kind

    def _made(self, name: str, told: dict[str, Any], *, is_list: bool) -> click.Parameter:
        word = name.replace("_", "-")
        names = self._names or (f"--{word}/--no-{word}" if told["type"] is bool else f"--{word}",)
        told |= {"is_flag": told["type"] is bool or None, "show_default": told.get("default") != ""}
        return click.Option([*names, name], multiple=is_list, show_envvar=True, **told)


class Argument(Option):
    """The same for an argument."""

    def _made(self, name: str, told: dict[str, Any], *, is_list: bool) -> click.Parameter:
        if is_list and told["metavar"]:
            told["metavar"] = told["metavar"].removesuffix("...") + "..."
        return click.Argument([name], nargs=-1 if is_list else 1, **told)


class _Whole(click.IntRange):
    name = "integer"


class _Number(click.FloatRange):
    name = "number"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if isnan(number := super().convert(value, param, ctx)):  # which is outside of no bounds
            self.fail(f"{value!r} is not a valid number.", param, ctx)
        return number


def for_click(parameter: inspect.Parameter) -> click.Parameter:
    """What a parameter such as `runs: Annotated[int, Option(...)] = 5` says."""
    kind, said = get_args(parameter.annotation)
    assert isinstance(said, Option)
    return said.made(parameter.name, kind, parameter.default)
