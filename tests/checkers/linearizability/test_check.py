"""What the checker of linearizability says, and in which words, on histories that a person can check by hand."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Literal

import numpy as np
import pytest

from upheld import native
from upheld.checkers.assess import check_linearizability
from upheld.checkers.linearizability import LinearizabilityCheck, find_witness_error
from upheld.checkers.linearizability.witness import Witness
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, verdict_name
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.history import Header
from upheld.histories.notation import parse
from upheld.specs.model import Call
from upheld.specs.objects import CasRegister, KeyValue, Register

Engine = Literal["native", "pure"]
ENGINES: tuple[Engine, ...] = ("native", "pure") if native.ENGINE == "native" else ("pure",)
PENDING = "0 invoke write 4\n0 ok write\n0 invoke write 0\n0 info write\n"


@pytest.fixture(params=ENGINES)
def engine(request: pytest.FixtureRequest) -> Engine:
    found: Engine = request.param
    return found


class Cell(Register):
    """A register that does not say that it is one, so that it is always searched."""


def story(verdict: Verdict) -> str:
    assert isinstance(verdict, Refuted)
    return str(verdict.anomaly)


# --- stories


def test_a_stale_read_is_told_as_a_person_would_tell_it(engine: Engine) -> None:
    history = parse("0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null")
    assert story(LinearizabilityCheck(Register(), engine=engine).check(history)) == (
        "After write(7) returned, read() must return 7; it returned null.\n"
        "  1. process 0  write(7) -> ok  events 0-1\n"
        "  2. process 1  read() -> null  events 2-3"
    )


def test_a_pending_write_may_take_effect_between_two_reads(engine: Engine) -> None:
    history = parse(PENDING + "1 invoke read\n1 ok read 4\n1 invoke read\n1 ok read 0")
    verdict = LinearizabilityCheck(Register(), engine=engine).check(history)
    assert isinstance(verdict, Upheld)
    assert [f"{operation.action} {operation.argument}" for operation in verdict.witness] == [
        "write 4",
        "read None",
        "write 0",
        "read None",
    ]


def test_a_pending_write_takes_effect_once(engine: Engine) -> None:
    reads = "".join(f"1 invoke read\n1 ok read {value}\n" for value in (4, 0, 4))
    assert isinstance(LinearizabilityCheck(Register(), engine=engine).check(parse(PENDING + reads)), Refuted)


def test_the_very_first_completion_may_be_the_impossible_one(engine: Engine) -> None:
    history = parse("0 invoke read\n1 invoke write 5\n1 fail write\n0 ok read 5")
    verdict = LinearizabilityCheck(Register(), engine=engine).check(history)
    assert story(verdict).startswith("read() must return null; it returned 5, and write(5) had failed.")
    assert isinstance(verdict, Refuted)
    assert [operation.process for operation in verdict.anomaly.operations] == [0, 1]


def test_the_reason_may_lie_far_before_the_read_that_fails(engine: Engine) -> None:
    between = "".join(f"{process} invoke put other: {n}\n{process} ok put\n" for n in range(1000) for process in (9,))
    history = parse(
        "0 invoke put x: 2\n0 ok put\n1 invoke put x: 4\n2 invoke get x:\n2 ok get 4\n"
        + between
        + "3 invoke get x:\n3 ok get 2\n1 ok put"
    )
    verdict = LinearizabilityCheck(KeyValue(), engine=engine).check(history)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.history is not None
    assert len(verdict.anomaly.history.operations) == 4
    assert verdict.evidence["extent"] == "Checked 2 keys: 1 upheld, 1 refuted, 0 undecided."


def test_a_counter_example_is_refuted_by_itself_and_possible_without_its_last_answer(engine: Engine) -> None:
    history = parse(PENDING + "".join(f"1 invoke read\n1 ok read {value}\n" for value in (4, 0, 4, 4)))
    verdict = LinearizabilityCheck(Register(), engine=engine).check(history)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.history is not None
    smallest = verdict.anomaly.history
    assert isinstance(check_linearizability(smallest, Register()), Refuted)
    assert isinstance(check_linearizability(smallest[:-1], Register()), Upheld)
    assert len(smallest.operations) < len(history.operations)


@pytest.mark.parametrize(
    ("text", "impossible"),
    [
        (
            "0 invoke write 1\n1 invoke write 2\n1 ok write\n0 ok write\n0 invoke read\n0 ok read 0",
            "process 0: read() -> 0",
        ),
        (PENDING + "".join(f"1 invoke read\n1 ok read {value}\n" for value in (4, 0, 4)), "process 1: read() -> 4"),
    ],
)
def test_an_order_explains_every_answer_but_the_last(text: str, impossible: str, engine: Engine) -> None:
    verdict = LinearizabilityCheck(Register(), engine=engine).check(parse(text))
    assert isinstance(verdict, Refuted)
    *others, last = verdict.anomaly.order
    assert str(last) == impossible
    possible = parse(text).only(others)
    order = np.array([operation.invocation for operation in others], dtype=np.int64)
    assert find_witness_error(Witness(possible, [(None, order)]), possible, Register()) is None


@pytest.mark.parametrize(
    ("model", "text", "expected"),
    [
        (
            "register",
            "0 invoke write 1\n1 invoke write 2\n1 ok write\n0 ok write\n0 invoke read\n0 ok read 0",
            (
                "After write(1) returned, read() must return 1 or 2 (write(2) overlapped write(1)); it returned 0, "
                "which no operation had written."
            ),
        ),
        (
            "register",
            "0 invoke write 1\n0 ok write\n1 invoke write 2\n0 invoke read\n0 ok read 0\n1 ok write",
            (
                "After write(1) returned, read() must return 1 or 2 (write(2) overlapped it); it returned 0, "
                "which no operation had written."
            ),
        ),
        (
            "register",
            "0 invoke read\n0 ok read 5\n1 invoke write 5\n1 ok write",
            "read() must return null; it returned 5 before write(5) began.",
        ),
        (
            "queue",
            "0 invoke enqueue 1\n0 ok enqueue\n0 invoke dequeue\n0 ok dequeue 1\n0 invoke dequeue\n0 ok dequeue 1",
            "After dequeue() returned 1, dequeue() must return null; it returned 1 again.",
        ),
        (
            "queue",
            "0 invoke dequeue\n0 ok dequeue 3",
            "dequeue() must return null; it returned 3, which no operation had enqueued.",
        ),
        (
            "cas-register",
            "0 invoke write 1\n0 ok write\n0 invoke cas [2,3]\n0 ok cas true",
            "After write(1) returned, cas([2,3]) must return false, since the register holds 1; it returned true.",
        ),
        (
            "counter",
            "0 invoke add 1\n0 ok add\n0 invoke add 2\n0 ok add\n0 invoke read\n0 ok read 2",
            "After add(2) returned, read() must return 3; it returned 2.",
        ),
    ],
)
def test_the_first_sentence_says_what_must_have_been_answered(model: str, text: str, expected: str) -> None:
    assert story(LinearizabilityCheck(model).check(parse(text))).splitlines()[0] == expected


def test_a_lock_that_two_hold_is_told_with_who_holds_it(engine: Engine) -> None:
    history = parse(
        "0 invoke acquire\n0 ok acquire\n0 invoke release\n0 ok release\n1 invoke acquire\n1 ok acquire\n"
        "2 invoke acquire\n2 ok acquire"
    )
    assert story(LinearizabilityCheck(Mutex(), engine=engine).check(history)) == (
        "After acquire() by process 1 returned, acquire() by process 2 is not possible; it returned.\n"
        "  1. process 1  acquire() -> ok  events 4-5\n"
        "  2. process 2  acquire() -> ok  events 6-7"
    )


# --- what other checkers got wrong


def test_a_write_that_changes_nothing_now_may_be_needed_later(engine: Engine) -> None:
    history = parse(
        "0 invoke write 1\n0 ok write\n1 invoke write 1\n2 invoke cas [1,2]\n2 ok cas true\n"
        "2 invoke read\n2 ok read 2\n2 invoke read\n2 ok read 1\n1 ok write"
    )
    verdict = LinearizabilityCheck(CasRegister(), engine=engine).check(history)
    assert isinstance(verdict, Upheld)
    assert find_witness_error(verdict.witness, history, CasRegister()) is None


@pytest.mark.parametrize(
    ("written", "read"), [("true", "1"), ("true", "1.0"), ("0", "false"), ('"1"', "1"), ("[1]", "[true]")]
)
def test_values_of_different_types_are_different_values(engine: Engine, written: str, read: str) -> None:
    history = parse(f"0 invoke write {written}\n0 ok write\n0 invoke read\n0 ok read {read}")
    assert isinstance(LinearizabilityCheck(Register(), engine=engine).check(history), Refuted)


@pytest.mark.parametrize("reads", [100, 200])
def test_more_operations_may_be_open_at_once_than_a_word_has_bits(engine: Engine, reads: int) -> None:
    invocations = "".join(f"{process} invoke read\n" for process in range(1, reads + 1))
    answers = "".join(f"{process} ok read {process % 2 or 'null'}\n" for process in range(1, reads + 1))
    history = parse("0 invoke write 1\n" + invocations + answers + "0 ok write")
    assert isinstance(LinearizabilityCheck(Register(), engine=engine).check(history), Upheld)


# --- what cannot be decided, or asked


def test_a_search_that_runs_out_of_steps_says_how_far_it_came(engine: Engine) -> None:
    writes = "".join(f"{process} invoke write {process}\n" for process in range(8))
    history = parse(writes + "".join(f"{process} ok write\n" for process in range(8)) + "8 invoke read\n8 ok read 99")
    verdict = LinearizabilityCheck(Cell(), engine=engine, steps_max=10).check(history)
    assert isinstance(verdict, Undecided)
    assert "steps" in verdict.reason or "configurations" in verdict.reason


def test_engines_run_out_at_the_same_step() -> None:
    writes = "".join(f"{process} invoke write {process}\n" for process in range(6))
    history = parse(writes + "".join(f"{process} ok write\n" for process in range(6)) + "8 invoke read\n8 ok read 99")
    for steps in (1, 5, 50, 500, 5000):
        verdicts = [LinearizabilityCheck(Cell(), engine=engine, steps_max=steps).check(history) for engine in ENGINES]
        assert len({(verdict_name(verdict), getattr(verdict, "reason", "")) for verdict in verdicts}) == 1


def test_an_action_that_the_model_does_not_have_is_misuse() -> None:
    with pytest.raises(UsageError, match="the model register has no action 'cas'"):
        check_linearizability(parse("0 invoke cas [1,2]"), Register())


def test_an_ok_read_without_a_value_is_malformed() -> None:
    with pytest.raises(MalformedHistory, match="field 'value'"):
        check_linearizability(parse("0 invoke read\n0 ok read"), Register())


def test_a_verdict_can_be_asserted() -> None:
    assert check_linearizability(parse("0 invoke read\n0 ok read null"), Register())
    with pytest.raises(AssertionError, match="the result is refuted"):
        bool(check_linearizability(parse("0 invoke read\n0 ok read 7"), Register()))


# --- what the header says


def test_the_header_says_what_a_cell_holds_at_first(engine: Engine) -> None:
    text = "0 invoke read\n0 ok read 9"
    assert isinstance(LinearizabilityCheck("register", engine=engine).check(parse(text)), Refuted)
    assert isinstance(
        LinearizabilityCheck("register", engine=engine).check(parse(text, header=Header(initial=9))), Upheld
    )


def test_clocks_that_may_be_apart_widen_intervals(engine: Engine) -> None:
    text = "0 invoke write 7 time=10\n0 ok write time=20\n1 invoke read time=25\n1 ok read null time=30"
    strict, widened = (Header(order="time", clock_error_ns=error) for error in (0, 5))
    assert isinstance(LinearizabilityCheck(Register(), engine=engine).check(parse(text, header=strict)), Refuted)
    assert isinstance(LinearizabilityCheck(Register(), engine=engine).check(parse(text, header=widened)), Upheld)


# --- models of users


class Mutex:
    """Free, or held by one process."""

    actions = frozenset({"acquire", "release"})
    by_process = True
    acknowledgements = {"acquire": None, "release": None}  # noqa: RUF012  # a model is no dataclass

    def initial(self) -> Any:
        return None

    def step(self, holder: Any, call: Call) -> Iterator[tuple[Any, None]]:
        if call.action == "acquire" and holder is None:
            yield call.process, None
        if call.action == "release" and holder == call.process:
            yield None, None


class Coin:
    """Lands on either side, and stays there."""

    actions = frozenset({"toss", "look"})

    def initial(self) -> str:
        return "edge"

    def step(self, state: str, call: Call) -> Iterator[tuple[str, Any]]:
        if call.action == "look":
            yield state, state
        else:
            yield from (("heads", None), ("tails", None))

    acknowledgements = {"toss": None}  # noqa: RUF012  # a model is no dataclass


@pytest.mark.parametrize(
    ("model", "text", "expected"),
    [
        (
            Mutex(),
            "0 invoke acquire\n0 ok acquire\n0 invoke release\n0 ok release\n1 invoke acquire\n1 ok acquire",
            Upheld,
        ),
        (Mutex(), "0 invoke acquire\n0 ok acquire\n1 invoke acquire\n1 ok acquire", Refuted),
        (Mutex(), "0 invoke acquire\n0 ok acquire\n1 invoke release\n1 ok release", Refuted),
        (Coin(), "0 invoke toss\n0 ok toss\n0 invoke look\n0 ok look tails\n1 invoke look\n1 ok look tails", Upheld),
        (Coin(), "0 invoke toss\n0 ok toss\n0 invoke look\n0 ok look tails\n1 invoke look\n1 ok look heads", Refuted),
    ],
)
def test_a_model_in_python_is_judged_by_every_engine(
    engine: Engine, model: Any, text: str, expected: type[Verdict]
) -> None:
    assert type(LinearizabilityCheck(model, engine=engine).check(parse(text))) is expected


def test_a_step_is_asked_for_once_for_each_state_and_call(engine: Engine) -> None:
    asked: list[tuple[Any, Any]] = []

    class Counted(Coin):
        def step(self, state: str, call: Call) -> Iterator[tuple[str, Any]]:
            asked.append((state, call))
            return super().step(state, call)

    history = parse("0 invoke toss\n0 ok toss\n" + "0 invoke look\n0 ok look tails\n" * 50)
    assert isinstance(LinearizabilityCheck(Counted(), engine=engine).check(history), Upheld)
    assert len(asked) <= 12


@pytest.mark.slow
def test_a_long_history_of_a_lock_is_refuted_where_two_have_it() -> None:
    honest = ["0 invoke acquire", "0 ok acquire true", "0 invoke release", "0 ok release true"] * 2_600
    history = parse("\n".join([*honest, *honest[:2], "1 invoke acquire", "1 ok acquire true"]))
    verdict = LinearizabilityCheck("mutex").check(history)
    assert isinstance(verdict, Refuted)
    assert verdict.evidence["first_impossible_event"] == len(honest) + 3
    assert verdict.anomaly.explanation[0] == (
        "After acquire() returned true, acquire() must return false, since the lock is held; it returned true."
    )


TIED = """
0 invoke cas x: [2,3] time=2
0 ok cas x: true time=3
0 invoke read x: time=3
0 ok read x: 3 time=4
1 invoke write x: 2 time=2
1 ok write x: time=5
1 invoke read x: time=6
1 ok read x: 3 time=6
2 invoke write x: 1 time=0
2 ok write x: time=1
2 invoke read x: time=1
2 ok read x: null time=8
3 invoke write y: 1 time=4
3 ok write y: time=5
"""


def test_one_key_is_told_in_the_order_of_the_whole_where_other_keys_decide_between_equal_times(engine: Engine) -> None:
    history = parse(TIED, header=Header(order="time", clock_error_ns=1))
    assert 'read("x")' in story(check_linearizability(history, "cas-register", engine=engine))
