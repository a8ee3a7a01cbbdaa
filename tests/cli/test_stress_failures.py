"""Failures of `upheld stress`: their interleaving, saved files, replay and regression test."""

import json
import linecache
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from upheld import UsageError, stress
from upheld.harness.threads.reporting.rows import Row, fold_loops
from upheld.usercode.loading import load_object

STORED = Path(__file__).parents[1] / "stored"
THREADS = """
import threading

class Hits:
    def __init__(self):
        self._total, self._lock = 0, threading.Lock()

    def read(self):
        return self._total

    def add(self, amount: int):
        if True:
            self._total = self.read() + amount  # </td><script>\x1b[2J\"""
"""
TASKS = (
    THREADS.replace("threading", "asyncio")
    .replace("def add", "async def add")
    .replace("+ amount", "+ await asyncio.sleep(0, amount)")
)
ADD = {"thread": 0, "action": "add", "argument": 1}


@pytest.fixture(autouse=True)
def _imports(upheld, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", True)


def write_code(source, file="hits.py"):
    Path(file).write_text(source)
    linecache.checkcache()
    for name in [name for name in sys.modules if name.partition("_")[0] == "hits"]:
        del sys.modules[name]


def run_test(source):
    scope = {"__file__": str(Path("tests/test_hits.py").absolute())}
    exec(source, scope)
    scope["test_hits_under_concurrency"]()


@pytest.mark.slow
def test_a_saved_failure_opens_without_its_code(upheld):
    write_code(THREADS)
    found = upheld("stress", "hits.py:Hits").out
    assert "--as-test" in found
    Path("hits.py").unlink()
    assert upheld("report", "latest").status == 0
    page, shown = Path("report.html").read_text(encoding="utf-8"), upheld("show", "latest").out
    for text in (found, page, shown, upheld("show", "runs/latest/history.jsonl").out):
        assert "No sequential order" in text
        assert "hits.py:13" in text
        assert text.count("preempted in") == 1
        assert "\x1b" not in text
    assert "&lt;/td&gt;&lt;script&gt;" in page
    assert '<th scope="col">thread 1</th>' in page
    assert "refuted" in upheld("runs").out
    assert upheld("show", "latest", "--consistency", "sequential").status == 2
    for name in ("verdicts.json", "interleaving.json"):
        next(Path("runs/stress").iterdir()).joinpath(name).write_text("[{}]")
        result = upheld("show", "latest")
        assert (result.status, name in result.err) == (2, True)


def test_a_hang_of_an_earlier_release_is_shown_as_refuted(upheld):
    plan = {"factory": "gone.py:Hits", "model": "counter", "operations": [ADD], "anomaly": "hang"}
    Path("stress.json").write_text(json.dumps(plan))
    Path("history.jsonl").write_text('{"process":0,"type":"invoke","f":"add","value":1}\n')
    (verdict,) = json.loads(upheld("show", ".", "--json").out)["verdicts"]
    assert (verdict["verdict"], verdict["anomaly"]["kind"]) == ("refuted", "hang")


def test_a_loop_keeps_its_first_and_last_iteration():
    rows = fold_loops([Row("thread 0", "line", text) for text in "a" + "bc" * 1000 + "d"])
    assert [row.text for row in rows] == [*"abc", "the last 2 lines repeat 998 times", *"bcd"]


@pytest.mark.slow
def test_unrelated_lines_are_folded():
    write_code(THREADS.replace("if True:", "if True:" + "\n            len('')" * 30))
    result = stress("hits.py:Hits", "counter", threads=2, operations=1)
    text = "\n".join(result.verdict.anomaly.explanation)
    assert text.count("len('')") <= 2
    assert "... 30 lines" in text
    assert sum(row.text == "len('')" for row in result.interleaving) == 60


@pytest.mark.parametrize("model", [None, pytest.param("counter", marks=pytest.mark.long)])
@pytest.mark.parametrize(
    ("code", "edit", "fix"),
    [
        (THREADS, "if [self._lock.locked(), self._lock.locked(), self._lock.locked()]:", "with self._lock:"),
        pytest.param(
            TASKS,
            "if [await asyncio.sleep(1), await asyncio.sleep(0)]:",
            "async with self._lock:",
            marks=pytest.mark.long,
        ),
    ],
    ids=["threads", "tasks"],
)
@pytest.mark.slow
def test_a_regression_test_fails_until_the_race_is_fixed(code, edit, fix, model, upheld):
    write_code(code)
    source = stress("hits.py:Hits", model, store=Path("runs")).as_test()
    assert upheld("replay", "latest", "--as-test").out == source
    assert str(Path.cwd()) not in source
    for line in ("if True:", edit):
        write_code(code.replace("if True:", line))
        assert upheld("replay", "latest").status == 1
        with pytest.raises(AssertionError, match="Interleaving"):
            run_test(source)
    write_code(code.replace("if True:", fix))
    assert "no failure in" in upheld("replay", "latest").out
    shutil.rmtree("runs")
    run_test(source)
    write_code(code.replace("amount: int", "amount, other"))
    with pytest.raises((AssertionError, UsageError), match="TypeError"):
        run_test(source)


@pytest.mark.long
def test_a_plan_of_an_earlier_release_becomes_a_test(upheld):
    shutil.copytree(STORED / "kept/store/stress", "runs/stress", copy_function=shutil.copy)
    shutil.copytree(STORED / "programs/shop", "shop", copy_function=shutil.copy)
    source = upheld("replay", "Hits-01571317", "shop/hits.py:Hits", "--as-test").out
    with pytest.raises(AssertionError, match="refuted"):
        run_test(source)
    write_code(THREADS.replace("if True:", "with self._lock:"), "shop/hits.py")
    run_test(source)


@pytest.mark.long
def test_a_local_factory_can_be_replaced(upheld):
    write_code(THREADS)
    exec(THREADS, scope := {})
    result = stress(scope["Hits"], "counter", store=Path("runs"))
    with pytest.raises(UsageError, match="factory="):
        result.as_test()
    assert '"hits.py:Hits"' in result.as_test(factory="hits.py:Hits")
    assert [upheld("replay", "latest", *more).status for more in ((), ("hits.py:Hits",))] == [2, 1]


@pytest.mark.slow
def test_a_lambda_replays_unless_it_is_a_closure(upheld):
    write_code(THREADS + "def plain(): return lambda: Hits()\ndef closure(kind=Hits): return lambda: kind()")
    for name, status in (("plain", 1), ("closure", 2)):
        stress(load_object(f"hits.py:{name}")(), "counter", store=Path("runs"))
        assert upheld("replay", "latest").status == status


@pytest.mark.long
def test_a_run_has_the_same_name_in_any_folder():
    Path("other").mkdir()
    names = set()
    for file in ("hits.py", "other/hits.py"):
        write_code(THREADS, file)
        names.add(stress(f"{file}:Hits", "counter", store=Path("runs")).folder.name)
    assert len(names) == 1


@pytest.mark.sampled
@pytest.mark.parametrize("model", ["", "counter"])
@pytest.mark.parametrize(
    ("operations", "message"),
    [
        ([], "no operations"),
        ([{**ADD, "thread": -1}], "operations[0]: thread"),
        ([{**ADD, "thread": 10**9}], "operations[0]: thread"),
        ([{**ADD, "action": "subtract"}], "'subtract', which Hits does not have"),
        ([{**ADD, "action": "time.sleep", "argument": "long"}], "time.sleep takes"),
    ],
)
def test_a_damaged_plan_is_invalid_input(operations, message, model, upheld):
    write_code(THREADS)
    Path("stress.json").write_text(json.dumps({"factory": "hits.py:Hits", "model": model, "operations": operations}))
    result = upheld("replay", "stress.json")
    assert (result.status, result.out) == (2, "")
    assert message in result.err


PROJECT = {
    "pytest.ini": "[pytest]\npythonpath = src\n",
    "src/items.py": "import dataclasses\n@dataclasses.dataclass\nclass Item:\n    size: int\n",
    "src/depot/hits.py": THREADS,
    "src/depot/__init__.py": "from depot.hits import Hits\nclass Top(Hits): ...\n",
    "tests/test_all.py": """
import functools, pathlib, pytest, upheld
from depot import Hits, Top
from items import Item

class Basket(Hits):
    def add(self, item: Item):
        super().add(item.size)

def numbered(function):
    count = 0
    @functools.wraps(function)
    def wrapper(*args):
        nonlocal count
        count = abs(count) + 1
        return count
    return wrapper

def plain(key: int): ...

@numbered
def decorated(key: int): ...

class Sum:
    actions, acknowledgements = frozenset({"add", "read"}), {"add": None}
    def initial(self):
        return 0
    def step(self, state, call):
        yield (state + call.argument, None) if call.action == "add" else (state, state)

wrapped, instance, partial = numbered(plain), Hits(), functools.partial(Hits)

@pytest.mark.parametrize("target", [Hits, Top, Basket, decorated, wrapped, instance, partial])
def test_without_model(target):
    assert upheld.stress(target, store=pathlib.Path("runs")).replay

def test_with_model():
    assert upheld.stress(Hits, Sum(), store=pathlib.Path("runs")).replay
""",
}


@pytest.mark.long
@pytest.mark.parametrize("mode", ["prepend", "importlib"])
def test_failures_of_a_pytest_project_replay_after_a_move(mode, tmp_path):
    def run(*words, cwd=tmp_path):
        return subprocess.run([sys.executable, "-m", *words], cwd=cwd, capture_output=True, text=True, check=False)

    for name, text in PROJECT.items():
        Path("first", name).parent.mkdir(parents=True, exist_ok=True)
        Path("first", name).write_text(text)
    found = run("pytest", f"--import-mode={mode}", cwd="first")
    assert found.returncode == 0, found.stdout
    Path("first").rename("second")
    for number, folder in enumerate(Path("second/runs/stress").iterdir()):
        replayed = run("upheld", "replay", folder)
        assert (replayed.returncode, "another schedule" in replayed.stdout) == (1, False), replayed
        Path(f"second/tests/test_race_{number}.py").write_text(run("upheld", "replay", folder, "--as-test").stdout)
    Path("second").rename("third")
    shutil.rmtree("third/runs")
    Path("third/pytest.ini").write_text("[pytest]\n")
    out = run("pytest", "--tb=short", *Path("third/tests").glob("test_race_*")).stdout
    assert out.count("E   AssertionError: ✗ refuted") == 8, out
