"""A refutation of convergence stands only if it does not depend on which of several nodes has served a call."""

import pytest

from upheld import Event, History, Kind, Refuted, Service, Undecided, check_consistency
from upheld.claims.services.responders import check_by_replica
from upheld.harness.services.diagnostics import RESPONDERS
from upheld.histories.evidence import Evidence
from upheld.histories.trace import Note, Trace

SERVICE = Service(lambda _: None, lambda *_: None, nodes=2)


def decide(calls, finals, *, shared_call):
    """Check calls of (action, argument, result, node). Both nodes have answered the one numbered `shared_call`."""
    events = []
    for number, (action, argument, result, node) in enumerate([*calls, *finals]):
        if number == len(calls):
            events += [Event(process="phases", kind=Kind.INFO, action=name) for name in ("heal", "quiet", "final")]
        fields = {"process": number, "session": number, "action": action, "key": "x", "node": node}
        events.append(Event(kind=Kind.INVOKE, value=argument, time=2 * number, **fields))
        events.append(Event(kind=Kind.OK, value=result, time=2 * number + 1, **fields))
    notes = () if shared_call is None else (Note(2 * shared_call + 1, f"c{shared_call}", RESPONDERS, ("n1", "n2")),)
    evidence = Evidence(History.of_events(events), Trace([], nodes=("n1", "n2")), diagnostics=notes)
    return check_by_replica(lambda each: check_consistency(each.history, "eventual", "kv"), evidence, SERVICE)


@pytest.mark.parametrize(("shared_call", "expected"), [(None, Refuted), (1, Undecided)])
def test_a_delete_need_not_have_seen_what_another_node_returned(shared_call, expected):
    calls = [("put", 1, None, "n1"), ("get", None, 1, "n2"), ("delete", None, None, "n2")]
    finals = [("get", None, 1, "n1"), ("get", None, 1, "n2")]
    assert isinstance(decide(calls, finals, shared_call=shared_call), expected)


def test_replicas_that_diverge_are_refuted_although_a_write_was_redirected():
    calls = [("put", 1, None, "n1"), ("put", 2, None, "n2")]
    finals = [("get", None, 1, "n1"), ("get", None, 2, "n2")]
    assert isinstance(decide(calls, finals, shared_call=1), Refuted)
