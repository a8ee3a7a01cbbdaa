"""`--model file.py:Model`: a model of one's own, and what is said when it is none."""

from __future__ import annotations

from pathlib import Path

import pytest

LAMP = """
class Lamp:
    actions = frozenset({"flip"})

    def initial(self):
        return False

    def step(self, is_on, call):
        yield not is_on, is_on
"""
FLIPS = "0 invoke flip\n0 ok flip false\n1 invoke flip\n1 ok flip false\n"


def test_a_history_is_judged_and_drawn_by_it(upheld) -> None:
    Path("lamp.py").write_text(LAMP)
    Path("flips.txt").write_text(FLIPS)
    checked = upheld("check", "flips.txt", "--model", "lamp.py:Lamp")
    assert checked.status == 1
    assert "`upheld show flips.txt --model lamp.py:Lamp`" in checked.out
    assert "flip() must return true" in upheld("show", "flips.txt", "--model", "lamp.py:Lamp").out
    assert upheld("report", "flips.txt", "--model", "lamp.py:Lamp").status == 0
    assert "must return true" in Path("report.html").read_text()


@pytest.mark.parametrize("command", ["check", "show", "report"])
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("actions", "verbs", "lamp.py:Lamp is no model, since it has no `actions`"),
        ("def initial(self)", "def __init__(self, watts)", "cannot be made without arguments"),
        ("not is_on,", "1 + call.argument,", "lamp.py, line 9: the model raised TypeError"),
        ("not is_on,", "[not is_on],", "a state is hashable"),
        ("yield", "return", "`step` yields pairs"),
    ],
)
def test_a_mistake_in_it_is_told_in_a_sentence(command, right, wrong, said, upheld) -> None:
    Path("lamp.py").write_text(LAMP.replace(right, wrong))
    Path("flips.txt").write_text(FLIPS)
    result = upheld(command, "flips.txt", "--model", "lamp.py:Lamp")
    assert (result.status, len(result.err.splitlines())) == (2, 1)
    assert said in result.err
