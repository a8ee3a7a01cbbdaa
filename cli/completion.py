"""Commands and names on Tab: the script that a shell needs for that, and where it goes."""

from __future__ import annotations

import os
import shlex
from pathlib import Path
from typing import Final

import click
from click.shell_completion import BashComplete, get_completion_class

from ..histories.errors import no_such

VARIABLE: Final = "_UPHELD_COMPLETE"

_STARTS_WITH: Final = {"bash": ".bashrc", "zsh": ".zshrc", "fish": ".config/fish/config.fish"}
_BASH: Final = f"""_upheld() {{
    local IFS=$'\\n'
    COMPREPLY=($(COMP_WORDS="${{COMP_WORDS[*]}}" COMP_CWORD=$COMP_CWORD {VARIABLE}=complete_bash "$1"))
}}
complete -o default -F _upheld upheld
"""
"""Unlike that of click it offers files where there is no name, and works in the old bash of macOS."""


def for_bash(app: click.Command) -> str:
    """The words that may follow what bash says was typed, a line each."""
    bash = BashComplete(app, {}, "upheld", VARIABLE)
    return "\n".join(item.value for item in bash.get_completions(*bash.get_completion_args()) if item.type == "plain")


def script(app: click.Command) -> str:
    """What makes the user's shell complete."""
    shell = _shell()
    completion = get_completion_class(shell)
    assert completion is not None
    ready = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }\n" if shell == "zsh" else ""
    return _BASH if shell == "bash" else ready + completion(app, {}, "upheld", VARIABLE).source()


def install(app: click.Command) -> str:
    """Keep the script, and let the shell read it when it starts; answers what to tell the user."""
    kept, start = Path(click.get_app_dir("upheld"), f"completion.{_shell()}"), Path.home() / _STARTS_WITH[_shell()]
    for path in (kept, start):
        path.parent.mkdir(parents=True, exist_ok=True)
    kept.write_text(script(app), encoding="utf-8")
    line = os.fsencode(f"\nsource {shlex.quote(str(kept))}\n")
    with start.open("ab") as file:
        file.write(b"" if line in start.read_bytes() else line)
    return f"{start} reads {kept}: a new terminal completes commands and names"


def _shell() -> str:
    name = Path(os.environ.get("SHELL", "bash")).name
    if name not in _STARTS_WITH:
        raise no_such("shell", name, _STARTS_WITH, of="$SHELL")
    return name
