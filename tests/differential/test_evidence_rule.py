"""A pass needs a result that could have reflected an acknowledged update."""

import random

import pytest
from definitions.recordings import formats_of, write

from upheld import Call, Header, History, Linearizable, Refuted, Upheld, check_linearizability, parse, read_history
from upheld.checkers import invariants
from upheld.checkers.assess import assess
from upheld.checkers.consistency import ConsistencyCheck
from upheld.checkers.effects import REGISTER_EFFECTS
from upheld.checkers.evidence import count_evidence, require_evidence, waive_evidence
from upheld.checkers.following import Follower
from upheld.checkers.isolation.decision import IsolationCheck
from upheld.checkers.staleness.decision import NoStalerThan
from upheld.checkers.verdict import is_vacuous
from upheld.histories.values import thaw
from upheld.specs.consistency.models import MODELS as CONSISTENCY_MODELS
from upheld.specs.model import acknowledgements, is_by_process
from upheld.specs.objects.registry import MODELS


def sequence(*calls):
    """Return the history of calls such as `0 write 1` and `1 read -> 1`, none of which overlap."""
    lines = []
    for call in calls:
        request, _, result = call.partition(" -> ")
        process, action, *argument = request.split()
        lines += [f"{process} invoke {action} {' '.join(argument)}", f"{process} ok {action} {result}"]
    return parse("\n".join(lines))


def reads_first(read="read -> null", update="write #", *, then=()):
    updates = [f"0 {update.replace('#', str(number))}" for number in range(1, 30)]
    return sequence(f"1 {read}", f"1 {read}", *updates, *then)


READ_TXN = 'txn [["r","x",null],["r","y",null]] -> [["r","x",null],["r","y",null]]'
FORMS = {
    "register": ("read -> null", "write #"),
    "kv": ("get -> null", "put #"),
    "set": ("read -> []", "add #"),
    "broadcast": ("read -> []", "broadcast #"),
    "counter": ("read -> 0", "add #"),
    "queue": ("dequeue -> null", "enqueue #"),
    "bank": ('read -> {"a":500,"b":0}', 'transfer {"from":"a","to":"b","amount":#}'),
    "rw-register": (READ_TXN, 'txn [["w","x",#]] -> [["w","x",#]]'),
    "list-append": (READ_TXN, 'txn [["append","x",#]] -> [["append","x",#]]'),
    "read-modify-write": (READ_TXN, 'txn [["r",#,null],["w",#,1]] -> [["r",#,null],["w",#,1]]'),
}


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.sampled
def test_updates_after_all_reads_satisfy_no_model(form):
    history = reads_first(*FORMS[form])
    assert is_vacuous(assess(history).verdict)
    assessment = assess(history, consistency=",".join(CONSISTENCY_MODELS), frontier=True)
    assert not [each.consistency for each in assessment.verdicts if isinstance(each, Upheld | Refuted)]
    assert not assessment.to_json()["frontier"]["upheld"]


@pytest.mark.parametrize(
    ("checker", "form"),
    [
        (Linearizable(), "register"),
        (NoStalerThan(k=2), "register"),
        (invariants.MonotonicKeys(), "register"),
        (invariants.Set(), "set"),
        (invariants.SetFull(), "set"),
        (invariants.Counter(), "counter"),
        (invariants.Bank(), "bank"),
        (invariants.LongFork(), "read-modify-write"),
    ],
)
def test_a_checker_that_is_called_directly_applies_the_rule(checker, form):
    assert not isinstance(checker.check(reads_first(*FORMS[form])), Upheld | Refuted)


@pytest.mark.parametrize("condition", ["strict", "durable", "local"])
def test_variants_of_linearizability_apply_the_rule(condition):
    assert is_vacuous(check_linearizability(reads_first(*FORMS["queue"]), "queue", condition=condition))


@pytest.mark.parametrize("history", [reads_first(), sequence("0 write 1"), parse("0 invoke read\n0 fail read")])
def test_the_frontier_has_no_pass_without_evidence(history):
    check = ConsistencyCheck(history=history)
    check.decide_all()
    assert not check.frontier().upheld
    assert is_vacuous(check.verdict_on("sequential").verdict)


def observations_then_updates(name, rng):
    """Return operations that keep the initial state, then updates. Only the first update may have a result."""
    mix = MODELS[name].call_mix
    model, operations = MODELS[name](mix.initial), []
    state, has_updated = model.initial(), False
    for number in range(1, 17):
        is_update = number > 12
        call = (mix.change if is_update else mix.random_call)(rng.getrandbits(16), "x", number, state)
        call = Call(call.action, "x", call.argument, 0 if is_by_process(model) else None)
        for after, result in [*model.step(state, call)][:1]:
            is_blind = result is None and call.action in acknowledgements(model)
            is_read = after == state and not is_blind and call.action != "delete"
            if (is_blind or result == call.argument or not has_updated) if is_update else is_read:
                state, has_updated = after, is_update
                fields = {"action": call.action, "argument": thaw(call.argument), "result": thaw(result)}
                times = {"start": 10 * number, "end": 10 * number + 5}
                operations.append({"process": 0, "key": "x", "outcome": "ok", **fields, **times})
    assert has_updated
    return operations


@pytest.mark.parametrize("name", [name for name in MODELS if name != "unique-ids"])
@pytest.mark.sampled
def test_observations_that_precede_all_updates_are_never_upheld(name, tmp_path):
    for format_name in formats_of(name):
        operations = observations_then_updates(name, random.Random(f"{name} {format_name}"))
        history = read_history(write(operations, format_name, tmp_path / format_name))
        verdict = check_linearizability(history, MODELS[name](MODELS[name].call_mix.initial), accept=["all"])
        assert is_vacuous(verdict), (format_name, operations, str(verdict))


@pytest.mark.parametrize(
    ("history", "options"),
    [
        pytest.param(sequence("0 write 1", "1 read -> null"), {"consistency": "sequential"}, id="stale read"),
        pytest.param(sequence("1 read -> 1", "0 write 1"), {"consistency": "sequential"}, id="value of a later write"),
        pytest.param(parse("0 invoke write 1\n1 invoke read\n1 ok read null\n0 ok write"), {}, id="overlap"),
        pytest.param(sequence("1 read -> null"), {}, id="no update"),
        pytest.param(sequence("0 acquire", "0 release"), {"model": "mutex"}, id="updates that observe"),
        pytest.param(sequence("0 generate -> 1"), {"model": "unique-ids"}, id="not about updates"),
        pytest.param(
            History.of_events(reads_first(), header=Header(real_time=False)),
            {"consistency": "sequential"},
            id="no order between sessions",
        ),
    ],
)
def test_histories_with_evidence_are_upheld(history, options):
    assert isinstance(assess(history, **options).verdict, Upheld)


def test_a_refutation_keeps_its_note_on_the_initial_value():
    verdict = assess(reads_first("read -> 77")).verdict
    assert isinstance(verdict, Refuted)
    assert any("--initial" in note for note in verdict.notes)


def test_a_pass_says_that_few_updates_could_have_been_seen():
    verdict = assess(sequence("0 write 1", "1 read -> 1", *["0 write 2"] * 9)).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes[0].startswith("only 1 of 10 acknowledged updates could have been seen")


@pytest.mark.parametrize(("reply", "recorded"), [(None, "null"), ("done", '"done"'), (True, "true"), ("echo", "#")])
def test_a_model_needs_no_optional_member(reply, recorded):
    class Box:
        actions = frozenset({"fill", "look"})

        def initial(self):
            return 0

        def step(self, state, call):
            result = call.argument if reply == "echo" else reply
            yield (state, state) if call.action == "look" else (call.argument, result)

    form = "look -> 0", f"fill # -> {recorded}"
    assert is_vacuous(check_linearizability(reads_first(*form), Box()))
    assert isinstance(check_linearizability(reads_first(*form, then=["1 look -> 29"]), Box()), Upheld)


def test_an_exception_of_the_model_does_not_make_an_update_an_observation():
    class Pile:
        actions = frozenset({"lay", "lift"})

        def initial(self):
            return ()

        def step(self, state, call):
            assert call.argument not in state
            yield ((*state, call.argument), None) if call.action == "lay" else (state[:-1], state[-1])

    assert is_vacuous(check_linearizability(sequence("0 lay 1 -> null", "0 lay 2 -> null"), Pile()))
    assert isinstance(check_linearizability(sequence("0 lay 1 -> null", "0 lift -> 1"), Pile()), Upheld)


@pytest.mark.parametrize("name", ["jepsen-counter", "jepsen-set", "set-full"])
def test_a_named_checker_asks_for_reads_and_not_for_a_model(name):
    verdict = assess(sequence("0 add 1", "0 add 2"), model=name).verdict
    assert is_vacuous(verdict)
    assert "--model" not in verdict.reason


def test_a_follower_passes_once_an_update_is_read():
    *events, last = reads_first(then=["1 read -> 29"])
    with Follower("register", window=8) as follower:
        for event in events:
            follower.add(event)
        assert is_vacuous(follower.verdict())
        assert follower.operations_in_memory is not None
        follower.add(last)
        assert isinstance(follower.verdict(), Upheld)


def test_a_sample_confirms_a_pass_but_never_withholds_one():
    assert count_evidence(sequence(*["0 write 1", "1 read -> 1"] * 600), REGISTER_EFFECTS).updates < 100
    rare = count_evidence(sequence(*["0 write 1"] * 5, "1 read -> 1", *["0 write 2"] * 1195), REGISTER_EFFECTS)
    assert (rare.seen, rare.updates) == (5, 1200)


def test_a_sample_without_updates_confirms_no_pass():
    # The only write lies between the sampled blocks, and its key is never read.
    read = "1 invoke get x:\n1 ok get x: null\n"
    history = parse(read * 50 + "0 invoke put y: 1\n0 ok put y:\n" + read * 1150)
    assert is_vacuous(require_evidence(Upheld(), history))


@pytest.mark.parametrize(
    ("history", "is_waived"),
    [
        pytest.param(reads_first(), True, id="unseen updates"),
        pytest.param(parse("0 invoke read\n0 fail read"), False, id="nothing succeeded"),
    ],
)
def test_only_unseen_updates_are_waived(history, is_waived):
    verdict = waive_evidence(require_evidence(Upheld(), history))
    assert isinstance(verdict, Upheld) == is_waived


@pytest.mark.parametrize("has_real_time", [True, False])
def test_the_count_on_a_table_of_transactions_agrees_with_the_general_one(has_real_time, seeds):
    for rng in map(random.Random, seeds(200)):
        calls = []
        for number in range(rng.randint(1, 4)):
            steps = [rng.choice([f'["r",{rng.randrange(2)},null]', f'["w",{key},{number}]']) for key in range(2)]
            calls.append(f"{rng.randrange(2)} txn [{','.join(steps)}] -> [{','.join(steps)}]")
        history = History.of_events(sequence(*calls), header=Header(real_time=has_real_time))
        general, on_table = count_evidence(history, REGISTER_EFFECTS), IsolationCheck(history).evidence
        assert general.has_few_seen == on_table.has_few_seen
        assert general == on_table or not (has_real_time or general.has_few_seen)
