"""Names the right command for a file that was given to the wrong one. It is imported only after a usage error."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import takewhile
from pathlib import Path
from typing import Final

from ..platforms import shell
lazy from ..histories.io.limits import DEFAULT_LIMITS
lazy from ..histories.loading.directories import begins_like_a_history

_SOURCE_BYTES_MAX: Final = 1 << 20
_HISTORY_COMMANDS: Final = frozenset({"check", "show", "report", "convert", "spec trace"})
_SYSTEM_COMMANDS: Final = frozenset({"run", "verify", "exhaust", "conform", "node", "list", "explain"})
_SPEC_COMMANDS: Final = frozenset({"spec explore", "spec test", "spec show", "spec trace"})


def suggest_command(arguments: Sequence[str]) -> str | None:
    """Return advice if the first file in `arguments` is of a kind that their command does not take, or else None."""
    words = list(takewhile(lambda word: not word.startswith("-"), arguments))
    command = " ".join(words[: 2 if words[:1] == ["spec"] else 1])
    if command in {"generate", "maelstrom", "live"}:  # a file is their output, or a program that lacks its option
        return None
    inputs = words[:2] if command == "convert" else words
    try:
        path = next((Path(word) for word in inputs if Path(word).is_file()), None)
        return _advise(command, path) if path else None
    except OSError:
        return None


def _advise(command: str, path: Path) -> str | None:
    name = shell.quote(str(path))
    if path.suffix == ".tla":
        return None if command.startswith("spec") else f"{name} is a TLA+ module; run `upheld spec explore {name}`"
    if path.suffix == ".qnt":
        return f"upheld does not read {name}; pass its traces to `upheld spec test`, as in docs/model-based-testing.md"
    if path.suffix == ".py":
        return _advise_on_python(command, path, name)
    if path.name == "plan.json":
        return None if command == "replay" else f"{name} is a plan; run `upheld replay {name}`"
    if command not in _HISTORY_COMMANDS | {"spec test"} and begins_like_a_history(path, DEFAULT_LIMITS):
        return f"{name} looks like a history; run `upheld check {name}`"
    return None


def _advise_on_python(command: str, path: Path, name: str) -> str | None:
    """Choose by the names that the file assigns. The file is not imported, because `check` must not run code."""
    with path.open("rb") as file:
        assigned = set(re.findall(rb"^(SYSTEM|SERVICE|SPEC)\b", file.read(_SOURCE_BYTES_MAX), re.MULTILINE))
    is_system, is_spec = bool(assigned - {b"SPEC"}), b"SPEC" in assigned
    if (is_system and command in _SYSTEM_COMMANDS) or (is_spec and command in _SPEC_COMMANDS):
        return None
    if is_system:
        return f"{name} defines a system; run `upheld run {name}`"
    if is_spec:
        return f"{name} defines a specification; run `upheld spec explore {name}`"
    if command in _SYSTEM_COMMANDS | _SPEC_COMMANDS | {"stress"}:
        return None
    return (
        f"{name} is Python code; run `upheld stress {name}:CLASS` to find races, "
        f"or `upheld conform SUITE {name}` to test a Raft, Paxos, store or CRDT"
    )
