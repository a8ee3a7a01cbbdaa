"""Finds the failed assertions that a program catches without expecting them, and takes no simulated step for it.

In the user's files, each `assert` and `raise` is compiled with a handler that keeps the error and matches nothing. When
all threads wait, the first frame of the error's traceback is that of the function that caught it.
"""

from __future__ import annotations

import ast
import builtins
import dis
import sys
from dataclasses import dataclass
from functools import cache
from importlib.machinery import SourceFileLoader
from itertools import pairwise
from pathlib import Path
from traceback import walk_stack, walk_tb
from types import CodeType, FrameType, TracebackType
from typing import Any, Final

from .....usercode.handlers import names_any
from .....usercode.ownership import owner
from ...machine import OBSERVER
from ..core.errors import IS_REPORTED, describe, expects, find_assertion, report_assertion
from ..core.hashing import unnumbered
from ..core.imports import is_library_file
from ..core.link import LINK
from ..core.patching import patch
from ..core.scheduler import SCHEDULER

KEEP: Final = "__upheld_keep_assertion__"


@dataclass(eq=False)
class _Failure:
    """A failed assertion whose fate is open.

    Attributes:
        expected_depth: The number of frames that it passes up to the outermost one that expects it, or 0.
        ended: The occasion and its traceback if it ended a task or a future, from which a caller may take it.
    """

    error: AssertionError
    expected_depth: int = 0
    ended: tuple[str, TracebackType | None] | None = None
    is_doubted: bool = False

    def settle(self) -> bool:
        """Report it if it was not expected. Return whether that is decided."""
        is_referenced = sys.getrefcount(self.error) > 2  # so a `finally` block or a handler may still pass it on
        frames = [frame for frame, _ in walk_tb(self.error.__traceback__)]
        if vars(self.error).get(IS_REPORTED):
            return True
        if self.ended:
            occasion, traceback = self.ended
            is_taken = frames and self.error.__traceback__ is not traceback
            return bool(is_taken and expects(frames[0], self.error)) or report_assertion(self.error, occasion)
        if is_referenced and len(frames) <= self.expected_depth:
            return False
        if frames and expects(frames[0], self.error):
            return True
        if frames and _catches_everything(frames[0]):
            return report_assertion(self.error, f"and `{frames[0].f_code.co_name}` caught it")
        if not self.is_doubted:
            self.is_doubted = True
            LINK.emit("assertion_vanished", describe(self.error)[2])
        return not is_referenced


_failures: Final[dict[int, _Failure]] = {}
_observer_errors: Final[list[tuple[BaseException, TracebackType | None]]] = []
"""The exceptions that ended a task or a future on the observer, each with its traceback at that time."""

_observer_assertions: Final[list[AssertionError]] = []
"""The assertions that failed on the observer. Only the caller of a property knows whether they are final."""


def _catches_everything(frame: FrameType) -> bool:
    operations = (each.opname for each in dis.get_instructions(frame.f_code))
    return names_any(frame, (Exception, BaseException)) or ("PUSH_EXC_INFO", "POP_TOP") in pairwise(operations)


def _keep() -> tuple[()]:
    """Keep the exception that is being raised if it is an assertion, and return no classes to catch."""
    error = sys.exception()
    if not isinstance(error, AssertionError):
        return ()
    if LINK.name == OBSERVER:
        _observer_assertions.append(error)
    elif LINK.name and find_assertion(error):
        stack = enumerate(walk_stack(sys._getframe(1)), 1)
        depths = [depth for depth, (frame, _) in stack if expects(frame, error)]
        _failures.setdefault(id(error), _Failure(error, max(depths, default=0)))
    return ()


def keep_ended(error: BaseException | None, occasion: str) -> None:
    """Keep an assertion that ended a task or a future. It is reported unless a caller takes it at once and expects it."""
    if LINK.name == OBSERVER and error is not None:
        _observer_errors.append((error, error.__traceback__))
    elif assertion := find_assertion(error):
        _failures[id(assertion)] = _Failure(assertion, ended=(occasion, assertion.__traceback__))


def pop_ignored_errors() -> list[BaseException]:
    """Return the observer's exceptions that were left in a task or a future, and its assertions that were swallowed."""
    ignored = [error for error, traceback in _observer_errors if error.__traceback__ is traceback]
    ignored.extend(error for error in _observer_assertions if _is_swallowed(error))
    _observer_errors.clear()
    _observer_assertions.clear()
    return ignored


def _is_swallowed(error: AssertionError) -> bool:
    """Return whether the user's code caught an assertion with a handler for all exceptions."""
    if error.__traceback__ is None:
        return False
    frame = error.__traceback__.tb_frame
    return owner(frame.f_code.co_filename) == "user" and _catches_everything(frame) and not expects(frame, error)


def _settle() -> None:
    for key, failure in list(_failures.items()):
        if failure.settle():
            del _failures[key]


class _Wrapper(ast.NodeTransformer):
    def visit_Assert(self, node: ast.Assert | ast.Raise) -> ast.stmt:
        handler = ast.ExceptHandler(ast.Call(ast.Name(KEEP, ast.Load()), [], []), None, [ast.Pass()])
        return ast.fix_missing_locations(ast.copy_location(ast.Try([node], [handler], [], []), node))

    def visit_Raise(self, node: ast.Raise) -> ast.stmt:
        return self.visit_Assert(node) if node.exc else node


@cache
def _compile(file: str, source: bytes) -> CodeType:
    with SCHEDULER.frozen(), unnumbered():
        tree: Any = compile(source, file, "exec", ast.PyCF_ONLY_AST, dont_inherit=True)
        code: CodeType = compile(_Wrapper().visit(tree), file, "exec", dont_inherit=True)
    return code


def compile_file(file: str) -> CodeType:
    """Return the code of a user's file. It is cached only in memory, and machines inherit the fork server's cache."""
    return _compile(file, SourceFileLoader(Path(file).stem, file).get_data(file))


def install() -> None:
    get_code = SourceFileLoader.get_code

    def get_wrapped_code(self: SourceFileLoader, name: str) -> CodeType | None:
        is_import_hook = type(self).source_to_code is not SourceFileLoader.source_to_code
        if is_import_hook or owner(self.path) != "user" or is_library_file(self.path):
            return get_code(self, name)
        LINK.emit("compiled", self.path)
        return compile_file(self.path)

    patch(SourceFileLoader, get_code=get_wrapped_code)
    vars(builtins)[KEEP], SCHEDULER.on_settled = _keep, _settle
