"""Which suites and worlds have the fault `delivery-after-restart`."""

import pytest

from upheld.claims.conformance.catalog import all_suites
from upheld.claims.conformance.loading import suite_module, suite_origin
from upheld.harness.maelstrom.search import search_kinds
from upheld.harness.maelstrom.world import MaelstromWorld
from upheld.histories.errors import UsageError


@pytest.mark.sampled
@pytest.mark.parametrize("suite", all_suites().values(), ids=all_suites())
def test_a_suite_with_crashes_has_delivery_after_restart(suite):
    faults = suite_module(suite_origin(suite, suite.reference)).SYSTEM.budget.faults
    assert ("delivery-after-restart" in faults) == ("crash" in faults)


def test_maelstrom_has_no_delivery_after_restart():
    assert "delivery-after-restart" not in search_kinds(["storm"])
    assert "killed" in MaelstromWorld().why_unsupported("delivery-after-restart")
    with pytest.raises(UsageError, match="cannot be injected"):
        search_kinds(["delivery-after-restart"])
