"""Whoever takes the operations of a story, and asks the same question about them alone, finds them refuted for the same reason.

    UPHELD_SCALE=100 UPHELD_DIFFERENTIAL=long pytest -m "" tests/differential/test_judged_alone.py

judges 10,000 random histories of each workload that `upheld check` tells by itself, and of each question that it may be asked.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import combinations, compress, permutations, product
from random import Random
from typing import Any, Final

import pytest
from sampling import until

from upheld.checkers.assess import assess
from upheld.checkers.verdict import Anomaly, Refuted
from upheld.histories.event import PHASES, Event, Kind
from upheld.histories.history import Header, History
from upheld.histories.notation import render
from upheld.histories.values import freeze

HISTORIES: Final = (10, 10_000)

NOTHING: Final = (None,)
NUMBERS: Final = (1, 2, 3, 4)
LISTS: Final = [list(some) for size in range(5) for some in combinations(NUMBERS, size)]
PAIRS: Final = [["x", value] for value in NUMBERS] + [["y", 1]]
BALANCES: Final = [{"a": a, "b": 8 - a + more} for a in (-1, 2, 5) for more in (0, 0, 1)]
TRANSFERS: Final = [{"from": one, "to": other, "amount": 3} for one, other in (("a", "b"), ("b", "a"))]
SENDS: Final = [[["send", "k", value]] for value in NUMBERS]
SENT: Final = [[["send", "k", [value - 1, value]]] for value in NUMBERS]
POLLED: Final = [[["poll", {"k": [[at, at + 1] for at in some]}]] for some in combinations(range(4), 2)]
GROUPS: Final = [[["r", 0, one], ["r", 1, other]] for one, other in product((None, 1), repeat=2)]
STEPS: Final = [
    [["w", "x", 1]],
    [["w", "y", 1]],
    [["w", "x", 2], ["r", "y", None]],
    [["r", "x", None], ["r", "y", None]],
]

Answers = Mapping[str, tuple[Sequence[Any], Any]]
"""By action: what it may be given; and what it may answer, or for each thing that it is given what it may answer to that."""

WORKLOADS: Final[Mapping[str, Answers]] = {
    "set": {"add": (NUMBERS, NOTHING), "read": (NOTHING, LISTS)},
    "broadcast": {"broadcast": (NUMBERS, NOTHING), "read": (NOTHING, LISTS)},
    "set whose elements come and go": {
        "add": (NUMBERS, (True,)),
        "remove": (NUMBERS, (True, False)),
        "members": (NOTHING, LISTS),
    },
    "set of writes": {"write": (NUMBERS, NOTHING), "read": (NOTHING, LISTS)},
    "counter": {"add": (NUMBERS, NOTHING), "read": (NOTHING, range(8))},
    "counter that goes down": {
        "increment": (NOTHING, NOTHING),
        "decrement": (NOTHING, NOTHING),
        "read": (NOTHING, range(-2, 4)),
    },
    "counter that tells": {"get_and_increment": (NOTHING, range(4)), "value": (NOTHING, range(4))},
    "queue": {"enqueue": (NUMBERS, NOTHING), "dequeue": (NOTHING, (None, *NUMBERS))},
    "queue that is drained": {
        "enqueue": (NUMBERS, NOTHING),
        "dequeue": (NOTHING, (None, *NUMBERS)),
        "drain": (NOTHING, LISTS),
    },
    "ids": {"generate": (NOTHING, range(9))},
    "echo": {"echo": (NUMBERS, NUMBERS)},
    "bank": {"transfer": (TRANSFERS, (True, False)), "read": (NOTHING, BALANCES)},
    "log": {"send": (SENDS, dict(zip(map(str, SENDS), SENT, strict=True))), "poll": ([[["poll"]]], POLLED)},
    "long forks": {"write": ([[["w", key, 1]] for key in range(20)], None), "read": ([GROUPS[0]], GROUPS)},
    "transactions": {"txn": (STEPS, None)},
    "register": {"write": (NUMBERS, NOTHING), "read": (NOTHING, (None, *NUMBERS))},
    "register with cas": {
        "write": (NUMBERS, ("OK",)),
        "compareAndSet": (list(permutations(NUMBERS[:3], 2)), (True, False)),
        "read": (NOTHING, (None, *NUMBERS)),
    },
    "keys in arguments": {"put": (PAIRS, NOTHING), "get": ("xy", (None, *NUMBERS)), "delete": ("xy", NOTHING)},
    "lists": {"append": (NUMBERS, NOTHING), "read": (NOTHING, LISTS)},
    "lock": {"acquire": (NOTHING, (True, False)), "release": (NOTHING, (True,))},
    "lock with fences": {"acquire": (NOTHING, (False, *NUMBERS)), "release": (NOTHING, (True,))},
    "lock whose clients have names": {
        "acquire": ([{"client": "c1"}, {"client": "c2"}], (True, False)),
        "release": (NOTHING, (True,)),
    },
}

QUESTIONS: Final = ("session", "fifo", "causal", "causal.*", "register", "isolation")
"""What may be asked about reads and writes."""


def random_history(workload: str, seed: int) -> History:
    """A few clients that are answered anything: most such histories are wrong."""
    rng, answers, events = Random(seed), WORKLOADS[workload], []
    busy: dict[int, tuple[str, Any]] = {}
    for turn in range(rng.randint(4, 16)):
        client = rng.randrange(3)
        if client not in busy:
            action = rng.choice(sorted(answers))
            busy[client] = action, rng.choice(answers[action][0])
            events.append(event(client, Kind.INVOKE, *busy[client]))
            continue
        action, asked = busy.pop(client)
        kind = Kind.FAIL if turn % 7 == 6 else Kind.OK
        events.append(event(client, kind, action, answer(rng, answers[action][1], asked) if kind is Kind.OK else asked))
    return History.of_events(events)


def event(client: int, kind: Kind, action: str, value: Any) -> Event:
    return Event(process=client, kind=kind, action=action, value=freeze(value))


def answer(rng: Random, allowed: Any, asked: Any) -> Any:
    """One of those that are allowed; of a transaction, what its steps asked for and anything read."""
    if isinstance(allowed, Mapping):
        return allowed[str(asked)]
    if allowed is None:
        return [[word, key, rng.choice((None, 1, 2)) if word == "r" else value] for word, key, value in asked]
    return rng.choice(allowed)


def written(history: History) -> set[Any]:
    return {(key, value) for each in history.operations for word, key, value in each.argument if word == "w"}


def without_reads_from_others(story: History, whole: History, anomaly: Anomaly) -> History:
    """Drop the reads of values that only other transactions wrote. An explanation of a cycle just cites those writes."""
    foreign = written(whole) - written(story)
    on_cycle = {edge.before for edge in anomaly.edges or ()}
    kept = {}
    for each in story.operations:
        results = each.result if each.outcome is Kind.OK else each.argument
        kept[each.invocation] = kept[each.completion] = [step[1:] not in foreign for step in results]
        for _, key, value in results:
            if (key, value) in foreign and each.invocation in on_cycle:
                assert f'w("{key}", {value}) of process' in str(anomaly), anomaly
    return History.of_events(
        [event(each.process, each.kind, each.action, [*compress(each.value, kept[each.index])]) for each in story]
    )


def proves_itself(history: History, **asked: Any) -> bool:
    """Whether a history is refuted; then its story and its counter-example are, too."""
    verdict = assess(history, **asked).verdict
    if not isinstance(verdict, Refuted):
        return False
    anomaly = verdict.anomaly
    assert anomaly.history is not None
    told = {index for each in anomaly.operations for index in (each.invocation, each.completion)}
    story = history.filter(lambda event: event.index in told or event.process == PHASES)
    has_other_source = False  # without it, a read may seem to come from a later write of the same value
    if verdict.checker == "isolation" and "txn" in history.columns.actions:
        has_other_source = bool(written(story) & written(history.without(anomaly.operations)))
        story = without_reads_from_others(story, history, anomaly)
    for alone in (story, anomaly.history):
        again = assess(alone, **asked).verdict
        shown = f"{render(history)}\n{anomaly}\n{render(alone)}\n{again}"
        assert isinstance(again, Refuted), shown
        if alone is story and anomaly.beside and again.anomaly.kind != anomaly.kind:
            # The writes that are only shown as the origin of other values may add a second anomaly.
            again = assess(story.without(anomaly.beside), **asked).verdict
            assert isinstance(again, Refuted), shown
        is_implied = verdict.method.startswith("implication")  # a stale read is not linearizable, either
        assert is_implied or (alone is story and has_other_source) or again.anomaly.kind == anomaly.kind, shown
    return True


@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.sampled
def test_the_operations_of_a_story_are_refuted_when_they_are_judged_alone(workload: str, seeds) -> None:
    sample = seeds(*HISTORIES)
    refuted = 0
    for seed in until(sample, lambda: refuted > len(sample) / 20):  # noqa: B023
        refuted += proves_itself(random_history(workload, seed))


@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.parametrize("workload", ["register with cas", "keys in arguments", "transactions"])
@pytest.mark.slow
def test_so_they_are_whatever_is_asked(workload: str, question: str, seeds) -> None:
    for seed in seeds(5, 5_000):
        proves_itself(random_history(workload, seed), consistency=question)
        proves_itself(random_history(workload, seed), consistency=question, outside="start")


@pytest.mark.parametrize("outside", ["start", "anything"])
def test_so_are_those_of_excerpts_and_of_histories_with_a_start(outside: Any, seeds) -> None:
    for seed in seeds(*HISTORIES):
        history = random_history("register", seed)
        proves_itself(history, outside=outside)
        proves_itself(History(history.columns, header=Header(initial=2)))


def test_so_are_those_of_replicas_that_do_not_come_together(seeds) -> None:
    phases = [Event(process=PHASES, kind=Kind.INFO, action=name) for name in ("heal", "quiet", "final")]
    sample = seeds(*HISTORIES)
    refuted = 0
    for seed in until(sample, lambda: refuted > len(sample) / 20):  # noqa: B023
        rng, events = Random(seed), [*random_history("set", seed), *phases]
        for client in (10, 11):
            events += [
                event(client, Kind.INVOKE, "read", None),
                event(client, Kind.OK, "read", rng.choice(LISTS[-5:])),
            ]
        refuted += proves_itself(History.of_events(events), consistency="eventual")


def test_a_story_keeps_the_read_that_shows_the_start() -> None:
    assert proves_itself(random_history("register with cas", 604193119))


@pytest.mark.parametrize("seed", [452782932, 7000037])
def test_a_phantom_keeps_the_operations_that_show_a_set(seed: int) -> None:
    assert proves_itself(random_history("set of writes", seed))


@pytest.mark.parametrize(
    ("workload", "seed"),
    [("lock", 7000386), ("lock whose clients have names", 7000004), ("lock whose clients have names", 7000139)],
)
def test_the_background_of_a_story_does_not_explain_it(workload: str, seed: int) -> None:
    assert proves_itself(random_history(workload, seed))
