"""Compressed files that expand too much, and files in no known format, are refused quickly."""

from __future__ import annotations

import bz2
import gzip
import io
import lzma
import random
import time
import zipfile
from collections.abc import Callable
from compression import zstd
from pathlib import Path

import pytest

from upheld import MalformedHistory, read_history
from upheld.histories.formats.codec import PartialHistory
from upheld.histories.io.limits import Limits
from upheld.histories.loading.directories import find_histories
from upheld.histories.loading.options import ReadingOptions

OPERATION = b'{"process":0,"type":"invoke","f":"write","value":7}\n{"process":0,"type":"ok","f":"write"}\n'


def zipped(text: bytes) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("history.jsonl", text)
    return file.getvalue()


COMPRESSORS: dict[str, Callable[[bytes], bytes]] = {
    "gzip": gzip.compress,
    "xz": lambda text: lzma.compress(text, preset=0),
    "bzip2": bz2.compress,
    "zstd": zstd.compress,
    "zip": zipped,
}


@pytest.mark.parametrize("name", COMPRESSORS)
def test_expansion_is_limited_only_above_the_floor(name: str, tmp_path: Path) -> None:
    (path := tmp_path / "history").write_bytes(COMPRESSORS[name](OPERATION + (b" " * 4000 + b"\n") * 100))
    assert len(read_history(path, limits=Limits(expansion_max=10))) == 2
    assert len(read_history(path, limits=Limits(expansion_max=10**6, expansion_floor_bytes=1000))) == 2
    with pytest.raises(MalformedHistory, match=r"history: the compressed data expands.*--limit expansion=N"):
        read_history(path, limits=Limits(expansion_max=10, expansion_floor_bytes=100_000), lenient=True)


def test_a_bomb_of_valid_events_is_refused_before_they_are_parsed(monkeypatch: pytest.MonkeyPatch) -> None:
    drafts: list[PartialHistory] = []
    monkeypatch.setattr(ReadingOptions, "_configure", lambda _, draft: drafts.append(draft) or draft)
    bomb = gzip.compress(OPERATION * 10_000) * 2_000
    with pytest.raises(MalformedHistory, match="--limit expansion=N"):
        ReadingOptions().read_stream(io.BytesIO(bomb), "bomb")
    assert len(drafts[0]) < 100_000


def test_a_file_over_a_limit_is_not_skipped_in_a_directory(tmp_path: Path) -> None:
    (path := tmp_path / "history.gz").write_bytes(gzip.compress(OPERATION * 1000))
    assert find_histories(tmp_path, Limits(expansion_max=2, expansion_floor_bytes=100)) == [path]


SIZE = 1_200_000
UNRECOGNIZED: dict[str, tuple[bytes, bytes]] = {
    "one vector a line": (b"", b"[0\t:invoke\t:write\t[0 0]]\n[0\t:ok\t:write\t[0 0]]\n"),
    "a log that mentions invoking": (b"", b"2026-03-01 10:00:00 INFO started, will invoke handler a=1 b=2\n"),
    "prose": (b"", b"Then, we invoke the muse; it is long, and winding.\n"),
    "binary": (b"", random.Random(0).randbytes(1 << 16)),
    "minified JSON": (b'{"invoke":1,"process":2,', b'"a":[{'),
    "a document": (b'[{"numbers":[', b"1,"),
    "EDN lists": (b"{:a {:type :invoke} ", b":a [{:b 1}] "),
    "one line": (b"invoke", b"a"),
    "XML": (b"", b'<a b="invoke"><c d="1">x</c></a>\n'),
    "deep brackets": (b"", b"["),
    "one bracket a line": (b"invoke", b"[\n"),
    "another table": (b"a,b,c,d\n", b"1,invoke,3,4\n"),
}


@pytest.mark.parametrize("name", UNRECOGNIZED)
@pytest.mark.sampled
def test_an_unrecognized_file_is_refused_quickly(name: str) -> None:
    start, part = UNRECOGNIZED[name]
    stream, started = io.BytesIO(start + part * (SIZE // len(part))), time.process_time()
    with pytest.raises(MalformedHistory):
        ReadingOptions().read_stream(stream, name)
    assert time.process_time() - started < 1


@pytest.mark.parametrize(
    "text", [OPERATION, b"0 invoke write 7\n0 ok write\n", b"process,type,f,value\n0,invoke,write,7\n0,ok,write,\n"]
)
def test_a_history_is_found_after_a_long_banner(text: bytes) -> None:
    banner = b"".join(b"-- step %d, about to invoke, soon --\n" % number for number in range(1000))
    assert len(ReadingOptions(lenient=True).read_stream(io.BytesIO(banner + text), "file")) == 2
