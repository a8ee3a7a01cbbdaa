"""A crash note contains the file and line of the `raise`, so the digests of saved runs depend on these lines."""

from pathlib import Path

import pytest

import upheld


@pytest.mark.parametrize(
    ("path", "line", "text"),
    [
        ("harness/programs/child.py", 133, 'raise Misbehaviour("node-exited"'),
        ("harness/programs/node.py", 57, 'raise Misbehaviour("not-started"'),
        ("harness/programs/node.py", 100, 'raise Misbehaviour("unknown-destination"'),
        ("harness/programs/node.py", 109, 'raise Misbehaviour("malformed-reply"'),
        ("harness/programs/protocol.py", 82, 'raise Misbehaviour("malformed-message"'),
        ("harness/simulator/network.py", 62, "raise LookupError("),
    ],
)
def test_a_raise_that_saved_runs_refer_to_stays_on_its_line(path, line, text):
    assert text in (Path(upheld.__file__).parent / path).read_text().splitlines()[line - 1]
