"""Finds the program behind an init process, `env` or a shell, so that a Python program can run in its own runtime."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import Final

SHELLS: Final = frozenset({"sh", "ash", "dash", "bash"})
INIT_PROGRAMS: Final = frozenset({"tini", "tini-static", "dumb-init", "docker-init"})
PACKAGE_MANAGERS: Final = frozenset({"pdm", "pipenv", "poetry", "uv"})
"""Their command `run` only selects an environment, for which that of upheld stands in."""

_ASSIGNMENT: Final = re.compile(r"\w+=")
_VARIABLE: Final = re.compile(r"\$(?:(\w+)|\{(\w+)(?::-([\w.:/-]*))?\})")
_PIECE: Final = re.compile(r"""'[^']*'|"[^"`\\]*"|[^'"]+""")
_PLAIN_WORDS: Final = re.compile(r"[\w@%+=:,./ \t-]*")


def unwrap(words: Sequence[str], environment: dict[str, str]) -> list[str]:
    """Return the command that `words` lead to. The variables that are set on the way are added to `environment`."""
    if not words:
        return []
    if _ASSIGNMENT.match(words[0]):
        name, _, value = words[0].partition("=")
        environment[name] = value
        return unwrap(words[1:], environment)
    program = posixpath.basename(words[0])
    options = list(takewhile(lambda word: word.startswith("-"), words[1:]))
    rest = words[1 + len(options) :]
    if program in INIT_PROGRAMS:
        # Only `--` tells the value of an option from the command.
        return unwrap(words[words.index("--") + 1 :] if options and "--" in words else rest, environment)
    if program in {"env", "exec"} and not options:
        return unwrap(rest, environment)
    if program in PACKAGE_MANAGERS and len(words) > 2 and words[1] == "run" and not words[2].startswith("-"):
        return unwrap(words[2:], environment)
    if (script := find_script(words)) and (simple := _split_simple_command(script, environment)):
        return unwrap(simple, environment)
    return list(words)


def find_script(words: Sequence[str]) -> str | None:
    """Return the text that a command such as `sh -c TEXT` gives to a shell, or None for any other command."""
    if not words or posixpath.basename(words[0]) not in SHELLS:
        return None
    options = list(takewhile(re.compile(r"-[celux]+").fullmatch, words[1:]))
    rest = words[1 + len(options) :]
    return rest[0] if rest and "c" in "".join(options) else None


def expand_variables(text: str, environment: Mapping[str, str]) -> str:
    """Return `text` with the values of its plain variables. One that only the real container may have is left."""

    def find_value(match: re.Match[str]) -> str:
        name = match[1] or match[2]
        if match[3] is not None:
            return environment.get(name) or match[3]
        return environment.get(name, match[0])

    return _VARIABLE.sub(find_value, text)


def _split_simple_command(script: str, environment: Mapping[str, str]) -> list[str] | None:
    """Return the words of a shell's command, or None if it needs more than quotes and plain variables."""
    script = script.replace("\\\n", "").strip()
    pieces = _PIECE.findall(script)
    if "".join(pieces) != script:
        return None
    text = ""
    for piece in pieces:
        expanded = expand_variables(piece, environment)
        if piece.startswith("'"):
            text += piece
        elif piece.startswith('"') and "$" not in expanded:
            text += shlex.quote(expanded[1:-1])
        elif _PLAIN_WORDS.fullmatch(expanded):
            text += expanded
        else:
            return None
    return shlex.split(text)
