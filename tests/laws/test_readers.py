"""Damaged files are a history or are refused, and the native reader makes of them what its twin does.

    UPHELD_LAWS=long pytest tests/laws/test_readers.py

reads 5,000 of each format.
"""

from __future__ import annotations

import io
import os
from random import Random

import pytest

from upheld import read_history, write_history
from upheld.histories.codecs import native_lines
from upheld.histories.errors import MalformedHistory
from upheld.histories.formats import WRITERS
from upheld.histories.reading import ReadingOptions
from upheld.specs.generation import Order, generate

FILES = 5_000 if os.environ.get("UPHELD_LAWS") == "long" else 60
BITS = (
    *rb'null nil true 1.0 -0 1e400 99999999999999999999 " \ \u0061 \ud800 [ ] { } , : # "index":3, "key":[1], "node":7,'.split(),
    *(b"\n", b"\r", b" ", b"\xff", b"\x00", b"[" * 300, b'"error":null,', b'"value":2,', b'"session":"s",'),
)


def damaged(text: bytes, dice: Random) -> bytes:
    for _ in range(dice.choice((1, 1, 2, 5))):
        at = dice.randrange(len(text))
        at = text.find(dice.choice((b":", b",", b" ")), at) + 1 if dice.random() < 0.6 else at
        text = text[:at] + dice.choice((*BITS, b"", text[at - 30 : at])) + text[at + dice.choice((0, 0, 1, 3, 20)) :]
    return text


def read(text: bytes):
    try:
        history = ReadingOptions().read_stream(io.BytesIO(text), "damaged")
    except MalformedHistory as problem:
        return str(problem)
    return history, list(history.lines), history.notes


@pytest.mark.parametrize("name", [writer.NAME for writer in WRITERS])
def test_a_damaged_file_is_read_the_same_with_the_native_core_and_without(name, tmp_path, monkeypatch) -> None:
    (tmp_path / "made").write_bytes(b"".join(generate(Order(model="kv", operations=8, keys=2, failing=0.2))))
    write_history(read_history(tmp_path / "made"), tmp_path / "whole", format=name)
    texts = [damaged((tmp_path / "whole").read_bytes(), Random(seed)) for seed in range(FILES)]
    found = [*map(read, texts)]
    assert {*map(type, found)} == {str, tuple}
    monkeypatch.setattr(native_lines, "code_lines", None)
    for text, natively in zip(texts, found, strict=True):
        assert read(text) == natively, text


def test_half_of_a_surrogate_pair_is_named_in_the_message() -> None:
    assert "unknown type" in read(b"{:process 0, :type :invoke, :f :read}\n{:process 0, :type \\ud800, :f :read}\n")
