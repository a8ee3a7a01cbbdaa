"""Finds the program behind an init process, `env` or a shell, so that a Python program can run in its own runtime."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Mapping, Sequence
from itertools import dropwhile, takewhile
from typing import Final, NamedTuple

SHELLS: Final = frozenset({"sh", "ash", "dash", "bash"})
INIT_PROGRAMS: Final = frozenset({"tini", "tini-static", "dumb-init", "docker-init"})
USER_SWITCHES: Final = frozenset({"gosu", "su-exec"})
PACKAGE_MANAGERS: Final = frozenset({"pdm", "pipenv", "poetry", "uv"})
"""Their command `run` only selects an environment, for which that of upheld stands in."""

_DECISIVE_OPTIONS: Final = frozenset({"--directory", "--env-file", "-C"})
_OPTIONS_WITH_VALUE: Final = frozenset({
    "--cache-dir", "--color", "--config-file", "--extra", "--group", "--index", "--link-mode", "--no-extra",
    "--no-group", "--only-group", "--package", "--project", "--python", "--with", "--with-editable",
    "--with-requirements", "-p", "-w",
})  # fmt: skip
"""The options of `uv run` that change the folder or the variables of its command, and the others that take a value."""

_ASSIGNMENT: Final = re.compile(r"\w+=")
_VARIABLE: Final = re.compile(r"\$(?:(\w+)|\{(\w+)(?::-([\w.:/-]*))?\})")
_PIECE: Final = re.compile(r"""'[^']*'|"[^"`\\]*"|[^'"]+""")
_PLAIN_WORDS: Final = re.compile(r"[\w@%+=:,./ \t-]*")


class Unwrapped(NamedTuple):
    """A command, and the name of the outermost shell that was to start it without `exec`, or ""."""

    words: list[str]
    shell: str = ""


def unwrap(words: Sequence[str], environment: dict[str, str]) -> Unwrapped:
    """Return the command that `words` lead to. The variables that are set on the way are added to `environment`."""
    if not words:
        return Unwrapped([])
    if _ASSIGNMENT.match(words[0]):
        name, _, value = words[0].partition("=")
        environment[name] = value
        return unwrap(words[1:], environment)
    if inner := find_wrapped(words):
        return unwrap(inner, environment)
    if (script := find_script(words)) and (simple := _split_simple_command(script, environment)):
        command = unwrap(simple, environment)
        has_exec = next(dropwhile(_ASSIGNMENT.match, simple), "") == "exec"
        return command if has_exec else command._replace(shell=posixpath.basename(words[0]))
    return Unwrapped(list(words))


def find_wrapped(words: Sequence[str]) -> Sequence[str]:
    """Return the command that a program such as `tini` or `uv run` starts, or none for any other program."""
    program = posixpath.basename(words[0])
    options = list(takewhile(lambda word: word.startswith("-"), words[1:]))
    rest = words[1 + len(options) :]
    if program in INIT_PROGRAMS:
        # Only `--` tells the value of an option from the command.
        return words[words.index("--") + 1 :] if options and "--" in words else rest
    if program in USER_SWITCHES:
        return words[2:]
    if program in {"env", "exec"} and not options:
        return rest
    if program in PACKAGE_MANAGERS and rest and rest[0] == "run":
        return _skip_run_options([*options, *rest[1:]])
    return ()


def _skip_run_options(words: Sequence[str]) -> Sequence[str]:
    """Return the command after the options of a package manager's `run`, or none if an option would change it."""
    match words:
        case ["-m" | "--module", *rest]:
            return ["python", "-m", *rest]
        case [option, *_] if option.partition("=")[0] in _DECISIVE_OPTIONS:
            return ()
        case [option, _, *rest] if option in _OPTIONS_WITH_VALUE:
            return _skip_run_options(rest)
        case [option, *rest] if option.startswith("-"):
            return _skip_run_options(rest)
        case [script, *_] if script.endswith(".py"):
            return ["python", *words]
    return words


def choose_shell(name: str, own_shell: str) -> str:
    """Return the local program for a shell of an image whose `/bin/sh` is like `own_shell`."""
    return {"sh": own_shell, "dash": "sh"}.get(name, "bash")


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
