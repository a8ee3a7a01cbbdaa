"""Keeps passwords on the command line out of error messages, which quote misplaced arguments."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import PurePath

from ..histories.masking import redact


def hide_passwords(message: str, arguments: Sequence[str]) -> str:
    """Return `message` without secrets, and with `***` in place of each argument that may hold a password."""
    if "sql" in arguments[:1]:  # the shell splits an unquoted password at its spaces
        message = re.sub(r"(?s)(unexpected extra arguments?) \(.*", r"\1; give one URL, in quotes", message)
        message = re.sub(
            r"(No such option:? '?(?:--password|--passwd|--pass|--pwd|-p)\b'?).*",
            r"\1. Put the password in PGPASSWORD, MYSQL_PWD or the URL.",
            message,
        )
    for argument in sorted(arguments, key=len, reverse=True):
        value = argument.partition("=")[2] if argument.startswith("--") else argument
        if re.search(r"(?is):/.*:.*@|(password|passwd|pwd)=", value):
            path = str(PurePath(value))
            for spelling in (repr(value)[1:-1], value, repr(path)[1:-1], path):
                message = message.replace(spelling, "***")
    return redact(message)
