"""Commands and names on Tab: the script that a shell needs for that, and where it goes."""

from __future__ import annotations

import os
import shlex
import subprocess
from pathlib import Path
from typing import Final

import click
import psutil
from click.shell_completion import BashComplete, get_completion_class, split_arg_string

from ..histories.errors import no_such

VARIABLE: Final = "_UPHELD_COMPLETE"

_POWERSHELL: Final = ("powershell", "pwsh")
_STARTS_WITH: Final = {"bash": ".bashrc", "zsh": ".zshrc", "fish": ".config/fish/config.fish"}
_BASH: Final = f"""_upheld() {{
    local IFS=$'\\n'
    COMPREPLY=($(COMP_WORDS="${{COMP_WORDS[*]}}" COMP_CWORD=$COMP_CWORD {VARIABLE}=complete_bash "$1"))
}}
complete -o default -F _upheld upheld
"""
"""Unlike that of click it offers files where there is no name, and works in the old bash of macOS."""


def answer(app: click.Command, shell: str) -> tuple[str, bool]:
    """The words that may follow what was typed, and whether that is a success: for our script of bash, and those of typer."""
    bash, typed = BashComplete(app, {}, "upheld", VARIABLE), os.environ.get("_TYPER_COMPLETE_ARGS", "")
    before = split_arg_string(typed)[1:]
    is_begun = os.environ.get("_TYPER_COMPLETE_WORD_TO_COMPLETE", typed[-1:].strip())
    begun = before.pop() if before and is_begun else ""
    asked = bash.get_completion_args() if shell == "bash" else (before, begun)
    words = [item.value for item in bash.get_completions(*asked) if item.type == "plain"]
    if shell == "zsh":
        return f"compadd -- {shlex.join(words)}" if words else "_files", True
    if os.environ.get("_TYPER_COMPLETE_FISH_ACTION") == "is-args":
        return "", bool(words)
    return "".join(f"{word}::: \n" if shell in _POWERSHELL else f"{word}\n" for word in words), True


def script(app: click.Command) -> str:
    """What makes the user's shell complete."""
    shell = _shell()
    completion = get_completion_class("powershell" if shell in _POWERSHELL else shell)
    assert completion is not None
    ready = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }\n" if shell == "zsh" else ""
    return _BASH if shell == "bash" else ready + completion(app, {}, "upheld", VARIABLE).source()


def install(app: click.Command) -> str:
    """Keep the script, and let the shell read it when it starts; answers what to tell the user."""
    if (shell := _shell()) in _POWERSHELL:
        told = subprocess.run([shell, "-NoProfile", "-Command", "$PROFILE"], capture_output=True, text=True, check=True)  # noqa: S603
        kept, start = Path(click.get_app_dir("upheld"), "completion.ps1"), Path(told.stdout.strip())
        reading = ". '{}'".format(str(kept).replace("'", "''"))
    else:
        kept, start = Path(click.get_app_dir("upheld"), f"completion.{shell}"), Path.home() / _STARTS_WITH[shell]
        reading = f"source {shlex.quote(str(kept))}"
    for path in (kept, start):
        path.parent.mkdir(parents=True, exist_ok=True)
    kept.write_text(script(app), encoding="utf-8")
    line = os.fsencode(f"\n{reading}\n")
    with start.open("ab") as file:
        file.write(b"" if line in start.read_bytes() else line)
    return f"{start} reads {kept}: a new terminal completes commands and names"


def _shell() -> str:
    above = (Path(each.name()).stem for each in psutil.Process().parents()[:3])  # PowerShell sets no $SHELL
    name = next((each for each in above if each in _POWERSHELL), Path(os.environ.get("SHELL", "bash")).name)
    if name not in (known := (*_STARTS_WITH, *_POWERSHELL)):
        raise no_such("shell", name, known, of="$SHELL")
    return name
