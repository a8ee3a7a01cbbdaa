"""Shell completion: generates and installs the scripts, and handles their requests."""

from __future__ import annotations

import os
import shlex
import subprocess
from pathlib import Path
from typing import Final

import click
from click.shell_completion import BashComplete, get_completion_class
lazy import psutil

from ..histories.errors import no_such

VARIABLE: Final = "_UPHELD_COMPLETE"

_POWERSHELL: Final = ("powershell", "pwsh")
_STARTUP_FILES: Final = {"bash": ".bashrc", "zsh": ".zshrc", "fish": ".config/fish/config.fish"}
_BASH: Final = f"""_upheld() {{
    local IFS=$'\\n'
    COMPREPLY=($(COMP_WORDS="${{COMP_WORDS[*]}}" COMP_CWORD=$COMP_CWORD {VARIABLE}=complete_bash "$1"))
}}
complete -o default -F _upheld upheld
"""
"""Unlike click's script, this one falls back to file names and works in the old bash that macOS ships."""


def complete_bash(app: click.Command) -> str:
    """Return the completions that our bash script asks for, one to a line."""
    bash = BashComplete(app, {}, "upheld", VARIABLE)
    completions = bash.get_completions(*bash.get_completion_args())
    return "".join(f"{item.value}\n" for item in completions if item.type == "plain")


def script(app: click.Command) -> str:
    """Return the completion script for the user's shell."""
    shell = _shell()
    completion = get_completion_class("powershell" if shell in _POWERSHELL else shell)
    assert completion is not None
    preamble = "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }\n" if shell == "zsh" else ""
    return _BASH if shell == "bash" else preamble + completion(app, {}, "upheld", VARIABLE).source()


def install(app: click.Command) -> str:
    """Save the script, source it from the shell's start-up file, and return a message for the user."""
    if (shell := _shell()) in _POWERSHELL:
        profile = subprocess.run(  # noqa: S603
            [shell, "-NoProfile", "-Command", "$PROFILE"], capture_output=True, text=True, check=True
        )
        script_path, startup_file = Path(click.get_app_dir("upheld"), "completion.ps1"), Path(profile.stdout.strip())
        source_line = ". '{}'".format(str(script_path).replace("'", "''"))
    else:
        script_path, startup_file = (
            Path(click.get_app_dir("upheld"), f"completion.{shell}"),
            Path.home() / _STARTUP_FILES[shell],
        )
        source_line = f"source {shlex.quote(str(script_path))}"
    for path in (script_path, startup_file):
        path.parent.mkdir(parents=True, exist_ok=True)
    script_path.write_text(script(app), encoding="utf-8", newline="\n")
    line = os.fsencode(f"\n{source_line}\n")
    with startup_file.open("ab") as file:
        file.write(b"" if line in startup_file.read_bytes() else line)
    return f"added {script_path} to {startup_file}; completion works in new terminals"


def _shell() -> str:
    ancestors = (Path(each.name()).stem for each in psutil.Process().parents()[:3])  # PowerShell sets no $SHELL
    name = next((each for each in ancestors if each in _POWERSHELL), Path(os.environ.get("SHELL", "bash")).name)
    if name not in (supported := (*_STARTUP_FILES, *_POWERSHELL)):
        raise no_such("shell", name, supported, of="$SHELL")
    return name
