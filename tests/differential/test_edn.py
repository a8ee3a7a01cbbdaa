"""Plain EDN as JSON: where the native core has an answer, it is that of the reader in Python."""

from __future__ import annotations

import msgspec
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from upheld import native
from upheld.histories.formats.parsing.edn import EdnReader
from upheld.histories.values import freeze, same

pytestmark = pytest.mark.skipif(native.core is None, reason="the native core is not there")

WORDS = (
    ":a", ":a/b", ":nil", "nil", "true", "false", "0", "-0", "7", "007", "-12", "+3", "3N", "1.5", "1/2", '"a"', '"b c"',
    '"\\n"', '"é\u2028"', '"\t"', "{", "}", "[", "]", "(", ")", "#{", "#_", "#inst", "#jepsen.history.Op", "\\a", ";", "\x0b",
)  # fmt: skip

plain = st.recursive(
    st.sampled_from([word for word in WORDS if word[0] in ':"ntf0-7']),
    lambda inner: (
        st.lists(inner, max_size=3).map(lambda items: f"[{' '.join(items)}]")
        | st.lists(st.tuples(st.sampled_from([":a", '"a"', ":b", "7", '"7"', ":c/d"]), inner), max_size=3).map(
            lambda items: f"{{{', '.join(f'{name} {value}' for name, value in items)}}}"
        )
    ),
)


@given(plain | st.lists(st.sampled_from(WORDS) | plain, max_size=6).map(" ".join) | st.text(max_size=6))
@example("#jepsen.history.Op{:type :ok, :value (1 [nil])}\n{:a 1}")
@pytest.mark.slow
def test_forms_that_are_plain(text: str) -> None:
    assert native.core is not None
    told = native.core.edn_as_json(text)
    if told is None:
        return
    reader = EdnReader(depth_max=99)
    assert same(freeze(msgspec.json.decode(told)), tuple(reader.feed(text)))
    assert not reader.is_open
