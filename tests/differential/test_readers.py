"""Damaged files are a history or are refused, the same in both engines; `readers.py` tries as many as one likes.

    UPHELD_SCALE=100 UPHELD_DIFFERENTIAL=long pytest -m "" tests/differential/test_readers.py

reads 3,000 of each format.
"""

from __future__ import annotations

import io
import json
from importlib import import_module
from unittest.mock import patch

import pytest
from sampling import until

from upheld import native
from upheld.histories.errors import MalformedHistory
from upheld.histories.formats.codec import PartialHistory
from upheld.histories.formats.registry import CODECS
from upheld.histories.io.sources import Limits
from upheld.histories.loading.options import DEFAULT_OPTIONS

readers = import_module("definitions.readers")
damage = import_module("definitions.damage")

FILES = (40, 3_000)
JSON = b'{"index":0,"process":0,"type":"%b","f":"write","value":%b}\n'
EDN = b"{:process 0, :type :%b, :f :write, :value %b}\n"
LOG = b"INFO  jepsen.util - 0\t:%b\t:write\t%b\n"


def writes(line: bytes, *values: bytes) -> bytes:
    return b"".join(line % (kind, value) for value in values for kind in (b"invoke", b"ok"))


@pytest.mark.slow
@pytest.mark.parametrize("name", [codec.NAME for codec in CODECS])
@pytest.mark.sampled
def test_a_damaged_file_is_read_the_same_with_the_native_core_and_without(name, seeds) -> None:
    outcomes = set()
    for number in until(seeds(*FILES), lambda: outcomes >= {"read", "refused"}):
        outcomes.add(readers.judged(*readers.case(name, 0, number)))
    assert outcomes == {"read", "refused"}


@pytest.mark.parametrize(("line", "nil"), [(JSON, b"null"), (EDN, b"nil"), (LOG, b"nil")])
@pytest.mark.slow
def test_a_value_is_the_same_whether_the_core_or_python_meets_it_first(line, nil) -> None:
    short = [value for value in damage.VALUES if len(value) < 30]
    pairs = [b"[%b, %b]" % (value, value) for value in short]
    legible = [pair for pair in pairs if readers.judged(writes(line, pair), {}) == "read"]
    assert len(legible) > 40
    assert readers.judged(writes(line, b"[1,%b]" % nil, *legible, *legible[::-1]), {}) == "read"


def test_maps_are_one_value_in_whichever_order_their_names_stand() -> None:
    spellings = (b'{"a":%d,"b":"x"}', b'{ "b" : "x", "a" : %d }', b'{"\\u0061":%d,"b":"x"}', b'{"a":[%d],"b":"x"}')
    text = writes(JSON, *(each % number for each in spellings for number in range(20)))
    assert readers.judged(text, {}) == "read"
    assert len({*DEFAULT_OPTIONS.read_stream(io.BytesIO(text), "maps").columns.value.tolist()}) == 40
    for broken in (b'{"a":1,"b":2,}', b'{"a":1,"b"}', b'{"a":1,"b":2]'):
        assert readers.judged(writes(JSON, *[b'{"a":1,"b":2}'] * 9, broken), {}) == "refused"


@pytest.mark.skipif(native.core is None, reason="the native core is not there")
@pytest.mark.parametrize("line", [JSON, EDN, LOG, EDN.replace(b"}", b', :key "k"}')])
@pytest.mark.sampled
def test_the_core_reads_all_lines_of_a_long_file_that_are_plain(line) -> None:
    values = [b"%d" % number for number in range(10_000)]
    with patch.object(PartialHistory, "add", autospec=True, side_effect=PartialHistory.add) as one_by_one:
        history = DEFAULT_OPTIONS.read_stream(io.BytesIO(writes(line, *values, b"1.5", *values)), "long")
    assert one_by_one.call_count < 10
    columns = history.columns
    assert [columns.values[code] for code in columns.value[1::2]] == [*range(10_000), 1.5, *range(10_000)]
    assert len(columns.values) == len({*columns.values})


FOUND = {
    "space that could be parted in many ways": b"," * 100 + b"x\n",
    "a list without an end": b"[" + writes(EDN, b"1", b"2"),
    "a type that is a list": b'{"Input":{"Type":[],"Txn":null},"Call":1}\n',
    "a number of too many digits": b'{"resourceSpans":\n%b}' % (b"9" * 5_000),
    "a status that is a list": b'{"resourceSpans":[{"scopeSpans":[{"spans":[{"status":{"code":[]}}]}]}]}\n',
    "a digit that is no number": "client,op,start,end\nA,put,2026-03-01 10:00:00.1,2026-03-01 10:00:00.²\n".encode(),
    "a day of too many digits": b"client,op,start,end\nA,get,2026-03 99999999999999999999:00:00.1,2026-03-01 10:00\n",
    "an end less a duration that is not there": b"client,op,end,duration_ns\nA,get,7,\n",
    "an end before the beginning by a duration": b"client,op,start,duration_ns\nA,get,7,-1\n",
}


@pytest.mark.parametrize("name", FOUND)
def test_what_is_rare_among_damaged_files_is_refused(name) -> None:
    assert readers.judged(FOUND[name], {}) == "refused"


@pytest.mark.parametrize("line", [b'{"type":[],"f":"read"}\n', b'{"type":"ok","f":[]}\n'])
def test_so_is_an_event_without_a_process_that_has_a_list_for_a_word(line) -> None:
    assert readers.judged(line, {"format": "jepsen-json"}) == "refused"


def test_a_last_line_that_is_too_long_is_not_blamed_on_the_one_before_it() -> None:
    text = writes(LOG, b"1") + b"INFO  jepsen.core - Run complete\n" + b"x" * 300
    assert readers.judged(text, {"limits": Limits(line_bytes_max=200)}) == "refused"


def test_a_long_word_in_a_last_line_without_an_end_and_a_comma_too_many_are_read_alike() -> None:
    assert readers.judged(writes(LOG, b'"%b"' % (b"a" * 300_000)).rstrip(), {}) == "read"
    assert (
        readers.judged(b"[\n%b]" % writes(JSON, b"1", b"2").replace(b"\n", b",\n").replace(b"\n", b"\n,", 2), {})
        == "read"
    )


def test_half_of_a_surrogate_pair_is_named_in_the_message() -> None:
    with pytest.raises(MalformedHistory, match="unknown type"):
        DEFAULT_OPTIONS.read_stream(
            io.BytesIO(EDN % (b"invoke", b"1") + b"{:process 0, :type \\ud800, :f :read}\n"), ""
        )


def test_every_spelling_of_a_string_is_one_value() -> None:
    characters = [*map(chr, range(0x30)), "\\", "\x7f", "é", "\u2028"]
    spellings = [json.dumps(f"a{each}b", ensure_ascii=False).encode() for each in (*characters, "😀")]
    spellings += [b'"a\\u%04Xb"' % ord(each) for each in characters] + [rb'"a\/b"', rb'"a\ud83d\ude00b"']
    by_core = writes(JSON, *[b"1"] * 9, *spellings)
    by_python = writes(JSON.replace(b"}", b',"latency":1.5}'), *spellings)
    history = DEFAULT_OPTIONS.read_stream(io.BytesIO(by_core + by_python), "strings")
    assert [each.argument for each in history.operations[9:]] == 2 * [*map(json.loads, spellings)]
    assert len(history.columns.values) == len({*history.columns.values})


@pytest.mark.parametrize("text", [rb"\ud83d", rb"\ude00", rb"\ud83d\u0061", rb"\u+061", rb"\u6", rb"\x", b"\\", b"\t"])
def test_an_invalid_escape_is_refused(text) -> None:
    assert readers.judged(writes(JSON, *[b'"a"'] * 9, b'"%b"' % text, b"1"), {}) == "refused"
