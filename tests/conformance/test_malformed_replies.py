"""A malformed reply refutes the implementation in every suite, and the failure replays."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from upheld import Consistent, MalformedHistory, on_history, parse
from upheld.claims.conformance.catalog import all_suites
from upheld.claims.conformance.crdts.kinds import KINDS
from upheld.claims.conformance.transactions.replies import WithReplyCheck
from upheld.harness.programs.bridge.pool import forget_programs
from upheld.histories.evidence import Evidence
from upheld.platforms import shell

NODE = """
from upheld.conformance import Redirect, Result

class Node:
    def __init__(self, context): pass
    def on_start(self, out): pass
    def on_timer(self, name, out): pass
    def on_message(self, sender, request, out): out.send(sender, {})
"""
PROGRAM = """
import json, sys

for event in map(json.loads, sys.stdin):
    answers = dict(hello=dict(protocol=1), message=[["send", event.get("from"), {}]])
    print(json.dumps(dict(seq=event["seq"], ok=answers.get(event["event"]))), flush=True)
"""
ADAPTER = """
from upheld.impl.convergence.crdts import adapters

class Library(adapters.{}):
    def value(self): return super().value() and object()
"""
REPLIES = {
    "wrong shape": "Result(request.msg_id, ((1.5,), None))",
    "not JSON": "Result(request.msg_id, object())",
    "not a message": "7",
    "not a reply": "request",
    "wrong id": "Result('id')",
    "wrong redirect": "Redirect(request.msg_id, 7)",
}
SCALAR_READS = "Result(request.msg_id, tuple((action, key, value or 7) for action, key, value in request.steps))"


def list_cases():
    for suite in all_suites():
        if suite == "partitioning":
            yield pytest.param(suite, "def place(key, nodes): return 7", (), id=suite)
        elif not suite.startswith("crdt-"):
            for name, reply in REPLIES.items():
                marks = () if name == "wrong shape" or suite == "linearizable-store" else pytest.mark.long
                yield pytest.param(suite, NODE.format(reply), (), id=f"{suite}: {name}", marks=marks)
    for kind in KINDS:
        source = ADAPTER.format(kind.base.__name__.removesuffix("Adapter"))
        yield pytest.param(f"crdt-{kind.name}", source, (), id=kind.name)
    yield pytest.param("transactions", NODE.format(SCALAR_READS), ("--claim", "list_isolation"), id="not a list")


def assert_refuted_with_replay(upheld, *arguments: str) -> None:
    result = upheld("conform", *arguments, "-x", "--runs", "3", "--json")
    assert result.status == 1, result.err
    claim = next(each for each in json.loads(result.out)["claims"] if each.get("plan"))
    replayed = upheld("replay", claim["plan"], "--json")
    assert replayed.status == 1
    assert claim["digest"] in replayed.out


@pytest.mark.slow
@pytest.mark.parametrize(("suite", "source", "options"), list(list_cases()))
@pytest.mark.determinism
def test_a_malformed_reply_is_refuted(upheld, suite: str, source: str, options: tuple[str, ...]) -> None:
    Path("malformed.py").write_text(source)
    assert_refuted_with_replay(upheld, suite, "malformed.py", *options)


@pytest.mark.slow
@pytest.mark.parametrize("reply", [7, {"type": "put_ok"}, {"type": "result", "in_reply_to": "1"}], ids=str)
@pytest.mark.determinism
def test_a_malformed_reply_of_a_program_is_refuted(upheld, request, reply: object) -> None:
    request.addfinalizer(forget_programs)
    Path("program.py").write_text(PROGRAM.format(reply))
    assert_refuted_with_replay(upheld, "linearizable-store", "--bin", shell.join([sys.executable, "-S", "program.py"]))


def evidence_with(result: str) -> Evidence:
    return Evidence(parse(f'0 invoke txn [["append",0,1],["r",0,null]]\n0 ok txn {result}'))


@pytest.mark.parametrize("result", ["7", "null", '[["r",0]]', '[["append",0,1],["r",0,1]]'])
def test_a_malformed_transaction_from_any_client_is_refuted(result: str) -> None:
    verdict = WithReplyCheck(on_history(Consistent("isolation.serializable")))(evidence_with(result))
    assert verdict.anomaly.kind == "malformed-reply"


@pytest.mark.parametrize("error", [MalformedHistory, TypeError])
def test_a_bug_in_a_checker_is_not_blamed_on_valid_replies(error: type[Exception]) -> None:
    def check(_evidence):
        raise error("a bug")

    with pytest.raises(error, match="a bug"):
        WithReplyCheck(check)(evidence_with('[["append",0,1],["r",0,[1]]]'))
