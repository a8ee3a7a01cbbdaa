"""The probe runs of a service must not give a verdict that its ordinary runs, or another process, would not."""

from pathlib import Path

import pytest

from upheld.claims.groups import run_groups
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.probe_checks import check_probes
from upheld.harness.services.plans.opening import OPENING_EVERY

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

PROGRAMS = Path(__file__).resolve().parent / "programs"


def first_group(source):
    origin = str(PROGRAMS / source)
    registry = open_registry([origin])
    return run_groups(registry.select([origin]), registry, Options())[0]


def test_a_probe_that_changes_replicas_refutes_no_session_guarantee():
    group = first_group("pulling_store.py:STORE@available-store")
    assert "ap.monotonic_writes" in group.claims
    assert not check_probes(group, group.claims, 0).failing


def test_a_seed_with_the_opening_checks_each_probe_once():
    group = first_group("probed_stores.py:STALE")
    assert len(check_probes(group, group.claims, OPENING_EVERY - 1).failing) == 1
