"""Every small history of every built-in model gets the verdict that the definition of linearizability gives it.

The oracle tries every order of the operations on a specification in `definitions/objects.py`. If an update always
returns the same true, 1 or 0, it tries both readings of that result: an acknowledgement, and a report on the state.
"""

import json
import random
import sys
from functools import cache
from itertools import combinations, permutations, product
from typing import NamedTuple

import pytest
from definitions.objects import NOTHING, OBJECTS, Op
from sampling import BASE_SEED, scale

from upheld import Header, History, Linearizable, MalformedHistory, check_linearizability, cli, parse
from upheld.checkers.verdict import is_vacuous, on_history, verdict_name
from upheld.histories.evidence import Evidence
from upheld.histories.formats.json import jsonl
from upheld.histories.io.sinks import write_pieces
from upheld.histories.values import freeze
from upheld.specs.objects import MODELS
from upheld.testing.fixtures import CheckHistory

every_model = pytest.mark.parametrize("name", OBJECTS)


class Case(NamedTuple):
    """Operations, and the order of their events. The first mention of an operation is its invocation."""

    ops: tuple[Op, ...]
    events: tuple[int, ...]

    def precedes(self, one, other):
        """Return whether one operation is known to have ended before the other began."""
        return self.ops[one].outcome != "info" and self.events[: self.events.index(other)].count(one) == 2

    def __str__(self):
        lines = []
        for at, number in enumerate(self.events):
            op = self.ops[number]
            kind, value = (op.outcome, op.result) if number in self.events[:at] else ("invoke", op.argument)
            key = "" if op.key is None else f"{op.key}: "
            lines.append(
                f"{op.process or number} {kind} {op.action} {key}{'' if value is NOTHING else json.dumps(value)}"
            )
        return "\n".join(lines)


# --- the histories


@cache
def interleavings(count):
    """Return every order of the events of `count` operations that are numbered in the order of their invocations."""
    orders = set(permutations([*range(count)] * 2))
    return sorted(events for events in orders if [*dict.fromkeys(events)] == [*range(count)])


def is_well_formed(case):
    """Return whether each client waits for one operation to end before it invokes the next."""
    pairs = combinations(range(len(case.ops)), 2)
    return all(
        case.precedes(a, b) for a, b in pairs if case.ops[a].process and case.ops[a].process == case.ops[b].process
    )


def all_cases(name, count):
    for ops in product(OBJECTS[name].alphabet, repeat=count):
        yield from filter(is_well_formed, (Case(ops, events) for events in interleavings(count)))


def distinct_cases(name, count, rng):
    """Return one random interleaving for each way in which `count` operations can precede one another.

    Those that continue a shorter history that is not linearizable are left out.
    """
    groups = {}
    for case in all_cases(name, count):
        names = [*map(repr, case.ops)]
        # A failed operation has no effect, so it does not matter when it ran.
        effective = [number for number, op in enumerate(case.ops) if op.outcome != "fail"]
        order = [(a, b) for a, b in combinations(effective, 2) if case.precedes(a, b)]
        # For up to three operations, each one's name and neighbors determine the order but for a renumbering.
        shape = sorted(
            (names[each], sorted(names[b] for a, b in order if a == each), sum(b == each for _, b in order))
            for each in range(count)
        )
        groups.setdefault(repr(shape), []).append(case)
    cases = (rng.choice(group) for group in groups.values())
    return [case for case in cases if not continues_a_violation(OBJECTS[name], case)]


def continues_a_violation(spec, case):
    for count in range(1, len(case.ops)):
        prefix = Case(case.ops[:count], case.events[: 2 * count])
        if count not in prefix.events and not is_linearizable(spec, prefix, spec.acknowledged):
            return True
    return False


def random_case(name, count, rng):
    while True:
        case = Case(tuple(rng.choices(OBJECTS[name].alphabet, k=count)), rng.choice(interleavings(count)))
        if is_well_formed(case):
            return case


def history_of(name, case):
    initial = OBJECTS[name].header
    header = Header() if initial is NOTHING else Header(initial=freeze(initial))
    return History(parse(str(case)).columns, header=header)


# --- the oracle


def successors(spec, state, op, acknowledged):
    """Return the states that can follow an operation with its result. That of an `acknowledged` action says nothing."""
    is_silent = op.action in spec.acknowledged and (op.action in acknowledged or not is_number_or_flag(op))
    is_any = is_silent or op.outcome != "ok" or op.flaw in {"unclear", "unknown"}
    states = [after for after, answer in spec.step(state, op) if is_any or matches(answer, op)]
    return [*states, state] if op.flaw == "unclear" else states  # it may have been refused


def matches(answer, op):
    if answer is NOTHING:
        return True
    if op.result is NOTHING or (op.action == "cas" and op.result == op.argument):  # the update succeeded
        return answer is not False
    if isinstance(answer, bool) and op.action != "generate":  # 1 and 0 may stand for true and false
        return answer == op.result
    return json.dumps(answer, sort_keys=True) == json.dumps(op.result, sort_keys=True)


def is_number_or_flag(op):
    return isinstance(op.result, int) and op.result != op.argument


def is_linearizable(spec, case, acknowledged):
    """Return whether some order of the operations respects real time and explains their results."""

    def can_finish(state, left):
        if all(case.ops[each].outcome == "info" for each in left):
            return True
        for number in left:
            if any(case.precedes(other, number) for other in left):
                continue
            states = successors(spec, state, case.ops[number], acknowledged)
            if any(can_finish(after, left - {number}) for after in states):
                return True
        return False

    return can_finish(spec.start, {number for number, op in enumerate(case.ops) if op.outcome != "fail"})


def flags_of(case, action):
    """Return the distinct booleans and numbers that an action returned."""
    return {json.dumps(op.result) for op in case.ops if op.action == action and is_number_or_flag(op)}


def may_only_acknowledge(spec, case):
    return {action for action in spec.acknowledged if flags_of(case, action) in (set(), {"true"}, {"1"}, {"0"})}


def has_mixed_results(spec, case):
    """Return whether an update returns a number or false, and also something of another type or nothing."""
    for action in spec.acknowledged:
        results = [
            op.result for op in case.ops if op.action == action and op.outcome == "ok" and op.result != op.argument
        ]
        if len({*map(type, results)}) > 1 and flags_of(case, action) - {"true"}:
            return True
    return False


def has_evidence(spec, case):
    """Return whether some result depends on the state, and could have reflected another update if there is any."""
    silent = may_only_acknowledge(spec, case)
    states = [spec.start, *(after for op in spec.alphabet for after, _ in spec.step(spec.start, op))]
    observers, changes, updates = [], [], []
    for number, op in enumerate(case.ops):
        if op.outcome != "ok":
            continue
        following = [successors(spec, state, op, silent) for state in states]
        if not all(following):
            observers.append(number)
        if any(after != state for state, afters in zip(states, following, strict=True) for after in afters):
            changes.append(number)
        if op.action in spec.updates:
            updates.append(number)
    return bool(observers and not updates) or any(
        not case.precedes(observer, change) and spec.part(case.ops[observer]) in (None, spec.part(case.ops[change]))
        for observer in observers
        for change in changes
        if observer != change
    )


def allowed_verdicts(name, case):
    spec = OBJECTS[name]
    as_reports = is_linearizable(spec, case, set())
    as_acknowledgements = is_linearizable(spec, case, may_only_acknowledge(spec, case))
    flaws = {op.flaw for op in case.ops}
    if "ill-typed" in flaws:
        return {"refuted", "undecided", "malformed"}
    if flaws & {"unclear", "unknown"}:
        return {"undecided"} if as_acknowledgements else {"refuted", "undecided"}
    if has_mixed_results(spec, case):
        return {"undecided", "upheld" if as_reports else "refuted"}
    if not as_acknowledgements:
        return {"refuted"}
    if not as_reports:
        return {"undecided"}
    return {"upheld"} if has_evidence(spec, case) else {"upheld", "vacuous"}


# --- the ways in


def decide(check, *arguments, **options):
    try:
        verdict = check(*arguments, **options)
    except MalformedHistory:
        return "malformed"
    return "vacuous" if is_vacuous(verdict) else verdict_name(verdict)


def assert_verdicts(name, cases, **options):
    wrong = []
    for case in cases:
        allowed = allowed_verdicts(name, case)
        if "undecided" in allowed:
            allowed |= {"vacuous"}
        verdict = decide(check_linearizability, history_of(name, case), name, is_summary=True, **options)
        if verdict not in allowed:
            wrong.append(f"{verdict}, not {' or '.join(sorted(allowed))}: {'; '.join(str(case).splitlines())}")
    assert not wrong, "\n".join([f"{len(wrong)} wrong verdicts", *wrong[:10]])


def verdict_of_command(path, name, monkeypatch):
    monkeypatch.setattr(sys, "argv", ["upheld", "check", "-q", str(path), "--model", name])
    with pytest.raises(SystemExit) as stopped:
        cli.main()
    return ("upheld", "refuted", "malformed", "undecided")[stopped.value.code]


def verdict_of_fixture(history, name, folder):
    try:
        CheckHistory(folder)(history, name)
    except pytest.fail.Exception as failure:
        headline = str(failure).splitlines()[0].replace(str(folder / "refuted.jsonl"), "").lower()
        if headline.startswith("upheld:"):
            return "malformed"
        (verdict,) = (each for each in ("refuted", "undecided") if each in headline)
        return verdict
    return "upheld"


# --- the tests


def test_every_model_has_a_specification():
    assert OBJECTS.keys() == MODELS.keys()


@every_model
def test_histories_of_up_to_two_operations(name):
    rng = random.Random(BASE_SEED)
    # With a given start, a refutation takes no time for advice on other starts.
    assert_verdicts(name, [*all_cases(name, 1), *distinct_cases(name, 2, rng)], assumed_initial=True)


@pytest.mark.slow
@every_model
def test_every_interleaving_of_two_operations(name):
    assert_verdicts(name, all_cases(name, 2))


@pytest.mark.slow
@every_model
def test_a_sample_of_three_operations(name):
    rng = random.Random(BASE_SEED)
    assert_verdicts(name, (random_case(name, 3, rng) for _ in range(scale(60, 3000))))


@pytest.mark.long
@every_model
def test_histories_of_three_operations(name):
    assert_verdicts(name, distinct_cases(name, 3, random.Random(BASE_SEED)), assumed_initial=True)


@every_model
def test_every_way_in_gives_the_same_verdict(name, seeds, tmp_path, monkeypatch):
    path = tmp_path / "history.jsonl"
    for seed in seeds(5):
        rng = random.Random(f"{name} {seed}")
        case = random_case(name, rng.choice((2, 3)), rng)
        history = history_of(name, case)
        write_pieces(jsonl.write(history), path)
        verdicts = {
            "function": decide(check_linearizability, history, name),
            "command": verdict_of_command(path, name, monkeypatch),
            "class": decide(Linearizable(name).check, history),
            "fixture": verdict_of_fixture(history, name, tmp_path),
            "claim": decide(on_history(Linearizable(name)), Evidence(history)),
        }
        assert len({each.replace("vacuous", "undecided") for each in verdicts.values()}) == 1, f"{verdicts}\n{case}"
