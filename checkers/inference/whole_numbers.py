"""Interpretation of floating-point numbers that stand for integers."""

from __future__ import annotations

from ...histories.values import Map, Value
from .decisions import interpreted
from .view import OperationView


def convert_whole_numbers(view: OperationView) -> None:
    """Replace numbers such as 2.0 with integers in all arguments and results."""
    reason = "a number such as 2.0 is treated as 2"
    arguments, results = (
        view.translate(codes, {code: _whole(each) for code, each in view.distinct(codes).items()})
        for codes in (view.argument, view.result)
    )
    view.apply(interpreted("argument", reason), arguments != view.argument, argument=arguments)
    view.apply(interpreted("result", reason), results != view.result, result=results)


def _whole(value: Value) -> Value:
    if isinstance(value, Map):
        return Map({name: _whole(each) for name, each in value.items()})
    if isinstance(value, tuple):
        return tuple(map(_whole, value))
    return int(value) if type(value) is float and value.is_integer() else value
