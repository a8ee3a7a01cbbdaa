"""A value that is too wide for its row loses whole fields, and keeps those that tell something."""

import pytest

from upheld.reports.compact_values import compact
from upheld.reports.salient_fields import fit_value
from upheld.reports.step_rows import Row, StepRows
from upheld.reports.text import width_of

APPEND = "Append(term=3, previous=4, entries=(Entry(term=3, key='x', value=9),))"
ENVELOPE = f"Envelope(source='n1', target='n2', trace=1234567890123456, reply=None, body={APPEND})"
PACKET = "{'src': 'n1', 'dest': 'n2', 'body': {'type': 'put', 'msg_id': 4, 'key': 'x', 'value': 9}}"
CUT = "Batch(msg_id=123456789012345678, items=(Item(key='a, (b', state=<Lock>), Item(key='c', value='abc..."


@pytest.mark.parametrize(
    ("text", "cited", "expected"),
    [
        pytest.param(ENVELOPE, (), "Envelope(body=Append, term=3, previous=4, …)", id="payload before envelope"),
        pytest.param(ENVELOPE, ('"x"', "9"), "Envelope(body=Append, key='x', value=9, …)", id="cited values"),
        pytest.param(PACKET, (), "{'type': 'put', 'key': 'x', 'value': 9, …}", id="JSON"),
        pytest.param(CUT, (), "Batch(key='a, (b', state=..., key='c', …)", id="cut off when recorded"),
        pytest.param("Reply(call_id=7, rows=(Row(key='a', value=1),))", (), "Reply(key='a', value=1)", id="all fit"),
        pytest.param("an edit", (), None, id="no value"),
    ],
)
def test_main_fields(text, cited, expected):
    assert fit_value(text, 44, cited=cited, addresses=("n1", "n2")) == expected


@pytest.mark.parametrize("text", [ENVELOPE, PACKET, CUT, f"Say(text='{'字' * 40}', to=(1, 2))", "(" * 300, "A(1, ]"])
def test_result_fits_any_width(text):
    for width in range(-1, 90):
        value = fit_value(text, width)
        assert value is None or width_of(value) <= width


def test_only_a_row_that_is_too_wide_loses_fields():
    rows = [Row(f"{' ' * 56}n2 ← {compact(ENVELOPE)}", value=ENVELOPE, addresses=("n1", "n2"))]
    rows.append(Row(f"n2 ← {compact(APPEND)}", value=APPEND))
    wide, narrow = StepRows(rows, is_shortened=True).unbroken()
    assert wide.endswith("n2 ← Envelope(body=Append, term=3, …)")
    assert narrow == rows[1].text
