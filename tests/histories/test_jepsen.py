"""What Jepsen and Maelstrom leave: each form of a history reads as the same events, and broken ones are refused."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from upheld.histories.errors import MalformedHistory
from upheld.histories.event import Kind
from upheld.histories.files import read_history
from upheld.histories.history import History
from upheld.histories.io.sources import PIECE_BYTES, Limits
from upheld.histories.loading.directories import JepsenResult, find_histories, jepsen_result
from upheld.histories.notation import parse, render

EVENTS = (
    "{:index 0, :time 5, :type :invoke, :process 0, :f :write, :value 7}",
    "{:index 1, :time 6, :type :info, :process :nemesis, :f :start-partition, :value :majority}",
    '{:index 2, :time 9, :type :info, :process 0, :f :write, :value 7, :error [:timeout "n1"]}',
)
TOLD = """
    0 invoke write 7 time=5
    nemesis info start-partition majority time=6
    0 info write 7 time=9 error=["timeout","n1"]
"""


def read(folder: Path, text: str, **options: Any) -> History:
    path = folder / "history"
    path.write_text(text)
    return read_history(path, **options)


FORMS = {
    "a map a line": "\n".join(EVENTS),
    "a vector": f"[{' '.join(EVENTS)}]",
    "a list over lines": "(" + "\n ".join(EVENTS) + ")\n",
    "records": "\n".join(f"#jepsen.history.Op{event}" for event in EVENTS),
    "comments": f"; recorded on a rainy day\n{EVENTS[0]} ; the first\n#_{{:type :ok}} {EVENTS[1]}\n#_ #_ 1 2\n{EVENTS[2]}",
    "maps over lines": "\n".join(event.replace(", ", "\n   ") for event in EVENTS),
    "in a map": f"{{:run 3, :nodes [{{:name 1}}], :history [{' '.join(EVENTS)}], :valid? true}}",
    "in a map over lines": "{:jepsen/events\n (" + "\n ".join(EVENTS) + ')\n :results\n {:a "}"}\n :more [{:b 1}]}\n',
    "no commas and no indices": "\n".join(re.sub(r",|:index \d", "", event) for event in EVENTS),
}


@pytest.mark.parametrize("form", FORMS)
def test_every_form_of_edn_reads_as_the_same_events(tmp_path: Path, form: str) -> None:
    assert read(tmp_path, FORMS[form]) == parse(TOLD)


@pytest.mark.parametrize("between", [" ", "\n"])
def test_a_map_with_two_lists_of_events_is_refused(tmp_path: Path, between: str) -> None:
    with pytest.raises(MalformedHistory, match="a second list of events"):
        read(tmp_path, f"{{:a [{EVENTS[0]}]{between}:b [{EVENTS[0]}]}}")


def test_the_line_of_an_event_is_that_where_it_begins(tmp_path: Path) -> None:
    assert list(read(tmp_path, FORMS["maps over lines"]).lines) == [1, 7, 13]


@pytest.mark.slow
def test_a_history_in_one_line_may_be_longer_than_a_line(tmp_path: Path) -> None:
    told = " ".join(
        f'{{:type :{kind} :process 0 :f :write :value "}}{n}"}}' for n in range(20_000) for kind in ("invoke", "ok")
    )
    assert len(told) > PIECE_BYTES + 9
    history = read(tmp_path, f"[{told}]", limits=Limits(line_bytes_max=100_000))
    assert len(history.operations) == 20_000
    assert history[-1].value == "}19999"


# --- keys

KEYED = """
    {:type :invoke, :process 0, :f :cas, :value [x [1 2]]}
    {:type :fail, :process 0, :f :cas, :value [x [1 2]]}
    {:type :invoke, :process 1, :f :read, :value [y nil]}
    {:type :ok, :process 1, :f :read, :value [y 3]}
"""


def test_pairs_are_keys_with_values_where_nothing_else_makes_sense(tmp_path: Path) -> None:
    history = read(tmp_path, KEYED)
    assert render(history) == "0 invoke cas x: [1,2]\n0 fail cas x: [1,2]\n1 invoke read y: null\n1 ok read y: 3\n"
    assert [entry.name for entry in history.coverage] == ["[key value]", "failed cas"]


def test_the_tag_of_a_key_is_believed(tmp_path: Path) -> None:
    (write,) = read(
        tmp_path, "{:type :invoke, :process 0, :f :write, :value #jepsen.independent/tuple [x 1]}"
    ).operations
    assert (write.key, write.argument) == ("x", 1)


@pytest.mark.parametrize(
    "text",
    [
        "{:type :invoke, :process 0, :f :cas, :value [1 2]}\n{:type :invoke, :process 1, :f :read, :value nil}",
        "{:type :invoke, :process 0, :f :write, :value [1 2]}",
        "{:type :invoke, :process 0, :f :txn, :value [[:r 1 nil] nil]}",
    ],
)
def test_other_pairs_are_values(tmp_path: Path, text: str) -> None:
    assert all(event.key is None for event in read(tmp_path, text))


def test_a_list_of_reads_and_writes_without_an_action_is_a_transaction(tmp_path: Path) -> None:
    (event,) = read(tmp_path, "{:type :invoke, :process 0, :value [[:r 8 nil] [:append 8 1]]}")
    assert (event.action, event.value) == ("txn", (("r", 8, None), ("append", 8, 1)))


def test_operations_of_nobody_are_all_concurrent(tmp_path: Path) -> None:
    history = read(
        tmp_path,
        "{:type :ok, :f :write, :value 8}\n{:type :ok, :f :read, :value nil}\n{:type :info, :f :write, :value 9}",
    )
    write, read_, pending = history.operations
    assert not write.precedes(read_)
    assert (read_.result, read_.session, pending.is_pending) == (None, 1, True)
    assert history.notes == (
        "no event has a process: each operation is treated as its own session, invoked at the start of the history",
    )


def test_one_event_without_a_process_among_others_is_refused(tmp_path: Path) -> None:
    for told in (
        "{:type :invoke, :process 0, :f :read}\n{:type :ok, :f :read, :value 1}",
        "{:type :ok, :f :a}\n{:type :ok, :f :a, :process 7}",
    ):
        with pytest.raises(MalformedHistory, match="line 2, field"):
            read(tmp_path, told)


# --- what is refused, and what may be left out

BAD = {
    "{:type :invoke, :process 0, :f :read}\n{:type :ok, :process 0": "line 2: the last event is incomplete",
    "[{:type :invoke, :process 0, :f :read}": "the last event is incomplete",
    "{:type :invoke, :process 0, :f :read}\n{:type :ok :process}": "line 2: a map has a key without a value",
    "{:type :invoke, :process 0, :f :read}\n]": "line 2: unmatched ']'",
    "{:type :invoke, :process 0, :f :read}\n7": "line 2: not a map",
    "{:type :invoke, :process 0, :f :read}\n{:type :done, :process 0}": "line 2, field 'type': unknown type",
    "{:type :invoke, :f :read}": "line 1, field 'process': missing",
    '{:type :invoke, :process 0, :f :read, :a 1, "a" 2}': "line 1: a map has two keys that are equal as JSON",
}


@pytest.mark.parametrize("text", BAD)
def test_broken_edn_is_refused_with_its_line(tmp_path: Path, text: str) -> None:
    with pytest.raises(MalformedHistory) as caught:
        read(tmp_path, text)
    assert BAD[text] in str(caught.value)


def test_lenient_leaves_out_the_broken_event_and_goes_on(tmp_path: Path) -> None:
    told = "{:type :invoke, :process 0, :f :write, :value 1}\n"
    history = read(tmp_path, told + "{:type :ok, :process 0, :f [\n" + told.replace("0", "1") + "{:typ", lenient=True)
    assert [event.process for event in history] == [0, 1]
    assert [note[:30] for note in history.notes] == ["skipped: line 2: the event is ", "skipped: line 4: the last even"]


def test_an_event_that_never_ends_is_not_taken_in(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match="line 1: an event has more bytes than 1,000"):
        read(tmp_path, "{:type :invoke :value [" + "1 2 3\n" * 1000, limits=Limits(line_bytes_max=1000))


# --- the same as JSON, and as text for people


@pytest.mark.parametrize("form", ["{0}\n{1}\n", "[{0},\n{1}]", "[\n  {0} , {1}\n]\n"])
def test_jepsens_json_is_told_by_its_index_and_has_pairs_too(tmp_path: Path, form: str) -> None:
    asked = '{"index":0,"type":"invoke","process":0,"f":"read","value":["x",null]}'
    seen = '{"index":1,"type":"ok","process":0,"f":"read","value":["x",{"a":[]}]}'
    assert read(tmp_path, form.replace("{0}", asked).replace("{1}", seen)) == parse(
        '0 invoke read x: null\n0 ok read x: {"a":[]}'
    )


def test_the_text_for_people_has_the_error_after_the_value(tmp_path: Path) -> None:
    lines = (
        "0\t:invoke\t:write\t7",
        ":nemesis\t:info\t:start-partition\t:majority",
        "0\t:info\t:write\t7\tConnection lost: n1",
    )
    history = read(tmp_path, "\n".join((*lines, "  at java.net", "")))
    assert render(history).splitlines() == [
        "0 invoke write 7",
        "nemesis info start-partition majority",
        '0 info write 7 error="Connection lost: n1"',
    ]
    assert [(entry.name, entry.count) for entry in history.coverage] == [("other log lines", 1)]


def test_the_log_of_a_test_names_the_worker_first(tmp_path: Path) -> None:
    lines = (
        "INFO [2024-07-06 13:24:39,001] jepsen test runner - jepsen.core Relative time begins now",
        "INFO [2024-07-06 13:24:40,086] jepsen worker 0 - jepsen.util 0\t:invoke\t:read\t[0 nil]",
        "INFO [2024-07-06 13:24:40,089] jepsen worker 0 - jepsen.util 0\t:ok\t:read\t[0 7]",
        "INFO [2024-07-06 13:24:41,015] jepsen nemesis - jepsen.util :nemesis\t:info\t:start\tnil",
    )
    assert read(tmp_path, "\n".join(lines)) == parse("0 invoke read 0: null\n0 ok read 0: 7\nnemesis info start null")


# --- the folders


def stored(folder: Path, results: str) -> Path:
    """A folder as Jepsen leaves it."""
    (folder / "independent" / "x").mkdir(parents=True)
    for name in ("history.edn", "independent/x/history.edn"):
        (folder / name).write_text(KEYED)
    (folder / "history.txt").write_text("1\t:invoke\t:read\tnil\n")
    (folder / "results.edn").write_text(results)
    return folder / "history.edn"


RESULTS = {
    "{:perf {:valid? true}, :workload {:valid? :unknown}, :valid? false}": ("workload", "unknown"),
    "{:workload\n {:valid? false,\n  :worst (#jepsen.history.Op{:type :ok, :f :read})}}": ("workload", "false"),
    "{:linear {:valid? false}, :valid? true}": ("", "true"),
}


@pytest.mark.parametrize("results", RESULTS)
def test_a_stored_test_is_one_history_with_the_word_of_its_workload(tmp_path: Path, results: str) -> None:
    path = stored(tmp_path / "store" / "etcd" / "20240820T082634", results)
    assert find_histories(tmp_path) == [path]
    entry, valid = RESULTS[results]
    assert jepsen_result(path) == JepsenResult(str(path.with_name("results.edn")), entry, valid)


def test_results_that_are_no_edn_are_refused_by_name(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match=r"results\.edn"):
        jepsen_result(stored(tmp_path / "run", "{:valid? }"))


def test_a_folder_without_results_has_nothing_to_say(tmp_path: Path) -> None:
    assert jepsen_result(tmp_path / "history.edn") is None


def test_a_failed_cas_of_jepsen_may_be_observed(tmp_path: Path) -> None:
    cas, _ = read(tmp_path, KEYED, failed_cas="observe").operations
    assert (cas.outcome, cas.result) == (Kind.OK, False)


@pytest.mark.parametrize("error", ['[22 "expected 1, but had 3"]', "[:precondition-failed nil]", ":did-not-succeed"])
def test_a_cas_that_says_that_it_saw_another_value_is_observed_beside_keys_in_pairs(tmp_path: Path, error: str) -> None:
    text = f"""
        {{:process 0, :type :invoke, :f :cas, :value [8 [1 2]]}}
        {{:process 0, :type :fail, :f :cas, :value [8 [1 2]], :error {error}}}
        {{:process 0, :type :invoke, :f :read, :value [8 nil]}}
        {{:process 0, :type :ok, :f :read, :value [8 3]}}"""
    cas, looked = read(tmp_path, text, failed_cas="observe").operations
    assert (cas.key, cas.argument, cas.result) == (8, (1, 2), False)
    assert (looked.key, looked.result) == (8, 3)


def test_a_cas_that_failed_for_another_reason_says_nothing(tmp_path: Path) -> None:
    text = '{:process 0, :type :invoke, :f :cas, :value [1 2]}\n{:process 0, :type :fail, :f :cas, :error [11 "busy"]}'
    (cas,) = read(tmp_path, text, failed_cas="observe").operations
    assert cas.outcome is Kind.FAIL


def test_a_fault_may_be_named_by_a_list_of_words_or_by_nothing(tmp_path: Path) -> None:
    text = "{:process :nemesis, :type :info, :f [:disk :full]}\n{:process :nemesis, :type :info, :f nil, :value 3}"
    assert [event.action for event in read(tmp_path, text)] == ["disk-full", "unnamed"]
