"""Declares click options and arguments through `Annotated` function parameters."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from copy import copy
from math import isnan
from pathlib import Path
from types import UnionType
from typing import Any, get_args, get_origin

import click

from ..histories.durations import parse_duration
from ..histories.errors import UsageError
from ..platforms import shell


class Option:
    """The settings of an option other than its type and default.

    Without `names`, the option is named after the parameter. If it has several long names, the help shows only the
    first; the others are aliases that the manual lists. With a `unit`, the value is a duration such
    as `500ms`, which is converted to that unit; a bare number already has it.
    """

    def __init__(
        self,
        *names: str,
        help: str,
        metavar: str | None = None,
        min: float | None = None,
        max: float | None = None,
        unit: str = "",
        envvar: str | None = None,
        autocompletion: Callable[[str], list[str]] | None = None,
    ) -> None:
        self._names = names
        self._bounds: tuple[Any, Any] = (min, max)
        self._unit = unit
        self._settings: dict[str, Any] = {"help": help, "metavar": metavar, "envvar": envvar}
        if autocompletion:
            self._settings["shell_complete"] = lambda _context, _parameter, prefix: autocompletion(prefix)

    def build(self, name: str, kind: Any, default: Any) -> click.Parameter:
        """Return the click parameter for a function parameter with this name, type and default."""
        kind = get_args(kind)[0] if isinstance(kind, UnionType) else kind  # `X | None` becomes X
        is_list = get_origin(kind) is list
        settings = {**self._settings, "type": self._type(get_args(kind)[0] if is_list else kind)}
        settings["required"] = default is inspect.Parameter.empty
        if not settings["required"] and default is not None:
            settings["default"] = default
        if is_list:
            settings["callback"] = lambda _context, _parameter, values: list(values) or None
        return self._build(name, settings, is_list=is_list)

    def _type(self, kind: type) -> Any:
        if self._unit:
            return _Duration(self._unit, self._bounds[0] or 0)
        if self._bounds != (None, None):
            return _IntegerRange(*self._bounds) if kind is int else _NumberRange(*self._bounds)
        return click.Path(path_type=Path, readable=False) if kind is Path else kind

    def _build(self, name: str, settings: dict[str, Any], *, is_list: bool) -> click.Parameter:
        flag = name.replace("_", "-")
        names = self._names or (f"--{flag}/--no-{flag}" if settings["type"] is bool else f"--{flag}",)
        settings |= {"is_flag": settings["type"] is bool or None, "show_default": settings.get("default") != ""}
        return _AliasedOption([*names, name], multiple=is_list, show_envvar=True, **settings)


class Argument(Option):
    """The settings of a positional argument."""

    def _build(self, name: str, settings: dict[str, Any], *, is_list: bool) -> click.Parameter:
        if is_list and settings["metavar"]:
            settings["metavar"] = settings["metavar"].removesuffix("...") + "..."
        return click.Argument([name], nargs=-1 if is_list else 1, **settings)


class FilesArgument(Argument):
    """The settings of a list of strings that may be files. On Windows, their wildcards are expanded."""

    def _build(self, name: str, settings: dict[str, Any], *, is_list: bool) -> click.Parameter:
        settings["callback"] = lambda _context, _parameter, words: (
            [file for word in words for file in shell.expand_wildcards(word)] or None
        )
        return super()._build(name, settings, is_list=is_list)


class _AliasedOption(click.Option):
    """A click option whose help omits every long name but the first."""

    def get_help_spec(self, ctx: click.Context) -> str:
        aliases = [name for name in self.opts if name.startswith("--")][1:]
        shown = copy(self)
        shown.opts = [name for name in self.opts if name not in aliases]
        return click.Option.get_help_spec(shown, ctx)


class _IntegerRange(click.IntRange):
    name = "integer"


class _NumberRange(click.FloatRange):
    name = "number"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if isnan(number := super().convert(value, param, ctx)):  # NaN passes every range check
            self.fail(f"{value!r} is not a valid number.", param, ctx)
        return number


class _Duration(click.ParamType[float]):
    name = "duration"

    def __init__(self, unit: str, least: float) -> None:
        self._unit, self._least = unit, least

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        try:
            number = parse_duration(value, "", unit=self._unit)
        except UsageError as error:
            self.fail(str(error), param, ctx)
        if number < self._least:
            self.fail(f"{value!r} is shorter than {self._least:g}{self._unit}.", param, ctx)
        return number


def to_click_parameter(parameter: inspect.Parameter) -> click.Parameter:
    """Return the click parameter for a declaration such as `runs: Annotated[int, Option(...)] = 5`."""
    kind, option = get_args(parameter.annotation)
    assert isinstance(option, Option)
    return option.build(parameter.name, kind, parameter.default)
