"""Locates and reports exceptions, and calls that cannot be simulated."""

from __future__ import annotations

import dis
import re
import sys
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from errno import EACCES, ENOMEM
from os import strerror
from pathlib import Path
from traceback import walk_stack, walk_tb
from types import FrameType
from typing import Final, NoReturn

from .....usercode.handlers import names_any
from ...disks.tree import FIXED_ROOT
from .imports import RUNTIME, is_library_file, is_standard
from .link import LINK
from .shortages import SHORTAGES, refuse_shortage

ADDRESS: Final = re.compile(r"\b0x[0-9a-f]{9,}\b")
FIXED_FOLDER: Final = re.compile(rf"{FIXED_ROOT}/[^/\s]+(?=/)")
GRPC_ERROR: Final = re.compile(
    r'<\w+ of RPC that terminated with:\s+status = StatusCode\.(\w+)\s+details = "(.*)"\s+debug_error_string = ".*"\s+>',
    re.DOTALL,
)
MESSAGE_MAX: Final = 300
STANDARD_LIBRARY: Final = "the standard library"

OR_AS_EXECUTABLE: Final = ". If only nodes need it, you can also give the service as_executable=True"
"""The end of the advice for a call that an executable may make. It is left out on a client."""

IS_REPORTED: Final = "_upheld_is_reported"
"""The attribute that marks an exception, since it may pass several of the places that report one."""

OWN_MISTAKES: Final[Mapping[type[BaseException], tuple[str, ...]]] = {
    AssertionError: ("RAISE_",),
    NameError: ("LOAD_",),
    UnboundLocalError: ("LOAD_",),
    KeyError: ("BINARY_", "DELETE_"),
    IndexError: ("BINARY_", "DELETE_", "STORE_"),
    ZeroDivisionError: ("BINARY_",),
}
"""The exceptions that the runtime never means to raise, with the prefixes of the instructions that cause them.

A call is not among these, because the callee may be a built-in function that the program passed in. Neither are
`TypeError`, `ValueError` and `AttributeError`, by which a replaced function rejects a wrong argument.
To give the program a `KeyError` or `IndexError`, the runtime must use `raise`.
"""


def scrub(text: str) -> str:
    """Remove what differs between two runs of a plan: memory addresses, and the real path of the machine's folder."""
    text = ADDRESS.sub("0x...", text.encode(errors="backslashreplace").decode())
    text = FIXED_FOLDER.sub("", text)
    return text.replace(LINK.folder, f"/{LINK.name}") if LINK.folder else text


def _shorten_grpc_error(text: str) -> str:
    """Replace the five lines of a gRPC error with its code and details, which may quote another such error."""
    return GRPC_ERROR.sub(lambda match: " ".join([f"{match[1]}:", *match[2].split()]), text)


def message_of(error: BaseException) -> str:
    try:
        return scrub(_shorten_grpc_error(str(error)))[:MESSAGE_MAX]
    except Exception:  # noqa: BLE001  # it is the user's class
        return ""


def locate_frames(frames: Iterable[tuple[FrameType, int]]) -> list[str]:
    named = ((str(frame.f_globals.get("__name__")), frame.f_code.co_filename, line) for frame, line in frames)
    return locate((file, line) for module, file, line in named if not is_standard(module))


def locate(lines: Iterable[tuple[str, int | str]]) -> list[str]:
    """Return the user's first line in a stack, followed by a library's line if that comes before it."""
    library: list[str] = []
    for file, line in lines:
        if file.startswith("<"):
            continue
        if not is_library_file(file):
            return [f"{Path(file).name}:{line}", *library]
        library = library or [f"{'/'.join(Path(file).parts[-2:])}:{line}"]
    return library or [STANDARD_LIBRARY]


def caller_location() -> str:
    return locate_frames(walk_stack(sys._getframe()))[0]


def refusing(call: str, advice: str) -> Callable[..., NoReturn]:
    """Return a function that refuses, whatever its arguments."""
    return lambda *_, **__: refuse(call, advice)


def refuse(call: str, advice: str, frame: FrameType | None = None) -> NoReturn:
    """End the command with a usage error that names the call and the line of `frame`, or of the caller.

    A container's program that has done nothing yet is instead started again as an executable, if that would help.
    """
    if LINK.can_decline and advice.endswith(OR_AS_EXECUTABLE):
        for step in reversed(LINK.undo):
            with suppress(OSError):  # the change may have failed
                step()
        LINK.end("declined", scrub(call))
    LINK.end("refused", format_refusal(call, advice, walk_stack(frame or sys._getframe())))


def format_refusal(call: str, advice: str, frames: Iterable[tuple[FrameType, int]]) -> str:
    lines = LINK.locate_caller() if LINK.locate_caller else locate_frames(frames)
    if LINK.name not in LINK.nodes:
        advice = advice.removesuffix(OR_AS_EXECUTABLE)
    elif LINK.project:  # its services have different programs
        advice = advice.replace("as_executable=True", f'as_executable=["{LINK.name}"]')
    return scrub(f"{', through '.join(lines)}: {call} cannot be simulated; {advice}")


def _is_own_mistake(error: BaseException) -> bool:
    """Return whether a line of the runtime itself raised one of `OWN_MISTAKES`."""
    is_in_runtime, instruction = _find_origin(error)
    return is_in_runtime and instruction.startswith(OWN_MISTAKES.get(type(error), ()))


def _find_origin(error: BaseException) -> tuple[bool, str]:
    """Return whether an exception began in the runtime, and the name of the instruction, or "" if it was never raised."""
    traceback = error.__traceback__
    if traceback is None:
        return False, ""
    while traceback.tb_next:
        traceback = traceback.tb_next
    frame = traceback.tb_frame
    is_in_runtime = str(frame.f_globals.get("__name__")).startswith(f"{RUNTIME}.")
    return is_in_runtime, dis.opname[frame.f_code.co_code[traceback.tb_lasti]]


def _check_cause(error: BaseException, message: str, line: str) -> None:
    """End the command if the real computer or Landlock caused an exception, which then says nothing of the program."""
    subject = f"the program at {line}"
    if isinstance(error, MemoryError):
        refuse_shortage(subject, ENOMEM)
    # Of a C library's calls, only the text of the error is visible. A `raise` may be the user's own injected fault.
    is_in_runtime, instruction = _find_origin(error)
    if is_in_runtime or instruction.startswith("RAISE_") or getattr(error, "filename", None):
        return
    if isinstance(error, ValueError | LookupError | TypeError):  # their messages quote the program's data
        return
    for code in sorted(SHORTAGES):
        if strerror(code) in message:
            refuse_shortage(subject, code)
    if strerror(EACCES) in message:
        advice = "a machine may change only the files in its own folders, so use a relative path"
        LINK.end("refused", f"{subject} was denied access to a file ({message}); {advice}")


def describe(error: BaseException) -> tuple[str, str, str]:
    """Return the type, message and location of the program's exception. A shortage or our own error ends the command."""
    if _is_own_mistake(error):
        LINK.fail(error)
    line = locate_frames(reversed([*walk_tb(error.__traceback__)]))[0]
    message = message_of(error)
    _check_cause(error, message, line)
    return type(error).__name__, message, line


def find_assertion(error: BaseException | None) -> AssertionError | None:
    """Return the failed assertion that `error` is, or that it contains if it is a group."""
    if isinstance(error, BaseExceptionGroup):
        return next(filter(None, map(find_assertion, error.exceptions)), None)
    return error if isinstance(error, AssertionError) and not isinstance(error, LINK.declared_assertions) else None


def expects(frame: FrameType, error: AssertionError) -> bool:
    """Return whether the function names the error's class, or is a validator, whose assertions pydantic catches."""
    caller = str(frame.f_back.f_globals.get("__name__")) if frame.f_back else ""
    # A `RefutedError` can also be caught as a `TypeError`.
    classes = [each for each in type(error).__mro__ if issubclass(each, AssertionError | TypeError)]
    return caller.partition(".")[0] == "pydantic" or names_any(frame, classes)


def report_assertion(error: BaseException | None, occasion: str) -> bool:
    """Record a failed assertion, once. Return whether `error` is one."""
    if (assertion := find_assertion(error)) and not vars(assertion).get(IS_REPORTED):
        vars(assertion)[IS_REPORTED] = True
        LINK.on_exception(assertion)
        LINK.emit("raised", *describe(assertion), occasion, {"violates": "assertion"})
    return assertion is not None


def report(error: BaseException, occasion: str) -> None:
    """Record an unhandled exception that the process survives."""
    if not report_assertion(error, occasion):
        vars(error)[IS_REPORTED] = True
        LINK.on_exception(error)
        LINK.emit("raised", *describe(error), occasion, {})


def report_handled() -> None:
    """Record the exception that the program is handling, if any, because it logs an error."""
    error, occasion = sys.exception(), "in code that caught and logged it"
    if isinstance(error, AssertionError) and error.__traceback__ and expects(error.__traceback__.tb_frame, error):
        return
    if isinstance(error, Exception) and not report_assertion(error, occasion) and not vars(error).get(IS_REPORTED):
        vars(error)[IS_REPORTED] = True
        LINK.emit("raised", *describe(error), occasion, {"is_handled": True})


def _is_from_library(error: BaseException) -> bool:
    """Return whether the innermost line of an exception outside the standard library is in an installed package."""
    frames = (frame for frame, _ in walk_tb(error.__traceback__))
    files = [each.f_code.co_filename for each in frames if not is_standard(str(each.f_globals.get("__name__")))]
    innermost = next((file for file in reversed(files) if not file.startswith("<")), "")
    return is_library_file(innermost)


def print_traceback(error: BaseException) -> None:
    """Print an exception as the interpreter would, without the frames of upheld that have started the program."""
    traceback = error.__traceback__
    while traceback and traceback.tb_next and is_standard(str(traceback.tb_frame.f_globals.get("__name__"))):
        traceback = traceback.tb_next
    whole = error.__traceback__
    sys.__excepthook__(type(error), error.with_traceback(traceback), traceback)
    error.__traceback__ = whole


def crash(error: BaseException, occasion: str, *, is_serving: bool = False) -> NoReturn:
    """End the process because of an exception. An I/O error or one of the user's own classes is an ordinary crash.

    So is a failed assertion in a thread that `is_serving`, where it refutes the service as in any other thread.
    """
    if not isinstance(error, SystemExit):
        print_traceback(error)
    elif isinstance(error.code, int | None):  # any other value is a message
        LINK.emit("exit_status", int(error.code or 0))
    if not report_assertion(error, occasion):
        LINK.on_exception(error)
        LINK.emit("ends_in_library", _is_from_library(error))
    elif is_serving:
        LINK.end("crashed", *describe(error), occasion)
    is_pythons = isinstance(error, Exception) and is_standard(type(error).__module__)
    LINK.end("crashed", *describe(error), occasion, is_pythons and not isinstance(error, OSError | EOFError))
