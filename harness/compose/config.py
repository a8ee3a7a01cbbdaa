"""Asks Docker's compose for the services of a project. That needs no daemon."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, TypeAlias

from ...histories.errors import UsageError
from ...usercode.ownership import display_path

ServiceConfig: TypeAlias = Mapping[str, Any]
"""The keys of one service. Compose has applied variables, `env_file`, `extends`, `include` and `profiles`."""

PROGRAMS: Final = (("docker", "compose"), ("docker-compose",))

_INPUT_NAME: Final = re.compile(r"env|\.ya?ml$")


def ask_compose(files: Sequence[Path], overrides: Mapping[str, Mapping[str, Any]]) -> str:
    """Return the project as JSON, with `overrides` merged into the services that they name, or raise `UsageError`."""
    for file in files:
        if not file.is_file():
            raise UsageError(f"there is no compose file {display_path(file)}; name it relative to the service's file")
    command = [*_find_compose(), *(f"--file={file}" for file in files)]
    if overrides:
        command.append("--file=-")
    result = _run([*command, "config", "--format", "json"], files[0].parent, _format_overrides(overrides))
    if result.returncode:
        problem = [line for line in result.stderr.splitlines() if "level=warning" not in line]
        raise UsageError("\n".join([f"compose cannot read {display_path(files[0])}:", *problem]))
    return result.stdout


def parse_services(text: str) -> dict[str, ServiceConfig]:
    """Return the services in compose's JSON, in the order of their names."""
    # Compose doubles each dollar sign, so that its output is a compose file again.
    services = json.loads(text.replace("$$", "$")).get("services") or {}
    return dict(sorted(services.items()))


def parse_internal_networks(text: str) -> set[str]:
    """Return the networks in compose's JSON that have no route to the outside."""
    return {name for name, network in json.loads(text).get("networks", {}).items() if network.get("internal")}


def read_inputs(files: Sequence[Path]) -> Iterator[str]:
    """Yield the texts of the compose files, and of those that compose may have read with them. It names none."""
    inputs = [file.resolve() for file in files]
    for file in inputs:  # it grows, since an included file can include others
        text = file.read_text(encoding="utf-8", errors="replace")
        yield text
        words = re.findall(r"[\w./-]+(?![\w./-]*:)", text) if file.suffix in {".yaml", ".yml"} else []
        for word in filter(_INPUT_NAME.search, [".env", *words]):
            path = (file.parent / word).resolve()
            if path not in inputs and os.path.isfile(path) and os.access(path, os.R_OK):  # noqa: PTH113  # any length
                inputs.append(path)


def _find_compose() -> Sequence[str]:
    for program in PROGRAMS:
        if shutil.which(program[0]):
            version = _run([*program, "version", "--short"], Path.cwd())
            if version.returncode == 0 and not version.stdout.startswith("1."):
                return program
    raise UsageError(
        "reading a compose file needs `docker compose` or `docker-compose`, in version 2 or later; install one, "
        "such as conda-forge's package docker-compose. It needs no daemon"
    )


def _run(command: Sequence[str], folder: Path, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(  # noqa: S603  # compose only prints
        command,
        input=text,
        cwd=folder,
        env={**os.environ, "PWD": str(folder)},  # `${PWD}` must not depend on where upheld was started
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )


def _format_overrides(overrides: Mapping[str, Mapping[str, Any]]) -> str:
    """Return a compose file with these services. None removes a key, which JSON alone cannot express."""
    lines = ["services:"]
    for name, keys in overrides.items():
        lines.append(f"  {json.dumps(name)}:")
        for key, value in keys.items():
            text = "!reset null" if value is None else json.dumps(value, default=str, ensure_ascii=False)
            lines.append(f"    {json.dumps(key)}: {text}")
    return "\n".join(lines)
