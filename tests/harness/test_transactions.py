"""Through every entry point, a store is upheld at its isolation level and refuted above it."""

import json
import shlex
import sys
from collections import Counter
from functools import partial
from itertools import islice
from pathlib import Path
from random import Random

import pytest
from probing import EXAMPLES

import upheld as api
from upheld import Refuted, Undecided, Upheld, UsageError, exercise, parse, stress
from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import describe
from upheld.harness.transactions import with_transaction_counts
from upheld.specs.objects import model_named
from upheld.specs.workloads import workload_for
from upheld.specs.workloads.planning import planned_calls, planned_final_reads
from upheld.testing.fixtures import CheckHistory, Stress
from upheld.usercode.loading import load_object

SOURCE = EXAMPLES / "transactions.py"
Store, AbortedError = (load_object(f"{SOURCE}:{name}") for name in ("Store", "AbortedError"))

STRICT = "isolation.serializable.strict"
SKEWS = {"write-skew", "G2-item"}
UNREPEATABLE = {"lost-update", "non-repeatable-read", "fractured-read", "G-single"}
MODELS = pytest.mark.parametrize("model", ["list-append", pytest.param("rw-register", marks=pytest.mark.long)])
LEVELS = pytest.mark.parametrize(
    ("level", "asked", "anomalies"),
    [
        pytest.param("serializable", "strict-serializable", None, id="serializable holds", marks=pytest.mark.long),
        pytest.param("snapshot", "snapshot-isolation", None, id="snapshot holds"),
        pytest.param("snapshot", "serializable", SKEWS, id="snapshot is not serializable", marks=pytest.mark.long),
        pytest.param("read-committed", "read-committed", None, id="read committed holds", marks=pytest.mark.long),
        pytest.param("read-committed", "isolation.snapshot", UNREPEATABLE, id="read committed is not snapshot"),
    ],
)
STRONGEST = {"serializable": STRICT, "snapshot": "isolation.snapshot.strong"}


def assert_verdict(fields, anomalies):
    assert fields["verdict"] == ("refuted" if anomalies else "upheld"), fields
    assert not anomalies or fields["anomaly"]["kind"] in anomalies


def assert_levels(fields, level):
    frontier = fields["evidence"]["frontier"]
    assert level not in STRONGEST or {STRONGEST[level], STRICT} & {*frontier["upheld"]}
    assert frontier["upheld"]
    assert frontier["refuted"] or fields["verdict"] == "upheld"
    assert any(note.endswith(f"upheld in this run: {', '.join(frontier['upheld'])}") for note in fields["notes"])


@MODELS
def test_workload_writes_unique_values_retires_keys_and_reads_them_all(model):
    workload = workload_for(model_named(model))
    calls = list(islice(planned_calls(workload, Random(0).randrange), 300))
    writes = [(key, value) for call in calls for kind, key, value in call.argument if kind != "r"]
    assert {len(call.argument) for call in calls} == {1, 2, 3, 4}
    assert len({*writes}) == len(writes)
    assert max(Counter(key for key, _ in writes).values()) == 16
    assert {read.argument[0][1] for read in planned_final_reads(workload, calls)} == {key for key, _ in writes}


def test_workload_has_phases_that_write_one_key_and_read_the_others():
    calls = islice(planned_calls(workload_for(model_named("rw-register")), Random(0).randrange), 120, 200)
    transactions = [call.argument for call in calls]
    assert {"".join(kind for kind, _, _ in steps) for steps in transactions} == {"wrr", "rwr", "rrw"}
    assert {len({key for _, key, _ in steps}) for steps in transactions} == {3}


@pytest.mark.parametrize(("read", "expected"), [("null", Upheld), ("[]", Upheld), ("[1]", Refuted), ("0", Refuted)])
def test_sequential_model_reads_an_empty_list(read, expected):
    history = parse(f"""
        0 invoke txn [["r",0,null],["append",0,1],["r",0,null]]
        0 ok txn [["r",0,{read}],["append",0,1],["r",0,[1]]]
    """)
    assert isinstance(LinearizabilityCheck("list-append").check(history), expected)


# --- exercise and the pytest fixtures


def exercised(transact, model="list-append", **options):
    options.setdefault("operations", 30)
    return exercise(lambda call: transact(call.argument), model, definite=(AbortedError,), **options)


@MODELS
@LEVELS
def test_exercise_and_check_history(model, level, asked, anomalies, tmp_path):
    path, operations = tmp_path / "history.jsonl", 600 if anomalies is SKEWS else 60
    verdict = exercised(Store(level, 0.001).txn, model, consistency=asked, operations=operations, path=path)
    assert_verdict(describe(verdict), anomalies)
    assert_levels(describe(verdict), level)
    assert verdict.evidence["transaction_counts"]["aborted"]
    check = partial(CheckHistory(tmp_path), path, model, consistency=asked)
    if not anomalies:
        check()
        return
    with pytest.raises(pytest.fail.Exception, match=rf"(?s)-rw->.*weakest level.*strongest level.*consistency {asked}"):
        check()


def refusing(is_refused):
    store = Store("serializable")

    def transact(steps):
        if is_refused([kind for kind, _, _ in steps]):
            raise AbortedError
        return store.txn(steps)

    return transact


@pytest.mark.parametrize(
    ("is_refused", "clients", "entry"),
    [
        pytest.param(lambda kinds: "append" in kinds, 2, "commits", id="only reads commit"),
        pytest.param(lambda kinds: len(kinds) > 1, 2, "commits", id="only single steps commit"),
        pytest.param(lambda kinds: kinds == ["r"], 2, "final-reads", id="final reads abort"),
        pytest.param(lambda _: True, 2, "txn", id="nothing commits"),
        pytest.param(lambda _: False, 1, "contention", id="one client"),
    ],
)
def test_run_that_tests_too_little_upholds_no_level(is_refused, clients, entry):
    verdict = exercised(refusing(is_refused), clients=clients, operations=10)
    assert isinstance(verdict, Undecided)
    assert [each.name for each in verdict.coverage.unchecked] == [entry]
    assert not verdict.evidence["frontier"]["upheld"]


def forget_to_commit(call, _server=None):
    return Store("serializable").txn(call.argument)


def test_client_that_never_commits_upholds_no_level():
    verdict = exercise(forget_to_commit, "rw-register", consistency="read-committed", operations=10)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.kind == "lost-commit"
    assert not verdict.evidence["frontier"]["upheld"]


@pytest.mark.parametrize("drops", [False, True])
def test_final_reads_show_a_dropped_commit(drops, tmp_path):
    store, processes, path = Store("serializable"), set(), tmp_path / "history.jsonl"

    def ask(call):
        processes.add(call.process)
        is_blind = all(kind == "append" for kind, _, _ in call.argument)
        return call.argument if drops and is_blind else store.txn(call.argument)

    options = {"consistency": "serializable", "operations": 10, "definite": (AbortedError,)}
    verdict = exercise(ask, "list-append", clients=2, path=path, **options)
    assert processes == {0, 1}  # the user may have a connection for each client, and no more
    for each in (verdict, api.check_consistency(api.read_history(path), "serializable")):
        assert_verdict(describe(each), {"lost-commit"} if drops else None)


@pytest.mark.parametrize("definite", [(), (AbortedError,)])
def test_undeclared_aborts_are_named(definite):
    transact = refusing(lambda kinds: len(kinds) == 3)
    verdict = exercise(lambda call: transact(call.argument), "list-append", definite=definite, operations=10)
    assert any("AbortedError" in note and "`definite`" in note for note in verdict.notes) == (not definite)


@pytest.mark.parametrize(("model", "kind"), [("list-append", "append"), ("rw-register", "w")])
def test_leftover_data_is_suggested_as_a_cause(model, kind):
    store = Store("serializable")
    store.txn([(kind, 0, -1)])
    verdict = exercised(store.txn, model, operations=10)
    assert verdict.anomaly.kind == "thin-air-read"
    assert "must start empty" in str(verdict)


@pytest.mark.parametrize(("step", "count"), [('"r",0,null', 0), ('"w",0,2', 1), ('"r",1,null', 1), ('"w",2,2', 0)])
def test_conflict_needs_overlap_on_a_written_key(step, count):
    first = '[["r",0,null],["w",1,1]]'
    history = parse(f"0 invoke txn {first}\n1 invoke txn [[{step}]]\n0 fail txn\n1 fail txn\n0 invoke txn {first}")
    verdict = with_transaction_counts(Upheld(), history, "go faster")
    assert verdict.evidence["transaction_counts"]["conflicting"] == count
    assert ("go faster" in verdict.notes[0]) == (not count)


@pytest.mark.parametrize("run", [exercise, stress])
@pytest.mark.parametrize(("model", "asked"), [("kv", "isolation.snapshot"), ("list-append", "snapshott")])
def test_invalid_level_is_rejected_before_any_call(run, model, asked):
    with pytest.raises(UsageError, match=asked):
        run(pytest.fail, model, consistency=asked)


# --- stress


@MODELS
@LEVELS
@pytest.mark.slow
def test_stress(model, level, asked, anomalies):
    runs = 3000 if anomalies else 15
    result = stress(lambda: Store(level), model, consistency=asked, definite=[AbortedError], runs=runs)
    assert_verdict(describe(result.verdict), anomalies)


@pytest.mark.long
def test_stress_fixture_saves_the_level_for_the_replay(upheld, tmp_path):
    with pytest.raises(pytest.fail.Exception, match="weakest level"):
        Stress(tmp_path, 0, None)(
            f"{SOURCE}:Store", "list-append", consistency="serializable", definite=[f"{SOURCE}:AbortedError"]
        )
    (plan,) = tmp_path.glob("stress/*/stress.json")
    replayed = json.loads(upheld("replay", plan, "--json").out)
    assert_verdict(replayed, SKEWS)
    assert replayed["consistency"] == "isolation.serializable"


# --- real servers


@pytest.mark.long
@MODELS
@LEVELS
def test_live(model, level, asked, anomalies, upheld):
    start = shlex.join([sys.executable, "-IS", str(SOURCE), "{port}", level])
    options = f"--nodes 1 --clients 6 --rate 300 --seconds {8 if anomalies is SKEWS else 2} --settle 0 --faults pause"
    result = upheld(
        *("live", "--start", start, "--client", f"{SOURCE}:ask", "--definite", f"{SOURCE}:AbortedError"),
        *("--model", model, "--consistency", asked, "--json", *options.split()),
    )
    fields = json.loads(result.out)
    assert_verdict(fields, anomalies)
    assert_levels(fields, level)
    assert json.loads(Path(fields["plan"]).read_text())["settings"]["consistency"] == asked
    assert "more lines" not in result.out


@pytest.mark.long
def test_live_client_that_never_commits(tmp_path):
    with api.cluster([sys.executable, "-IS", str(SOURCE), "{port}", "snapshot"], nodes=1, folder=tmp_path) as servers:
        verdict = servers.exercise(
            forget_to_commit, "rw-register", consistency="read-committed", faults="pause", seconds=2
        )
    assert isinstance(verdict, Undecided)
    assert [each.name for each in verdict.coverage.unchecked] == ["visibility"]


# --- the simulator


class Txn(api.Request, frozen=True):
    steps: tuple[tuple[str, int, int | None], ...] = ()


class Done(api.Reply, frozen=True):
    steps: tuple[tuple[str, int, int | None], ...] = ()


class Unreplicated(api.SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.data = {}

    async def handle(self, sender, message):
        steps = []
        for kind, key, value in message.steps:
            if kind != "r":
                self.data[key] = value
            steps.append((kind, key, self.data.get(key)))
        self.out.send(sender, Done(message.msg_id, tuple(steps)))


class Client(api.SequentialClient):
    async def perform(self, invocation):
        reply = await self.call(invocation.node or self.context.peers[0], Txn(0, invocation.argument))
        return api.refusal(reply) if isinstance(reply, api.Error) else ("ok", reply.steps)


@pytest.mark.parametrize(
    ("nodes", "asked", "expected"), [(1, STRICT, Upheld), (3, "read-committed", Upheld), (3, STRICT, Refuted)]
)
def test_simulated_nodes_that_never_replicate(nodes, asked, expected):
    variant = api.Variant(nodes=Unreplicated, client=Client, workloads={"txn": api.Transactions(model="rw-register")})
    system = api.System(name="local", variants={"reference": variant}, budget=api.Budget(), sizes=(nodes,))
    run = api.run_plan(api.generate_plan(system, workload="txn", profile="calm", seed=1), system)
    assert isinstance(api.Consistent(asked).check(run.evidence.history), expected)
