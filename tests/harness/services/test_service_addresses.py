"""Fixed addresses: their declaration, and the message for nodes that lack it."""

from pathlib import Path

import pytest
from service_runs import SECOND, results, run

from upheld import Fault, Service, UsageError
from upheld.harness.plan import PlannedOperation
from upheld.harness.services.localhost import LISTENED, MISDIALED, describe_misdialed
from upheld.histories.trace import Note

FILE = Path(__file__).resolve().parent / "programs" / "fixed_addresses.py"
REPLIES = {
    ("TCP", "localhost", 5002): ("127.0.0.1", 5002),
    ("TCP", "n1", 5002): ("127.0.0.1", 5002),
    ("TCP", "box", 5002): ("127.0.0.1", 5002),
    ("UDP", "127.0.0.1", 5002): ("n2", "127.0.0.1", 5002),
    ("UDP", "db2", 5002): ("n2", "127.0.0.1", 5002),
    ("UDP", "192.0.2.7", 5002): ("n2", "127.0.0.1", 5002),
}


@pytest.mark.slow
def test_declared_addresses_lead_to_their_owner_through_the_faults():
    calls = [PlannedOperation(0, SECOND, "dial", None, target, "n1") for target in REPLIES]
    assert results(run(FILE.name, *calls, nodes=2, until_s=5)) == list(REPLIES.values())
    partition = Fault(fault="partition", sides=(("n1",), ("n2",)), at_ns=1)
    assert set(results(run(FILE.name, *calls, nodes=2, until_s=5, faults=(partition,)))) == {"TimeoutError"}


@pytest.mark.slow
def test_there_is_no_verdict_without_the_declaration(upheld):
    refused = upheld("run", f"{FILE}:UNDECLARED", "--runs", 1)
    assert refused.status == 2
    assert 'addresses={"localhost:5002": "n2"}' in refused.err
    assert upheld("run", f"{FILE}:UNDECLARED", "--runs", 1, "--accept", "localhost").status == 0


@pytest.mark.slow
def test_there_is_no_verdict_if_only_a_fault_leads_to_the_dial(upheld):
    assert upheld("run", f"{FILE}:REJOINS", "--runs", 1).status == 0
    refused = upheld("run", f"{FILE}:REJOINS", "--runs", 5, "--faults", "crash")
    assert refused.status == 2
    assert 'addresses={"localhost:5002": "n2"}' in refused.err


@pytest.mark.parametrize(
    ("listeners", "is_reported"),
    [({"n2": "TCP"}, True), ({}, False), ({"n2": "UDP"}, False), ({"n1": "TCP", "n2": "TCP"}, False)],
    ids=["a peer", "nobody", "another protocol", "the node itself later"],
)
def test_only_the_port_of_a_peer_is_misdialed(listeners, is_reported):
    notes = [Note(0, "n1", MISDIALED, ("TCP", 80, "localhost"))]
    notes += [Note(1, node, LISTENED, (protocol, 80)) for node, protocol in listeners.items()]
    assert bool(describe_misdialed(notes, ("n1", "n2"))) == is_reported


@pytest.mark.parametrize(
    "addresses",
    [
        ["db"],
        {"db": "n4"},
        {5001: "n1"},
        {"localhost": "n1"},
        {"db:70000": "n1"},
        {"localhost:1": "n1", "127.0.0.1:1": "n2"},
    ],
)
def test_an_invalid_declaration_is_refused(addresses):
    with pytest.raises(UsageError, match="`addresses`"):
        Service(print, print, addresses=addresses)
