"""File names, saved locations and code digests are the same on every platform."""

import importlib.util
import json
import ntpath
import os
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from upheld.claims.digests import file_digest
from upheld.harness.campaigns.store import Store
from upheld.harness.modules import split_origin
from upheld.platforms import paths
from upheld.platforms.paths import portable_name, relative_path
from upheld.usercode import ownership
from upheld.usercode.digests import find_user_code
from upheld.usercode.loading import split_source
from upheld.usercode.packages import identify_package

CHECKOUT = Path(__file__).resolve().parents[2]
WINDOWS_FILES = [r"C:\work\node.py", "C:/work/node.py", r".\node.py", r"\\host\share\node.py"]
INVALID_NAMES = [
    *(f"a{each}b" for each in '<>:"/\\|?*\n\udc80'),
    "nul",
    "CON.txt",
    "Com1",
    "a.",
    "a ",
    "..",
    "",
    "é" * 128,
]


@pytest.mark.parametrize("file", WINDOWS_FILES)
def test_a_windows_path_is_not_split_at_its_drive(file):
    assert split_source(file) == split_origin(file) == (file, "")
    assert split_source(f"{file}:Store") == (file, "Store")
    assert split_origin(f"{file}:Store@raft") == (file, ":Store@raft")


def test_a_specification_is_loaded_from_a_path_with_a_colon(tmp_path):
    from upheld.harness.model_based.specifications import load_python

    file = tmp_path / ("" if sys.platform == "win32" else "C:") / "two_phases.py"
    file.parent.mkdir(exist_ok=True)
    file.write_bytes(b"raise KeyError('imported')")
    for source in (str(file), f"{file}:SPEC"):
        with pytest.raises(Exception, match="cannot be imported: KeyError: 'imported'"):
            load_python(source, Path(), "", {})


def test_a_saved_path_has_forward_slashes(tmp_path):
    assert relative_path(tmp_path / "code" / "node.py", tmp_path / "runs") == "../code/node.py"


def test_a_path_on_another_drive_stays_absolute(monkeypatch):
    monkeypatch.setattr(paths, "os", SimpleNamespace(path=ntpath))
    folder = SimpleNamespace(resolve=lambda: r"C:\runs")
    assert relative_path("D:/code/node.py", folder).endswith("D:/code/node.py")


@pytest.mark.parametrize("name", ["reference+a-cell.safe-3", "Größe 1", "console", ".x", "a" * 255])
def test_a_valid_name_is_kept(name):
    assert portable_name(name) == name


def test_invalid_names_become_valid_and_stay_distinct(tmp_path):
    names = [portable_name(name) for name in INVALID_NAMES]
    assert set(names).isdisjoint(INVALID_NAMES)
    assert [portable_name(name) for name in names] == names
    for name in names:
        (tmp_path / name).mkdir()
    assert sorted(os.listdir(tmp_path)) == sorted(names)  # noqa: PTH208  # the names are compared


def test_the_store_uses_portable_names(tmp_path):
    folder = Store(tmp_path).write("aux", "x<y/z", {}, world="simulator")
    assert folder == tmp_path / portable_name("aux") / portable_name("x<y/z")


def test_runs_whose_names_differ_in_case_are_both_kept(tmp_path):
    first, second, again = (
        Store(tmp_path).write("s", name, {}, world="simulator") for name in ("safe", "Safe", "Safe")
    )
    assert first.name == "safe" != second.name.lower()
    assert again == second


def test_the_repository_can_be_checked_out_on_every_platform():
    try:
        files = subprocess.check_output(["git", "ls-files", "-z"], cwd=CHECKOUT).decode().split("\0")[:-1]
    except OSError, subprocess.CalledProcessError:
        pytest.skip("needs git and its checkout")
    assert [name for name in {part for file in files for part in file.split("/")} if portable_name(name) != name] == []
    assert len(set(map(str.casefold, files))) == len(set(files))


@pytest.mark.parametrize("module", ["json", "select", "unicodedata"])
def test_modules_of_the_standard_library_are_not_user_code(module):
    origin = importlib.util.find_spec(module).origin
    assert origin == "built-in" or ownership.owner(origin) == "stdlib"


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        pytest.param(r"C:\Python\LIB\json\decoder.py", "stdlib", id="other case"),
        pytest.param("C:/Python/Lib/Site-Packages/redis.py", "library", id="forward slashes"),
        pytest.param(r"C:/Code/upheld\usercode\ownership.py", "upheld", id="mixed separators"),
        pytest.param(r"C:\Python\Library.py", "user", id="similar name"),
    ],
)
def test_the_owner_of_a_windows_path(monkeypatch, file, expected):
    with monkeypatch.context() as patched:
        patched.setattr(ownership, "os", SimpleNamespace(path=ntpath, sep="\\"))
        patched.setattr(ownership, "_STDLIB", ("c:\\python\\lib\\",))
        patched.setattr(ownership, "_ROOT", "c:\\code\\upheld\\")
        assert ownership.owner(file) == expected


def test_digests_of_code_do_not_depend_on_line_ends(tmp_path):
    def digests(folder, source):
        file = tmp_path / folder / "node.py"
        file.parent.mkdir()
        file.write_bytes(source)
        return find_user_code([str(file)]).digest, file_digest(file), identify_package("node", file)

    source = b'TEXT = """a\nb"""\n'
    original = digests("lf", source)
    assert digests("crlf", source.replace(b"\n", b"\r\n")) == original
    assert set(digests("edited", source.replace(b"a", b"c"))).isdisjoint(original)


@pytest.mark.slow
def test_a_failure_with_awkward_names_replays_after_line_ends_change(upheld, tmp_path):
    source = (
        (CHECKOUT / "examples" / "cell.py").read_text(encoding="utf-8").replace('"cell.linearizable"', '"cell.a<b"')
    )
    file = tmp_path / "my work" / "awkward_cell.py"
    file.parent.mkdir()
    file.write_text(source, encoding="utf-8", newline="\n")
    assert upheld("run", file, "--variant", "as-written").status == 1
    (plan,) = tmp_path.glob("runs/cell/*a_b*/plan.json")
    assert json.loads(plan.read_bytes())["module"] == "../../../my work/awkward_cell.py"
    for each in (file, *plan.parent.iterdir()):
        assert b"\r" not in each.read_bytes()
        each.write_bytes(each.read_bytes().replace(b"\n", b"\r\n"))
    replayed = subprocess.run(
        [sys.executable, "-m", "upheld", "replay", plan, "--json"], capture_output=True, check=False
    )
    result = json.loads(replayed.stdout)
    assert (replayed.returncode, result["digest"], replayed.stderr.count(b"changed")) == (1, result["expected"], 0)
