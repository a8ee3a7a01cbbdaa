"""What a node observes of each network fault, as a client of another node. It is the same on every network."""

import time

import pytest
from probing import MS, PROBE, eventually, say

COMMAND = [*PROBE, "{addresses}", "{host}"]

FAULTS = {
    "partition": {"sides": [["n1"]]},
    "one-way": {"sides": [["n1"]]},
    "hold": {"sides": [["n1"]]},
    "slow": {"sides": [["n1"]], "amount_ns": 200 * MS},
    "delay": {"nodes": ["n1"], "rate": 1, "amount_ns": 200 * MS},
    "loss": {"nodes": ["n1"], "rate": 1},
    "reset": {"nodes": ["n1"]},
}

each_fault = pytest.mark.parametrize("fault", FAULTS)


def check_fault(servers, fault, *, has_proxy):
    """Inject the fault at n1, and use its open and new connections, and those between the other two nodes."""
    if not has_proxy and fault in {"hold", "slow", "delay"}:
        assert servers.can(fault) == "only the proxy can delay traffic"
        return
    n1, n2, n3 = servers
    assert say(n1, "echo", 1, "before") == say(n2, "echo", 0, "before") == "before"
    with servers.fault(fault, **FAULTS[fault]):
        assert say(n2, "echo", 2, "spared") == "spared"
        if fault == "reset":
            for _ in ("open", "new"):
                assert say(n1, "echo", 1, "out", timeout=20) == say(n2, "echo", 0, "in", timeout=20) == "reset"
        elif fault in {"slow", "delay"}:
            began = time.monotonic()
            assert [say(n1, "echo", 1, number) for number in range(4)] == [0, 1, 2, 3]
            assert time.monotonic() - began >= (1.6 if fault == "slow" else 0.2)
        else:
            say(n1, "send", 1, "out")
            say(n2, "send", 0, "in")
            with pytest.raises(TimeoutError):
                say(n1, "echo", 2, "new", timeout=0.5)
            eventually(lambda: ("in" in say(n1, "heard")) == (fault == "one-way"))
            assert (say(n2, "heard"), say(n3, "heard")) == (["before"], ["spared"])
    if fault in {"partition", "one-way"}:  # the proxy has acknowledged what it dropped, so it cannot resume
        assert say(n1, "receive", 1) == ("reset" if has_proxy else "out")
    elif fault in {"hold", "loss"}:
        assert say(n1, "receive", 1) == "out"
    assert say(n1, "echo", 1, "after") == "after"
