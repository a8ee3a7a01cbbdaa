"""Recognizes the calls of `os.uname()` that ask only about the kernel and the processor, and not for the host name."""

from __future__ import annotations

import dis
from itertools import takewhile
from types import FrameType
from typing import Final

COMMON_FIELDS: Final = {"sysname": 0, "release": 2, "version": 3, "machine": 4}
"""The fields that are the same on all machines, with their positions."""


def discards_host_name(caller: FrameType) -> bool:
    """Return whether the call in progress takes one other field of the result, or unpacks the host name into `_`."""
    instructions = [each for each in dis.get_instructions(caller.f_code) if each.opname != "EXTENDED_ARG"]
    before = [each for each in instructions if each.offset < caller.f_lasti]
    if [each.argval for each in before if each.opname != "PUSH_NULL"][-1:] != ["uname"]:
        return False  # the result may go to C code
    use, *rest = instructions[len(before) + 1 :]
    if use.opname == "LOAD_ATTR":
        return use.argval in COMMON_FIELDS
    if use.opname in {"LOAD_CONST", "LOAD_SMALL_INT"}:
        return rest[0].argrepr == "[]" and use.argval in COMMON_FIELDS.values()
    stores = takewhile(lambda each: each.opname.startswith(("STORE_", "POP_TOP")), rest)
    targets = [name for each in stores for name in each.argrepr.split(", ")]  # one instruction may store two
    # The compiler pops a value that is overwritten, and that instruction names no target.
    return use.opname == "UNPACK_SEQUENCE" and targets[1:2] in (["_"], [""])
