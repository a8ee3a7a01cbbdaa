"""When reads count as final, when updates are late, and what the final reads must cover, on histories with tied times."""

from __future__ import annotations

import json
from random import Random

import pytest

from upheld import Event, Header, History, Kind, Refuted, check_consistency
from upheld.checkers.convergence.final_reads import FinalReads, mark_settled_reads
from upheld.checkers.convergence.quiescence import AfterSettling
from upheld.checkers.verdict import Upheld, verdict_name
from upheld.histories.event import MISSING
from upheld.histories.evidence import Evidence
from upheld.histories.values import freeze

LOST, APART = "missing-update", "divergent-finals"
PHASES = "heal@10; quiet@20; final@30"


def timed(text, *, order="time", **header):
    """Parse steps such as `a add 1 1-2`, `a put x: 1 1-2 info`, `b read! [1] 5-6`, `heal@3` and `nemesis kill@4`.

    `!` marks a read as final. A call without an end, as in `1-`, never completes. A node with a digit is a session.
    """
    events = []
    for process, step in enumerate(filter(str.strip, text.split(";"))):
        if "@" in step:
            *who, action, time = step.replace("@", " ").split()
            events.append(Event(process=who[0] if who else "phases", kind=Kind.INFO, action=action, time=int(time)))
            continue
        replica, action, *words = step.split()
        outcome = Kind(words.pop()) if words[-1].isalpha() else Kind.OK
        began, ended = words.pop().split("-")
        key = words.pop(0)[:-1] if words and words[0].endswith(":") else None
        value = freeze(json.loads(words[0])) if words else MISSING
        argument, result = (MISSING, value) if action.startswith(("read", "get")) else (value, MISSING)
        fields = {"process": process, "action": action.rstrip("!"), "key": key}
        fields["node" if replica.isalpha() else "session"] = replica
        if action.endswith("!"):
            fields["extra"] = freeze({"final": True})
        events.append(Event(kind=Kind.INVOKE, value=argument, time=int(began), **fields))
        if ended:
            events.append(Event(kind=outcome, value=result, time=int(ended), **fields))
    return History.of_events(sorted(events, key=lambda each: each.time), header=Header(order=order, **header))


def kind_of(verdict):
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


def check(text, consistency="eventual", *, outside="nothing", **header):
    return kind_of(check_consistency(timed(text, **header), consistency, outside=outside))


OBJECTS = {
    "set": ("add", "read", "[]", "[1]"),
    "counter": ("add", "read", "0", "1"),
    "register": ("write", "read", "null", "1"),
    "siblings": ("put", "get", "[]", "[1]"),
    "list": ("push", "read", "[]", "[1]"),
}
"""The actions of each object, and its values before and after the update with the argument 1."""

U, R = "a UPDATE x: 1", "READ x:"
BOTH = f"a {R} NEW 31-32; b {R} NEW 31-32"
ONE = f"a {R} NEW 31-32; b {R} OLD 31-32"
MARKED = "a READ! x: NEW 31-32; b READ! x: OLD 33-34"
ANY_OBJECT = {
    "the update begins at quiet": (f"{U} 20-21; {PHASES}; {BOTH}", "upheld"),
    "it begins after quiet": (f"{U} 21-22; {PHASES}; {BOTH}", "undecided"),
    "it ends at final": (f"{U} 1-30; {PHASES}; {BOTH}", "upheld"),
    "it ends after final": (f"{U} 1-31; {PHASES}; {ONE}", "undecided"),
    "it never ends": (f"{U} 1-; {PHASES}; {ONE}", "undecided"),
    "all phases at once": (f"{U} 1-2; heal@30; quiet@30; final@30; {BOTH}", "upheld"),
    "heal after quiet": (f"{U} 1-2; heal@21; quiet@20; final@30; {BOTH}", "undecided"),
    "quiet after final": (f"{U} 1-2; heal@10; quiet@31; final@30; {BOTH}", "undecided"),
    "a fault at the heal": (f"{U} 1-2; nemesis kill@10; {PHASES}; {BOTH}", "upheld"),
    "a fault after the heal": (f"{U} 1-2; nemesis kill@11; {PHASES}; {BOTH}", "undecided"),
    "a repair after the heal": (f"{U} 1-2; nemesis undo-kill@11; {PHASES}; {BOTH}", "upheld"),
    "a stale read at final": (f"{U} 1-2; {PHASES}; b {R} OLD 30-30; {BOTH}", "upheld"),
    "a final read times out": (f"{U} 1-2; {PHASES}; {BOTH}; b {R} 33-34 info", "undecided"),
    "a node is not read": (f"{U} 1-2; c {R} NEW 3-4; {PHASES}; {BOTH}", "undecided"),
    "the writer is not read": (f"c UPDATE x: 1 1-2; {PHASES}; {BOTH}", "undecided"),
    "a key is not read": (f"{U} 1-2; a UPDATE y: 1 3-4; {PHASES}; {BOTH}", "undecided"),
    "a marked read times out": (f"{U} 1-2; a READ! x: NEW 5-6; b READ! x: NEW 5-6; c READ! x: 5-6 info", "undecided"),
    "and is repeated": (f"{U} 1-2; a READ! x: NEW 5-6; b READ! x: 5-6 info; b READ! x: NEW 7-8", "upheld"),
    "a node has no marked read": ("c UPDATE x: 1 1-2; a READ! x: NEW 5-6; b READ! x: NEW 5-6", "undecided"),
    "a key has no marked read": (f"{U} 1-2; a UPDATE y: 1 3-4; a READ! x: NEW 5-6; b READ! x: NEW 5-6", "undecided"),
    "no read is final": (f"{U} 1-2; {BOTH}", "undecided"),
    "a partition ends at the read": (f"{U} 1-2; nemesis start-partition@3; nemesis stop-partition@31; {MARKED}", "refuted"),
    "a partition lasts": (f"{U} 1-2; nemesis start-partition@3; {MARKED}", "undecided"),
    "a partition ends at the stale read": (f"{U} 1-2; nemesis start-partition@32; nemesis stop-partition@33; {MARKED}", "refuted"),
    "a partition begins at the read": (f"{U} 1-2; nemesis start-partition@33; {MARKED}", "undecided"),
    "a partition begins during the read": (f"{U} 1-2; nemesis start-partition@34; {MARKED}", "refuted"),
    "a killed node keeps none apart": (f"{U} 1-2; nemesis kill@3; {MARKED}", "refuted"),
    "the update ends at the first marked read": (f"{U} 1-31; {MARKED}", "refuted"),
}  # fmt: skip


def for_object(text, name):
    for placeholder, word in zip(("UPDATE", "READ", "OLD", "NEW"), OBJECTS[name], strict=True):
        text = text.replace(placeholder, word)
    return timed(text)


@pytest.mark.parametrize(("text", "expected"), ANY_OBJECT.values(), ids=ANY_OBJECT)
def test_quiescence_is_the_same_for_every_object(text, expected):
    verdicts = {name: verdict_name(check_consistency(for_object(text, name), "eventual")) for name in OBJECTS}
    assert verdicts == dict.fromkeys(OBJECTS, expected)


@pytest.mark.parametrize("name", OBJECTS)
@pytest.mark.parametrize("values", [("NEW", "OLD"), ("OLD", "NEW")])
def test_final_reads_may_differ_in_a_running_update_in_either_order(name, values):
    text = "a UPDATE x: 1 1-9; a READ! x: {} 3-4; b READ! x: {} 5-6".format(*values)
    assert not isinstance(check_consistency(for_object(text, name), "eventual"), Refuted)


@pytest.mark.parametrize("name", ["set", "register", "siblings", "list"])
def test_one_final_read_shows_no_agreement(name):
    history = for_object(f"{U} 1-2; {PHASES}; a {R} NEW 31-32", name)
    assert verdict_name(check_consistency(history, "eventual")) == "undecided"


@pytest.mark.parametrize("name", ["set", "register", "siblings", "list"])
@pytest.mark.parametrize(("nil_read", "is_refuted"), [("absent", True), ("unknown", False)])
def test_a_null_read_counts_only_if_it_means_absence(name, nil_read, is_refuted):
    history = for_object(f"{U} 1-2; a READ! x: NEW 5-6; b READ! x: NEW 5-6; b READ! x: null 7-8", name)
    history = History(history.columns, header=Header(order="time", nil_read=nil_read))
    assert isinstance(check_consistency(history, "eventual"), Refuted) is is_refuted


FINALS = "a read! [1] 7-8; b read! [1] 7-8"
CASES = {
    "a read ends when its add begins": (f"b read [1] 1-2; a add 1 2-3; {FINALS}", "upheld"),
    "a read ends before its add begins": (f"b read [1] 1-2; a add 1 3-4; {FINALS}", "phantom"),
    "a remove begins when its add ends": (f"a add 1 1-2; a remove 1 2-3; {FINALS}", "upheld"),
    "a remove begins after its add ends": (f"a add 1 1-2; a remove 1 3-4; {FINALS}", LOST),
    "a later add removed by its own replica": (f"a add 1 1-1; b read [1] 2-2; b remove 1 3-3; a add 1 4-4; a remove 1 5-5; {FINALS}", LOST),
    "a later add that survives": (f"a add 1 1-1; b read [1] 2-2; b remove 1 3-3; a add 1 4-4; {FINALS}", "upheld"),
    "an observed add after the remove": ("a remove 1 1-2; a add 1 3-4 info; b read [1] 5-6; a read! [] 7-8; b read! [] 7-8", LOST),
    "two removes are lost before a late one": (f"a add 1 1-1; b add 1 1-1; a remove 1 2-2; b remove 1 2-2; {FINALS}; a remove 1 9-9", LOST),
    "a delete is lost before a late one": ("a put x: 1 1-2; a delete x: 3-4; b get! x: 1 5-6; a delete x: 7-8", LOST),
    "a put is lost before a late delete": ("a put x: 1 1-2; a get! x: null 3-4; a delete x: 5-6; b get! x: null 7-8", LOST),
    "a late addition hides an observed one": ("a add 1 1-2 info; a read 1 3-4; a read! 1 5-6; a add 1 7-8; b read! 1 9-9", LOST),
    "the last read of a node is stale": ("a add 1 1-2; c1 read [] 3-4; a read! [1] 5-6; b read! [1] 5-6", "undecided"),
    "it began before the add ended": ("a add 1 1-3; c1 read [] 3-4; a read! [1] 5-6; b read! [1] 5-6", "upheld"),
    "its session has timed out since": ("a add 1 1-2; c1 read [] 3-4; c1 read 5-5 info; a read! [1] 6-7; b read! [1] 6-7", "upheld"),
    "new sessions make the final reads": ("a1 add 1 1-2; b1 read [] 3-4; c1 read! [1] 5-6; d1 read! [1] 5-6", "upheld"),
    "a stale read comes last": ("a1 add 1 1-2; c1 read! [1] 5-6; d1 read! [1] 5-6; b1 read [] 7-8", "undecided"),
    "the last read of a map is stale": ("a1 put x: 1 1-2; c1 get x: [] 3-4; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "undecided"),
    "the last read of a map agrees": ("a1 put x: 1 1-2; c1 get x: [1] 3-4; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "upheld"),
    "it began before the last put": ("a1 put x: 1 1-2; c1 get x: [] 0-4; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "upheld"),
    "it timed out": ("a1 put x: 1 1-2; c1 get x: 3-4 info; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "upheld"),
    "a final read follows it": ("a1 put x: 1 1-2; b1 get x: [] 3-4; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "upheld"),
    "its key has no final read": ("a1 put x: 1 1-2; a1 put y: 1 3-3 info; b1 get y: [] 4-4; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "upheld"),
    "its key has no update": ("a1 put x: 1 1-2; b1 get y: [] 3-4; a1 get! x: [1] 5-6; b1 get! x: [1] 5-6; b1 get! y: [] 7-8", "upheld"),
    "new sessions read the map": ("a1 put x: 1 1-2; c1 get x: [] 3-4; d1 get! x: [1] 5-6; b1 get! x: [1] 5-6", "upheld"),
}  # fmt: skip


@pytest.mark.parametrize(("text", "expected"), CASES.values(), ids=CASES)
def test_verdict(text, expected):
    assert check(text) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(
            f"a read [1] 1-2; a remove 1 3-4; b add 1 1-4; {FINALS}",
            "upheld",
            id="the remove saw only the initial element",
        ),
        pytest.param(f"a add 2 1-2 info; a remove 1 3-4; {FINALS}", LOST, id="an initial element is removed"),
        pytest.param(
            "a read [1] 1-2; a add 1 3-4 info; a read! [] 7-8; b read! [] 7-8", "lost-initial", id="it is added again"
        ),
        pytest.param("a add 1 1-2; a read! 1 3-4; b read! 1 3-4", "undecided", id="a counter"),
    ],
)
def test_with_an_unknown_start_any_element_may_be_initial(text, expected):
    assert check(text, outside="start") == expected


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("", "undecided"),
        ("nemesis bump-clock@4", "upheld"),
        ("nemesis bump-clock@5", "undecided"),
        ("nemesis kill@1", "undecided"),
    ],
)
def test_an_overwrite_may_be_lost_only_after_a_clock_fault(fault, expected):
    assert check(f"a write 1 1-2; a write 2 3-4; {fault}; a read! 1 7-8; b read! 1 7-8") == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(f"a add 1 1-2; {FINALS}", "upheld", id="a set without removes"),
        pytest.param(f"a add 1 1-2; a remove 2 3-4; {FINALS}", "undecided", id="a set with removes"),
        pytest.param("a write 1 1-2; a read! 1 3-4; b read! 1 3-4", "undecided", id="a register"),
        pytest.param("a write 1 1-2; a read! 1 3-4; b read! null 3-4", APART, id="a register that diverges"),
    ],
)
def test_strong_convergence(text, expected):
    assert check(text, "eventual.strong") == expected


def test_a_read_is_settled_if_it_began_long_enough_after_every_change(seeds):
    for seed in seeds(400):
        rng = Random(seed)
        order, settle = rng.choice(("lines", "time")), rng.randrange(3)
        error = rng.randrange(2) if order == "time" else 0
        steps = ["nemesis start@0", f"nemesis stop@{rng.randrange(5)}"] if rng.random() < 0.5 else []
        for _ in range(rng.randint(2, 5)):
            began = rng.randrange(5)
            ending = rng.choice(("", f"{began + 1}", f"{began + 1} info", f"{began + 1} fail"))
            steps.append(f"a add 1 {began}-{ending}" if rng.random() < 0.4 else f"a read [] {began + 2}-9")
        history = timed("; ".join([*steps, "a read [] 5-9"]), order=order, clock_error_ns=error)
        changes = [each for each in history if each.action == "stop"]
        adds = (each for each in history.operations if each.action == "add" and each.outcome is not Kind.FAIL)
        changes += [history[each.invocation if each.completion is None else each.completion] for each in adds]
        finals = FinalReads(mark_settled_reads(history, settle))
        for read in (each for each in history.operations if each.action == "read"):
            is_late_enough = all(
                read.invoked_ns >= each.time + settle + history.header.time_error_ns for each in changes
            )
            is_in_order = order == "time" or all(read.invocation > each.index for each in changes)
            assert (read in finals) == (is_late_enough and is_in_order), seed


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(f"a add 1 1-2; {PHASES}", "upheld", id="exactly the bound after the heal"),
        pytest.param("a add 1 1-2; heal@11; final@30", "undecided", id="a later heal"),
        pytest.param(f"a add 1 1-11; {PHASES}", "undecided", id="a later update"),
        pytest.param(f"a read [] 1-11; {PHASES}", "upheld", id="a later read"),
        pytest.param("a add 1 1-2; heal@10", "undecided", id="no final phase"),
        pytest.param("a add 1 1-2; final@30", "undecided", id="no heal"),
    ],
)
def test_replicas_get_their_time_to_converge(text, expected):
    checker = AfterSettling(checker=lambda _: Upheld(), rest_ns=20, updates=("add",))
    assert kind_of(checker(Evidence(timed(text)))) == expected
