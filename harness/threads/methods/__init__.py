"""Calls the methods of an arbitrary object, for `stress` without a model.

`discovery` lists the `members` of an object and tries the `signatures` that they might have (`probing`). `programs`
then draws calls, with arguments from `domains`. A replay needs only `calling` and `encoding`.
"""

from .calling import MethodCaller
from .discovery import discover

__all__ = ["MethodCaller", "discover"]
