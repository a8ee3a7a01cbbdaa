"""`upheld check`: verdicts for recorded histories."""

from __future__ import annotations

import gzip
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from upheld.usercode.time_limits import TimeUp

STALE = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n"
FINE = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read 7\n"


def write(name: str, text: str) -> str:
    Path(name).write_text(text)
    return name


def notes(result: Any) -> list[str]:
    (history,) = json.loads(result.out)["histories"]
    return list(history["verdicts"][0]["notes"])


@pytest.mark.slow
def test_every_recorded_history_gets_the_verdict_of_its_folder(upheld: Callable[..., Any], data: Path) -> None:
    result = upheld("check", data / "etcd", data / "kv", "--json")
    assert result.status == 1
    told = json.loads(result.out)
    assert told["verdict"] == "refuted"
    assert told["errors"] == []
    assert len(told["histories"]) == 36
    for history in told["histories"]:
        expected = {"linearizable": "upheld", "not-linearizable": "refuted"}[Path(history["path"]).parent.name]
        assert [verdict["verdict"] for verdict in history["verdicts"]] == [expected], history["path"]


STATUSES = {
    "upheld": ([FINE], 0),
    "refuted": ([STALE], 1),
    "undecided": (["0 invoke juggle 3\n0 ok juggle\n"], 3),
    "refuted among upheld": ([FINE, STALE, FINE], 1),
    "refuted among undecided": (["0 invoke juggle 3\n0 ok juggle\n", STALE], 1),
    "undecided among upheld": ([FINE, "0 invoke juggle 3\n0 ok juggle\n"], 3),
    "malformed among refuted": ([STALE, "0 ok read 1\n"], 2),
}


@pytest.mark.parametrize("case", STATUSES)
def test_the_gravest_verdict_is_the_exit_status(case: str, upheld: Callable[..., Any]) -> None:
    histories, status = STATUSES[case]
    names = [write(f"{number}.txt", text) for number, text in enumerate(histories)]
    assert upheld("check", *names).status == status


def test_the_checker_for_a_workload_tells_its_story_too(upheld: Callable[..., Any]) -> None:
    write("ids.txt", "0 invoke generate\n0 ok generate 7\nnemesis info kill n1\n0 invoke generate\n0 ok generate 7\n")
    result = upheld("check", "ids.txt")
    assert result.status == 1
    assert "7 was issued twice" in result.out
    assert re.search(r'kill.*"n1".*line 3', result.out)


def test_a_refuted_history_comes_with_its_story(upheld: Callable[..., Any], golden: Callable[..., Any]) -> None:
    write("stale.txt", STALE)
    golden("check-stale.txt", upheld("check", "stale.txt", "--consistency", "linearizable").out)


def test_many_histories_get_a_line_each_and_a_summary(upheld: Callable[..., Any], golden: Callable[..., Any]) -> None:
    write("fine.txt", FINE)
    write("stale.txt", STALE)
    write("strange.txt", "0 invoke juggle 3\n0 ok juggle\n")
    golden("check-many.txt", upheld("check", ".", "--consistency", "linearizable").out)


def test_standard_input_is_a_history(upheld: Callable[..., Any]) -> None:
    result = upheld("check", "-", stdin=STALE.encode())
    assert result.status == 1
    assert "standard input" in result.out or "✗ refuted    -" in result.out


def test_a_compressed_file_is_a_history(upheld: Callable[..., Any]) -> None:
    Path("stale.txt.gz").write_bytes(gzip.compress(STALE.encode()))
    assert upheld("check", "stale.txt.gz").status == 1


def test_the_header_names_the_model_and_nothing_is_guessed(upheld: Callable[..., Any]) -> None:
    events = '{"process":0,"type":"invoke","f":"write","value":7}\n{"process":0,"type":"ok","f":"write"}\n'
    write("named.jsonl", '{"upheld":1,"model":"cas-register"}\n' + events)
    write("guessed.jsonl", events)
    assert notes(upheld("check", "named.jsonl", "--json")) == []
    assert notes(upheld("check", "guessed.jsonl", "--json")) == [
        "the model register was guessed from the actions write"
    ]


def test_actions_that_no_model_knows_are_a_question_and_no_verdict(upheld: Callable[..., Any]) -> None:
    result = upheld("check", write("strange.txt", "0 invoke juggle 3\n0 ok juggle\n"))
    assert result.status == 3
    assert "no built-in model has the action 'juggle'" in result.out


HEADERS = {
    "juggler": "the header names the unknown model juggler; the models are register, cas-register, kv",
    "kv": "the header names the model kv, which does not have read, write",
}


@pytest.mark.parametrize("model", HEADERS)
def test_a_header_that_names_another_model_is_a_question_and_no_verdict(model: str, upheld: Callable[..., Any]) -> None:
    header = json.dumps({"upheld": 1, "model": model}) + "\n"
    events = '{"process":0,"type":"invoke","f":"write","value":7}\n{"process":0,"type":"ok","f":"write"}\n'
    events += '{"process":0,"type":"invoke","f":"read"}\n{"process":0,"type":"ok","f":"read","value":7}\n'
    name = write("named.jsonl", header + events)
    result = upheld("check", name)
    assert result.status == 3
    assert HEADERS[model] in result.out
    assert upheld("check", name, "--model", "register").status == 0


class TestAVerdictThatHangsOnAnAssumption:
    def test_names_the_other_reading_of_null(self, upheld: Callable[..., Any]) -> None:
        name = write("stale.txt", STALE)
        (absent,) = [note for note in notes(upheld("check", name, "--json")) if "null" in note]
        (unknown,) = [
            note for note in notes(upheld("check", name, "--json", "--nil-read", "unknown")) if "null" in note
        ]
        assert absent.endswith(
            "; with `upheld check --nil-read unknown` the verdict is undecided, because no other result reveals the state"
        )
        assert unknown.endswith('; if it means "absent", the verdict is refuted')

    def test_names_it_though_the_story_has_no_read_of_null(self, upheld: Callable[..., Any]) -> None:
        """Only the get tells that the delete came after the put."""
        lines = (
            "0 invoke put 1; 1 invoke delete; 0 ok put; 1 ok delete; 0 invoke get; 0 ok get null; 0 invoke cas [null,2]"
        )
        name = write("refused.txt", f"{lines}; 0 ok cas false".replace("; ", "\n"))
        (note,) = [note for note in notes(upheld("check", name, "--json", "--model", "kv")) if "null" in note]
        assert note.endswith("; with `upheld check --nil-read unknown` the verdict is upheld")

    def test_names_the_initial_value_that_would_turn_it(self, upheld: Callable[..., Any]) -> None:
        name = write("initial.txt", "0 invoke read\n0 ok read 5\n1 invoke write 6\n1 ok write\n")
        result = upheld("check", name, "--json")
        assert result.status == 1
        assert "this depends on the initial value: with --initial 5 the verdict would be upheld" in notes(result)

    def test_names_the_initial_value_that_it_was_given(self, upheld: Callable[..., Any]) -> None:
        name = write(
            "initial.txt", "0 invoke read\n0 ok read 5\n1 invoke write 6\n1 ok write\n0 invoke read\n0 ok read 6\n"
        )
        result = upheld("check", name, "--json", "--initial", "5")
        assert result.status == 0
        assert "this depends on the initial value: without --initial the verdict would be refuted" in notes(result)

    def test_predicts_that_a_start_at_zero_would_be_undecided(self, upheld: Callable[..., Any]) -> None:
        name = write(
            "zero.txt", "0 invoke read\n0 ok read 0\n1 invoke write 6\n1 ok write\n0 invoke read\n0 ok read 6\n"
        )
        result = upheld("check", name, "--json", "--initial", "0")
        assert "this depends on the initial value: without --initial the verdict would be undecided" in notes(result)
        assert upheld("check", name).status == 3

    def test_says_nothing_when_no_assumption_matters(self, upheld: Callable[..., Any]) -> None:
        name = write(
            "stale.txt", "0 invoke write 7\n0 ok write\n0 invoke write 8\n0 ok write\n1 invoke read\n1 ok read 7\n"
        )
        result = upheld("check", name, "--json")
        assert result.status == 1
        assert not any("depends" in note for note in notes(result))

    def test_reads_a_failed_cas_as_it_is_told(self, upheld: Callable[..., Any]) -> None:
        name = write(
            "cas.txt", "0 invoke write 1\n0 ok write\n1 invoke cas [1,2]\n1 fail cas\n2 invoke read\n2 ok read 1\n"
        )
        assert upheld("check", name).status == 0
        assert upheld("check", name, "--failed-cas", "observe").status == 1


class TestABudget:
    @pytest.fixture
    def hard(self) -> str:
        """Every order of these writes is possible, and only the last read says which."""
        lines = [f"{process} invoke cas [{process},{process + 1}]" for process in range(14)]
        lines += [f"{process + 100} invoke write {process}" for process in range(14)]
        lines += ["200 invoke read", "200 ok read 14"]
        return write("hard.txt", "\n".join(lines) + "\n")

    def test_of_steps_leaves_it_undecided(self, upheld: Callable[..., Any]) -> None:
        additions = "".join(f"{process} invoke add {2**process}\n" for process in range(14))
        sums = write("sums.txt", f"{additions}200 invoke read\n200 ok read 5461\n")
        result = upheld("check", sums, "--model", "counter", "--steps", "5", "--json")
        assert result.status == 3
        assert "ran out" in json.loads(result.out)["histories"][0]["verdicts"][0]["reason"]

    def test_of_time_leaves_it_undecided_and_says_so(
        self, upheld: Callable[..., Any], hard: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def search_for_ever(*_: object) -> None:
            while True:
                pass

        monkeypatch.setattr("upheld.checkers.linearizability.LinearizabilityCheck.decide", search_for_ever)
        result = upheld("check", hard, "--timeout", "0.1s", "--json")
        assert result.status == 3
        assert "the time limit of 0.1 s ran out" in json.loads(result.out)["histories"][0]["verdicts"][0]["reason"]


def test_a_verdict_is_not_lost_when_it_cannot_be_drawn(
    upheld: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise ValueError("out of ink")

    monkeypatch.setattr("upheld.cli.check.render_verdict", fail)
    result = upheld("check", write("stale.txt", STALE))
    assert result.status == 1
    assert "1 history: 1 refuted" in result.out
    assert "could not render the output (ValueError: out of ink); the verdict is unaffected" in result.err


def test_an_interrupt_keeps_what_was_judged(upheld: Callable[..., Any], monkeypatch: pytest.MonkeyPatch) -> None:
    from upheld.cli.reading import Reading

    read = Reading.read

    def interrupted(self: Reading, path: str, *options: Any) -> object:
        if path == "b.txt":
            raise KeyboardInterrupt
        return read(self, path, *options)

    monkeypatch.setattr(Reading, "read", interrupted)
    names = [write(f"{name}.txt", STALE) for name in "abc"]
    result = upheld("check", *names, "--json")
    assert result.status == 130
    assert [history["path"] for history in json.loads(result.out)["histories"]] == ["a.txt"]


def test_the_first_completion_may_be_the_impossible_one(upheld: Callable[..., Any]) -> None:
    result = upheld("check", write("first.txt", "0 invoke read\n1 invoke write 5\n1 fail write\n0 ok read 5\n"))
    assert result.status == 1
    assert "read() must return null; it returned 5, and write(5) had failed." in result.out


def test_the_reason_may_lie_far_before_what_it_breaks(upheld: Callable[..., Any]) -> None:
    between = "".join(f"4 invoke put y: {number}\n4 ok put y:\n" for number in range(1000))
    early = "0 invoke put x: 2\n0 ok put x:\n1 invoke put x: 4\n2 invoke get x:\n2 ok get x: 4\n"
    result = upheld(
        "check", write("far.txt", f"{early}{between}3 invoke get x:\n3 ok get x: 2\n1 ok put x:\n"), "--json"
    )
    (verdict,) = json.loads(result.out)["histories"][0]["verdicts"]
    assert verdict["verdict"] == "refuted"
    assert verdict["anomaly"]["operations"] == [0, 2, 3, 2005]
    assert verdict["anomaly"]["story"][-1].startswith("Showing 4 of 1,004 operations")


def test_a_refuted_queue_is_told_whatever_came_out_of_it(upheld: Callable[..., Any]) -> None:
    lines = ['{"process":0,"type":"invoke","f":"dequeue"}', '{"process":0,"type":"ok","f":"dequeue","value":4}']
    result = upheld("check", "-", "--model", "queue", stdin="\n".join(lines).encode())
    assert result.status == 1
    assert "dequeue() must return null; it returned 4, which no operation had enqueued." in result.out


def test_a_directory_does_not_hide_a_damaged_history(upheld: Callable[..., Any]) -> None:
    events = (("invoke", "write"), ("ok", "write"), ("invoke", "read"), ("ok", "read"))
    text = "".join(f'{{"process":0,"type":"{kind}","f":"{action}","value":1}}\n' for kind, action in events)
    Path("all").mkdir()
    Path("all/good.jsonl").write_text(text)
    Path("all/empty.jsonl").touch()
    result = upheld("check", "all")
    assert result.status == 0
    assert "empty.jsonl" in result.err
    assert json.loads(upheld("check", "all", "--json").out)["skipped"] == [str(Path("all/empty.jsonl"))]
    Path("all/cut.jsonl").write_text(text[9:])
    result = upheld("check", "all")
    assert result.status == 2
    assert "cut.jsonl" in result.err


@pytest.mark.parametrize(("value", "status"), [(0, 3), (5, 1)])
def test_a_time_limit_does_not_refute_a_register_that_may_start_at_zero(upheld, monkeypatch, value, status) -> None:
    monkeypatch.setattr("upheld.checkers.assess.account_for_start", Mock(side_effect=TimeUp))
    Path("zero.txt").write_text(f"0 invoke read\n0 ok read {value}\n0 invoke write 1\n0 ok write\n")
    assert upheld("check", "zero.txt", "--timeout", "1h").status == status
