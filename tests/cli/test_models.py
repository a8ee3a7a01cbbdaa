"""`--model file.py:Model`: a model of one's own, and what is said when it is none."""

from __future__ import annotations

from pathlib import Path

import pytest

from upheld.specs.objects import registry
from upheld.specs.objects.registry import add_model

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
    Path("lamp_model.py").write_text(LAMP)
    Path("flips.txt").write_text(FLIPS)
    checked = upheld("check", "flips.txt", "--model", "lamp_model.py:Lamp")
    assert checked.status == 1
    assert "`upheld show flips.txt --model lamp_model.py:Lamp`" in checked.out
    assert "flip() must return true" in upheld("show", "flips.txt", "--model", "lamp_model.py:Lamp").out
    assert upheld("report", "flips.txt", "--model", "lamp_model.py:Lamp").status == 0
    assert "must return true" in Path("report.html").read_text()


@pytest.mark.sampled
@pytest.mark.parametrize("command", ["check", "show", "report"])
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("actions", "verbs", "lamp_model.py:Lamp is not a model: it has no `actions`"),
        ("def initial(self)", "def __init__(self, watts)", "cannot be created without arguments"),
        ("not is_on,", "1 + call.argument,", "lamp_model.py, line 9: the model raised TypeError"),
        ("not is_on,", "[not is_on],", "states must be hashable"),
        ("yield", "return", "`step` must yield (state, result) pairs"),
    ],
)
def test_a_mistake_in_it_is_told_in_a_sentence(command, right, wrong, said, upheld) -> None:
    Path("lamp_model.py").write_text(LAMP.replace(right, wrong))
    Path("flips.txt").write_text(FLIPS)
    result = upheld(command, "flips.txt", "--model", "lamp_model.py:Lamp")
    assert (result.status, len(result.err.splitlines())) == (2, 1)
    assert said in result.err


LATCH = '''
from upheld.specs.model import Call
from upheld.specs.objects.base import BuiltinModel, CallMix, without_argument


def closed_again(stage):
    stage.call(0, "trip")
    stage.call(1, "probe", result=False)


class Latch(BuiltinModel):
    """A latch: `trip` opens it forever, and `probe` returns whether it is open."""

    name = "latch"
    actions = frozenset({"trip", "probe"})
    is_guessable = True
    synonyms = {"probe": ("is-open",)}
    call_mix = CallMix(random_call=lambda bits, key, *_: Call("probe" if bits & 7 else "trip", key), change=without_argument("trip"))
    anomalies = {"stale-read": closed_again}

    def initial(self):
        return False

    def step(self, state, call):
        yield (True, None) if call.action == "trip" else (state, state)
'''


def test_a_builtin_model_is_one_file_and_one_line(upheld, monkeypatch) -> None:
    Path("latch_model.py").write_text(LATCH)
    monkeypatch.syspath_prepend(Path.cwd())
    monkeypatch.setattr(registry, "_PATHS", [*registry._PATHS])
    add_model("latch_model:Latch")

    assert "A latch: `trip` opens it forever" in upheld("list", "models", "--json").out
    for options, status in (((), 0), (("--anomaly", "stale-read"), 1)):
        assert upheld("generate", "latch.jsonl", "--model", "latch", "--operations", "50", *options).status == 0
        assert upheld("check", "latch.jsonl").status == status
        assert upheld("check", "latch.jsonl", "--model", "latch").status == status
    Path("unnamed.txt").write_text("0 invoke trip\n0 ok trip null\n1 invoke isOpen\n1 ok isOpen false\n")
    guessed = upheld("check", "unnamed.txt", "--json")
    assert guessed.status == 1
    assert "the model latch was guessed from the actions isOpen, trip" in guessed.out


def test_builtin_models_have_distinct_names() -> None:
    assert len({*registry.MODELS}) == len(registry.MODELS)
