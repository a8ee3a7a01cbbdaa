"""The checkers of a broadcast against their definitions, and the deadline of its final phase."""

from itertools import combinations, permutations
from random import Random

import pytest
from sampling import until
from trace_tables import MS, cases, outcome, trace

from upheld import Refuted, Upheld, parse
from upheld.checkers.broadcast.liveness import AcceptsBroadcasts, DeliveredEverywhere
from upheld.checkers.broadcast.reads import CausalReads, DeliveredOnce, DeliveriesStay, NothingInvented
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History


def random_history(random):
    """Return overlapping broadcasts and reads at two nodes. A read mostly returns the texts so far."""
    events, running, texts = [], {}, []
    for _ in range(14):
        process = random.randrange(3)
        fields = {"process": process, "node": "ab"[process % 2]}
        if process not in running:
            running[process] = random.choice(["broadcast", "read"])
            text = random.choice([len(texts)] * 5 + [0]) if running[process] == "broadcast" else None
            texts += [] if text is None else [text]
            events.append(Event(kind=Kind.INVOKE, action=running[process], value=text, **fields))
            continue
        action = running.pop(process)
        result = [text for text in texts if random.random() < 0.8]
        if random.random() < 0.2:
            result.insert(random.randint(0, len(result)), random.randint(0, len(texts)))
        kind = random.choice([Kind.OK] * 5 + [Kind.FAIL])
        events.append(Event(kind=kind, action=action, value=tuple(result) if action == "read" else None, **fields))
    return History.of_events(events)


def count_sources(text, read, sends):
    return sum(each.argument == text and each.outcome is not Kind.FAIL and not read.precedes(each) for each in sends)


def is_invented(sends, reads):
    return any(count_sources(text, read, sends) == 0 for read in reads for text in read.result)


def is_duplicated(sends, reads):
    return any(
        read.result.count(text) > max(1, count_sources(text, read, sends)) for read in reads for text in read.result
    )


def is_changed(_sends, reads):
    def extends(longer, shorter):
        return longer.result[: len(shorter.result)] == shorter.result

    return any(
        not extends(other, one) and (one.precedes(other) or not extends(one, other))
        for one, other in permutations(reads, 2)
        if one.node == other.node
    )


def is_before_its_cause(sends, reads):
    repeated = {one.argument for one, other in combinations(sends, 2) if one.argument == other.argument}
    for send in sends:
        earlier = [each for each in (*sends, *reads) if each.node == send.node and each.precedes(send)]
        causes = {text for each in earlier if each.action == "read" for text in each.result}
        causes |= {each.argument for each in earlier if each.action != "read" and each.outcome is Kind.OK}
        for read in reads:
            is_listed = send.argument in read.result and send.argument not in repeated
            if is_listed and not causes - repeated <= {*read.result[: read.result.index(send.argument)]}:
                return True
    return False


def test_the_checkers_agree_with_their_definitions(seeds):
    definitions = {
        NothingInvented: is_invented,
        DeliveredOnce: is_duplicated,
        DeliveriesStay: is_changed,
        CausalReads: is_before_its_cause,
    }
    unseen = {(checker, verdict) for checker in definitions for verdict in (Upheld, Refuted)}
    for seed in until(seeds(150), lambda: not unseen):
        history = random_history(Random(seed))
        sends = [each for each in history.operations if each.action == "broadcast"]
        reads = [each for each in history.operations if each.action == "read" and each.outcome is Kind.OK]
        for checker, is_violated in definitions.items():
            verdict = checker().check(history)
            assert isinstance(verdict, Refuted) == is_violated(sends, reads), (seed, checker)
            unseen.discard((checker, type(verdict)))


def test_a_read_that_is_no_list_is_refuted():
    assert outcome(NothingInvented().check(parse("0 invoke read node=a\n0 ok read busy"))) == "not-a-list"


def run(text):
    """Return a run whose quiet phase begins at 100 ms, and in which the node c is down for good.

    A step is `TIME final`, or `TIME NODE ACTION OUTCOME [TEXTS]`, which takes a millisecond. A text is one letter.
    """
    events = [
        Event(process="phases", kind=Kind.INFO, action="heal", time=50 * MS),
        Event(process="phases", kind=Kind.INFO, action="quiet", time=100 * MS),
    ]
    for process, step in enumerate(text.split(";")):
        time, *words = step.split()
        if words == ["final"]:
            events.append(Event(process="phases", kind=Kind.INFO, action="final", time=int(time) * MS))
            continue
        node, action, kind, *texts = words
        argument, result = (None, tuple("".join(texts))) if action == "read" else (texts[0], None)
        fields = {"process": process, "node": node, "action": action}
        events.append(Event(kind=Kind.INVOKE, value=argument, time=int(time) * MS, **fields))
        events.append(Event(kind=Kind(kind), value=result, time=(int(time) + 1) * MS, **fields))
    history = History.of_events(sorted(events, key=lambda each: each.time))
    return Evidence(history=history, trace=trace("@40 c crash", nodes=["a", "b", "c"]))


SENT = "10 a broadcast ok x;"


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("delivered", f"{SENT} 200 final; 200 b read ok x", "upheld"),
        ("missing at the deadline", f"{SENT} 200 final; 200 b read ok", "not-delivered"),
        ("missing before the deadline", f"{SENT} 199 final; 200 b read ok", "undecided"),
        ("missing before the final phase", f"{SENT} 199 b read ok; 200 final; 202 b read ok x", "upheld"),
        ("no final phase", f"{SENT} 200 b read ok", "undecided"),
        ("no final read", f"{SENT} 200 final", "undecided"),
        ("no message", "200 final; 200 b read ok", "undecided"),
        ("a refused read", f"{SENT} 200 final; 200 b read fail", "no-answer"),
        ("a refused read at a dead node", f"{SENT} 200 final; 200 b read ok x; 202 c read fail", "upheld"),
        ("not acknowledged", f"{SENT} 20 a broadcast info y; 200 final; 200 b read ok x", "upheld"),
        (
            "but delivered",
            f"{SENT} 20 a broadcast info y; 30 a read ok xy; 200 final; 200 b read ok x",
            "not-delivered",
        ),
        (
            "known only to a dead node",
            f"{SENT} 20 c broadcast ok y; 30 c read ok y; 200 final; 200 b read ok x",
            "upheld",
        ),
        ("sent in the final phase", f"{SENT} 200 final; 200 a broadcast ok y; 202 b read ok x", "upheld"),
        ("one of two equal texts", f"{SENT} 20 a broadcast ok x; 200 final; 200 b read ok x", "not-delivered"),
        ("a duplicate is not due", f"{SENT} 20 a read ok xx; 200 final; 200 b read ok x", "upheld"),
    ),
)
def test_final_reads_return_what_is_due(text, expected):
    assert outcome(DeliveredEverywhere(bound=100 * MS)(run(text))) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("acknowledged", "10 a broadcast fail x; 200 final; 200 a broadcast ok y; 202 b read fail", "upheld"),
        ("refused", "200 final; 200 a broadcast fail y", "no-answer"),
        ("of unknown outcome", "200 final; 200 a broadcast info y", "no-answer"),
        ("none is final", f"{SENT} 200 final", "undecided"),
    ),
)
def test_final_broadcasts_are_acknowledged(text, expected):
    assert outcome(AcceptsBroadcasts(bound=100 * MS)(run(text))) == expected
