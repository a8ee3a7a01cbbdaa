"""Finds the programs that the commands of a service run, and the files that they name, before any machine starts."""

from __future__ import annotations

import os
from pathlib import Path

from ...histories.errors import UsageError
from ...usercode.digests import record_input, record_program
from ...usercode.ownership import display_path
from ..commands.description import ClusterDescription
from .layout import Layout, read_program


def find_programs(cluster: ClusterDescription, layout: Layout) -> None:
    """Make the nodes' programs part of the user's code, or raise `UsageError` if the simulator cannot run one."""
    for command in layout.commands.values():
        program = read_program(command)
        origin = program.target if program.is_module else str((cluster.here / program.target).resolve())
        folder = cluster.here if program.is_module else Path(origin).parent
        if not record_program(origin, [str(folder), *cluster.python_path(command)], started_by=str(cluster.file)):
            raise UsageError(
                f"the command runs {program.target}, which was not found; "
                f"name it relative to the folder of {display_path(cluster.file)}"
            )
        for word in (*program.arguments, *command.environment.values()):
            name = word.rpartition("=")[2]  # as in `--config={here}/node.json`
            file = Path(os.path.normpath(cluster.here / name))
            if name not in cluster.files and os.path.isfile(file):  # noqa: PTH113  # accepts names of any length
                record_input(file, named_by=str(cluster.file))
