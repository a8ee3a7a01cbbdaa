"""Splits strings that were built by appending back into their parts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from .... import native
from ....histories.values import Value
from .lists import Integers, Lists


def split_texts(values: Sequence[Value], parts: Integers, texts: Integers) -> Lists | None:
    """Return the parts of each text as indices into `values`. A text that cannot be split is its own single part.

    Returns None if a value is not a string, or if the split is ambiguous because a part is empty or a prefix of
    another.
    """
    if native.core is not None:
        try:
            pieces = native.core.split_texts(tuple(values), parts, texts)
        except UnicodeEncodeError:  # a lone surrogate, which Rust strings cannot hold
            return split_texts_python(values, parts, texts)
        return None if pieces is None else Lists(*pieces)
    return split_texts_python(values, parts, texts)


def split_texts_python(values: Sequence[Value], parts: Integers, texts: Integers) -> Lists | None:
    """Split texts in Python. This is the fallback and reference implementation of `split_texts`."""
    if not all(isinstance(values[code], str) for code in (*parts.tolist(), *texts.tolist())):
        return None
    codes = {str(values[code]): code for code in parts.tolist()}
    sizes = sorted({len(part) for part in codes})
    if "" in codes or any(part[:size] in codes for part in codes for size in sizes if size < len(part)):
        return None
    pieces = [_split(str(values[code]), codes, sizes) or [code] for code in texts.tolist()]
    elements = [element for each in pieces for element in each]
    return Lists(np.array(elements, dtype=np.int32), np.cumsum([0, *map(len, pieces)], dtype=np.int64))


def _split(text: str, codes: Mapping[str, int], sizes: Sequence[int]) -> list[int] | None:
    pieces, at = [], 0
    while at < len(text):
        part = next((part for size in sizes if (part := text[at : at + size]) in codes), None)
        if part is None:
            return None
        pieces.append(codes[part])
        at += len(part)
    return pieces
