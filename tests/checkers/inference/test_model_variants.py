"""The models that only inference selects get the verdict of a brute-force search, whichever strategy decides."""

from itertools import permutations
from random import Random

import pytest

from upheld import Event, History, Kind, Linearizable, Refuted
from upheld.histories.values import same
from upheld.specs.model import Call, acknowledgements
from upheld.specs.objects.peeking_deque import PeekingDeque
from upheld.specs.objects.reporting_kv import Replies, ReportingKeyValue
from upheld.specs.objects.reporting_queue import ReportingQueue

ARGUMENTS = {
    "put": lambda process: process + 5,
    "push_front": lambda process: process + 5,
    "push_back": lambda process: process + 1,
    "append": str,
}
WRONG_RESULTS = {"delete": (0, 1), "exists": (False, True), "append": (1, 2), "push_back": (1, 2), "push_front": (1, 2)}


def random_history(model, actions, random):
    """Return five overlapping operations of a correct object, one of which may have another possible result."""
    state, timed = model.initial(), []
    for process in range(5):
        action = random.choice(actions)
        call = Call(action, None, ARGUMENTS.get(action, lambda _: None)(process))
        state, result = random.choice([*model.step(state, call)])
        if action not in acknowledgements(model) and random.random() < 0.2:
            result = random.choice(WRONG_RESULTS.get(action, (None, 5, 6)))
        timed += [
            (
                process - 1.5 * random.random(),
                Event(process=process, kind=Kind.INVOKE, action=action, value=call.argument),
            ),
            (process + 1.5 * random.random(), Event(process=process, kind=Kind.OK, action=action, value=result)),
        ]
    return History.of_events(event for _, event in sorted(timed, key=lambda each: each[0]))


def is_possible(model, order):
    states = {model.initial()}
    for index, each in enumerate(order):
        if any(later.precedes(each) for later in order[index:]):
            return False
        steps = (step for state in states for step in model.step(state, Call(each.action, None, each.argument)))
        states = {after for after, result in steps if same(result, each.result)}
    return bool(states)


@pytest.mark.parametrize(
    ("model", "actions"),
    [
        pytest.param(ReportingKeyValue(replies=Replies((0, 1))), ("put", "get", "delete"), id="counted deletes"),
        pytest.param(
            ReportingKeyValue(5, replies=Replies((0, 1))),
            ("put", "get", "delete"),
            id="counted deletes with an initial value",
        ),
        pytest.param(
            ReportingKeyValue(replies=Replies((0, 1), is_exact=False)),
            ("put", "get", "delete"),
            id="deletes that may be refused",
        ),
        pytest.param(
            ReportingKeyValue(replies=Replies((0, 1), is_partial=True, has_lengths=True)),
            ("append", "exists", "delete"),
            id="presence and lengths",
        ),
        pytest.param(ReportingKeyValue(replies=Replies()), ("put", "exists", "delete", "get"), id="presence"),
        pytest.param(ReportingQueue(PeekingDeque()), sorted(PeekingDeque.actions), id="deque with lengths"),
        pytest.param(PeekingDeque(), sorted(PeekingDeque.actions), id="deque with peeks"),
    ],
)
@pytest.mark.sampled
def test_the_verdict_agrees_with_brute_force(model, actions):
    for seed in range(30):
        history = random_history(model, actions, Random(seed))
        expected = any(is_possible(model, order) for order in permutations(history.operations))
        assert isinstance(Linearizable(model).check(history), Refuted) != expected, seed
