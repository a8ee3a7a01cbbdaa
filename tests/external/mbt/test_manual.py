"""The commands for Quint and TLC in docs/model-based-testing.md work. The default tests skip them."""

from __future__ import annotations

import re
from pathlib import Path

PAGE = Path(__file__).resolve().parents[3] / "docs" / "model-based-testing.md"
BLOCK = re.compile(r'^```(\w*)(?: title="([^"]*)")?\n(.*?)^```$', re.MULTILINE | re.DOTALL)


def test_every_command_succeeds(shell, tmp_path):
    commands = []
    for language, title, content in BLOCK.findall(PAGE.read_text().partition("## TLA+ and Quint")[2]):
        if title:
            (tmp_path / title).write_text(content)
        elif language == "shell":
            commands += content.splitlines()
    assert any(command.startswith("upheld spec test") for command in commands)
    for command in commands:
        shell(command, tmp_path)
