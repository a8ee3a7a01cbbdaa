"""The same description of examples/servers/kv.py gets the same verdicts from each command."""

from pathlib import Path

import pytest

FILE = Path(__file__).resolve().parents[2] / "examples" / "servers" / "kv_service.py"
COMMANDS = {
    "run": ("run", "--runs", 10),
    "live": ("live", "--faults", "stop-all", "--seconds", 4),
}

pytestmark = pytest.mark.long


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(("name", "status"), [("SERVICE", 1), ("SYNCED", 0)])
def test_only_the_server_that_syncs_is_upheld(upheld, command, name, status):
    result = upheld(*COMMANDS[command], f"{FILE}:{name}")
    assert result.status == status, result.out + result.err
