"""Which suites and worlds have the fault `straggler`."""

import pytest

from upheld.claims.conformance.catalog import all_suites
from upheld.claims.conformance.loading import suite_module, suite_origin
from upheld.harness.maelstrom.search import search_kinds
from upheld.harness.maelstrom.world import MaelstromWorld
from upheld.histories.errors import UsageError


@pytest.mark.parametrize("suite", all_suites().values(), ids=all_suites())
def test_a_suite_with_crashes_has_stragglers(suite):
    faults = suite_module(suite_origin(suite, suite.reference)).SYSTEM.budget.faults
    assert ("straggler" in faults) == ("crash" in faults)


def test_maelstrom_has_no_stragglers():
    assert "straggler" not in search_kinds(["storm"])
    assert "killed" in MaelstromWorld().why_unsupported("straggler")
    with pytest.raises(UsageError, match="cannot be injected"):
        search_kinds(["straggler"])
