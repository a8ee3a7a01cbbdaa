"""The exit statuses by which the processes of a campaign say why they have no result."""

from __future__ import annotations

from typing import Final

OUT_OF_MEMORY: Final = 112
"""The exit status of a process that exceeded its memory limit."""

PROGRAM_KILLED: Final = 113
"""The exit status of a fresh process whose run raised `ProgramKilled`."""
