"""What each command prints on a terminal of 80 and of 160 columns: at most a page, and no word is broken.

`pytest tests/cli/test_screens.py --rewrite` writes the files anew; the table below is all that decides what they hold.
"""

from __future__ import annotations

import io
import os
import re
import shlex
import shutil
import sys
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from upheld import cli

LAMP = Path(__file__).resolve().parents[1] / "stored" / "programs" / "lamp.py"
WIDTHS = (80, 160)
LINES_MAX = 40
NUMBERED = re.compile(r"-[0-9a-f]{8,}\b")
"""Names of runs that hang on where their folder lies."""

WHEEL = """\
from upheld import Anomaly, Claim, Examination, Refuted, Upheld


def look(variant, mutants):
    return {}


CLAIMS = (Claim(id="wheel.round", kind="always", statement="The wheel is round.", by=Examination(examine=look)),)
"""

FILES = {
    "stale.txt": "0 invoke put x: 7\n0 ok put\n1 invoke get x:\n1 ok get x: null\n",
    "fine.txt": "0 invoke put x: 7\n0 ok put\n1 invoke get x:\n1 ok get x: 7\n",
    "strange.txt": "0 invoke juggle 3\n0 ok juggle\n",
    "shared.py": "class Box:\n    def __init__(self):\n        self.value = 0\n\n    def read(self):\n"
    "        return self.value\n\n    def add(self, amount):\n        self.value = self.read() + amount\n",
    "deaf.py": "import json, sys\nfor m in map(json.loads, sys.stdin):\n"
    "    body = {'type': m['body']['type'] + '_ok', 'in_reply_to': m['body']['msg_id']}\n"
    "    body |= {'echo': 'what?'} if 'echo' in m['body'] else {}\n"
    "    print(json.dumps({'src': m['dest'], 'dest': m['src'], 'body': body}), '{\"done\": true}', sep='\\n', flush=True)\n",
    "round.py": WHEEL.format("Upheld()"),
    "square.py": WHEEL.format('Refuted(Anomaly("corners", ("It has 4 corners.",)))'),
}
RUN = "run lamp.py --mutant dark --claim lamp.linearizable"

SCREENS = {
    "check-refuted": "check stale.txt",
    "check-upheld": "check fine.txt",
    "check-undecided": "check strange.txt",
    "check-many": "check .",
    "show-refuted": "show stale.txt",
    "show-upheld": "show fine.txt",
    "show-run": "show latest",
    "report": "report latest",
    "run-refuted": RUN,
    "run-upheld": "run lamp.py --claim lamp.linearizable --runs 3",
    "exhaust-refuted": "exhaust transactions --mutant aborts-while-prepared",
    "exhaust-upheld": "exhaust lamp.py --claim lamp.linearizable",
    "verify-refuted": "verify square.py",
    "verify-upheld": "verify round.py",
    "replay-refuted": "replay latest",
    "stress-refuted": "stress shared.py:Box --model counter",
    "stress-upheld": "stress queue:Queue --model queue --call enqueue=put --call dequeue=get_nowait --runs 2",
    "stress-details": "stress queue:Queue --model queue --call enqueue=put --call dequeue=get_nowait --runs 2 --details",
    "maelstrom-refuted": "maelstrom -w echo --bin 'python3 -S deaf.py' --node-count 1 --time-limit 1",
    "runs": "runs",
    "convert": "convert stale.txt stale.edn",
    "generate": "generate --operations 3",
    "examples": "examples",
    "explain-model": "explain causal.convergence",
    "explain-anomaly": "explain stale-read",
    "explain-claim": "explain raft.durable",
    "explain-mutant": "explain votes-twice",
    **{
        f"list-{what}": f"list {what}"
        for what in (
            "systems",
            "claims",
            "models",
            "consistency",
            "faults",
            "profiles",
            "workloads",
            "mutants",
            "formats",
        )
    },
    "list-mutants-of-one": "list mutants chat",
    "spec-list": "spec list",
    "spec-show": "spec show raft",
    "spec-refuted": "spec explore two-phase --mutant commits-early",
    "spec-upheld": "spec explore paxos --bounds ballots=1",
    "overview": "--help",
}


MARKS = {"maelstrom-refuted": pytest.mark.posix("runs a Maelstrom node")}


class Terminal(io.TextIOWrapper):
    """A standard output that somebody looks at."""

    def __init__(self) -> None:
        super().__init__(io.BytesIO(), encoding="utf-8")

    def isatty(self) -> bool:
        return True


@cache  # the folder is made with one of them
def screen(command: str, width: int) -> str:
    """What a command prints on a terminal of so many columns."""
    with pytest.MonkeyPatch.context() as patch:
        for name, value in {"COLUMNS": width, "LINES": LINES_MAX, "TERM": "xterm", "NO_COLOR": 1}.items():
            patch.setenv(name, str(value))
        patch.delenv("UPHELD_STORE", raising=False)
        patch.setattr(sys, "argv", ["upheld", *shlex.split(command)])
        patch.setattr(sys, "stdout", Terminal())
        with pytest.raises(SystemExit):
            cli.main()
        sys.stdout.seek(0)
        text = re.sub(r"queue\.py:\d+", "queue.py:100", sys.stdout.read())  # it depends on the version of Python
        return NUMBERED.sub("-0123abcd", text).replace(os.sep, "/")


@pytest.fixture(scope="module")
def folder(one_process: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A folder with histories, systems, and one run."""
    path = tmp_path_factory.mktemp("screens")
    screen.cache_clear()  # a worker may come back to this module
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(path)
        for name, text in FILES.items():
            Path(name).write_text(text)
        shutil.copy(LAMP, "lamp.py")
        screen(RUN, 80)
        yield path


@pytest.mark.parametrize("name", [pytest.param(name, marks=MARKS.get(name, ())) for name in SCREENS])
@pytest.mark.sampled
def test_a_command_fits_the_terminal_and_breaks_no_word(
    name: str, folder: Path, tmp_path: Path, golden: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    shutil.copytree(folder, tmp_path, symlinks=True, dirs_exist_ok=True)  # so that no command sees what another left
    monkeypatch.chdir(tmp_path)
    shown = {width: screen(SCREENS[name], width) for width in WIDTHS}
    told = [f"{f' {width} columns ':=^{width}}\n{text}" for width, text in shown.items()]
    golden(f"screens/{name}.txt", "".join(told if shown[80] != shown[160] else [shown[80]]))
    assert max(len(text.splitlines()) for text in shown.values()) <= LINES_MAX
    narrow, wide = ({word.strip(":,") for word in shown[width].split()} for width in WIDTHS)
    assert narrow <= wide | {"…", "not"}  # a word that is broken stands nowhere in the wide one
