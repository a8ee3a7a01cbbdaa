"""The digest of the code changes with everything that a run can import, and with nothing else."""

from __future__ import annotations

import os
import py_compile
import sys
from base64 import urlsafe_b64encode
from collections.abc import Callable, Iterator, Mapping
from hashlib import sha256
from pathlib import Path

import pytest

from upheld.harness.campaigns.executors import Job, Local
from upheld.harness.campaigns.source import code_digest, load_user_code
from upheld.histories.errors import UsageError
from upheld.usercode.loading import import_code
from upheld.usercode.packages import identify_package

PROJECT = {
    "checks/beside.py": "NUMBER = 1\n",
    "src/elsewhere.py": "NUMBER = 1\n",
    "src/parts/__init__.py": "",
    "src/parts/outer.py": "from .spaced import inner\n",
    "src/parts/spaced/inner.py": "NUMBER = 1\n",
    "site-packages/installed/__init__.py": "",
    "site-packages/installed-1.0.dist-info/METADATA": "Name: installed\nVersion: 1.0\n",
    "site-packages/installed-1.0.dist-info/top_level.txt": "installed\n",
}
METADATA = "site-packages/installed-1.0.dist-info/METADATA"

Start = Callable[[Mapping[str, str]], str]


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Write the project with these changes to a new folder, forget its modules, and return its main file."""
    from upheld.usercode.packages import package_versions

    original_path = list(sys.path)

    def forget() -> None:
        package_versions.cache_clear()
        for name, module in list(sys.modules.items()):
            if name.startswith("parts") or str(tmp_path) in str(getattr(module, "__dict__", {}).get("__file__")):
                del sys.modules[name]

    def write(changes: Mapping[str, str]) -> str:
        forget()
        root = tmp_path / str(len(list(tmp_path.iterdir())))
        for name, text in {**PROJECT, **changes}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        monkeypatch.setattr(sys, "path", [*original_path, str(root / "src"), str(root / "site-packages")])
        return str(root / "checks" / "tested.py")

    yield write
    forget()


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("source", "edited", "matters"),
    [
        pytest.param("", "checks/tested.py", True, id="the file itself"),
        pytest.param("from beside import NUMBER", "checks/beside.py", True, id="a value from a neighbor"),
        pytest.param("import elsewhere", "src/elsewhere.py", True, id="another folder"),
        pytest.param("def f():\n  import elsewhere", "src/elsewhere.py", True, id="inside a function"),
        pytest.param("def f():\n  import parts.outer", "src/parts/__init__.py", True, id="a parent package"),
        pytest.param("def f():\n  import parts.outer", "src/parts/spaced/inner.py", True, id="a relative import"),
        pytest.param("def f():\n  __import__('elsewhere')", "src/elsewhere.py", True, id="a literal name"),
        pytest.param("__import__('else' + 'where')", "src/elsewhere.py", True, id="a computed name"),
        pytest.param("def f(n):\n  __import__(n)", "checks/beside.py", True, id="a name computed in a run"),
        pytest.param("import installed", METADATA, True, id="the version of a package"),
        pytest.param("", METADATA, False, id="the version of an unused package"),
        pytest.param("import installed", "site-packages/installed/__init__.py", True, id="a file of a package"),
        pytest.param("import elsewhere", "checks/beside.py", False, id="an unused neighbor"),
        pytest.param("if __name__ == '__main__':\n  import beside", "checks/beside.py", False, id="a main block"),
    ],
)
def test_an_edit_changes_the_digest_if_it_matters(start: Start, source: str, edited: str, *, matters: bool) -> None:
    files = {**PROJECT, "checks/tested.py": source}
    before = code_digest([start(files)])
    text = files[edited].replace("1.0", "2.0") if edited == METADATA else files[edited] + "\n# edited"
    assert (code_digest([start({**files, edited: text})]) != before) == matters


def test_a_package_has_the_version_whose_files_are_installed(tmp_path) -> None:
    def identify(folder, source, *more):
        for version in "12":
            metadata = tmp_path / folder / f"mine-{version}.dist-info"
            metadata.mkdir(parents=True)
            digest = urlsafe_b64encode(sha256(f"N = {version}".encode()).digest()).decode().rstrip("=")
            (metadata / "METADATA").write_text(f"Name: mine\nVersion: {version}\n")
            (metadata / "RECORD").write_text(f"mine.py,sha256={digest},5\n")
            for name in more:
                (metadata / name).write_text("{}")
        (tmp_path / folder / "mine.py").write_text(source)
        return identify_package("mine", tmp_path / folder / "mine.py")

    assert (identify("old", "N = 1"), identify("upgraded", "N = 2")) == ("1", "2")
    others = {identify("edited", "N = 3"), identify("again", "N = 4"), identify("local", "N = 1", "direct_url.json")}
    assert [each.startswith("1 or 2 with the files ") for each in others] == [True] * 3


def test_the_digest_does_not_depend_on_what_the_process_has_imported(start: Start) -> None:
    main = start({"checks/tested.py": "def f():\n  import parts.outer"})
    before = code_digest([main])
    import_code(main).f()
    import_code("elsewhere")
    assert code_digest([main]) == before


def test_an_edit_after_the_import_is_not_taken_for_the_code_that_runs(start: Start) -> None:
    main = start({"checks/tested.py": "import beside"})
    before = code_digest([main])
    Path(main).with_name("beside.py").write_text("NUMBER = 2\n")
    assert code_digest([main]) == before
    with pytest.raises(UsageError, match=r"beside\.py has changed since it was imported"):
        load_user_code([main]).require_unchanged()


def test_bytecode_from_before_an_edit_of_the_same_size_and_time_is_not_used(start: Start) -> None:
    main = start({"checks/tested.py": "from beside import NUMBER"})
    beside = Path(main).with_name("beside.py")
    py_compile.compile(str(beside), invalidation_mode=py_compile.PycInvalidationMode.TIMESTAMP)
    status = beside.stat()
    beside.write_text("NUMBER = 2\n")
    os.utime(beside, ns=(status.st_atime_ns, status.st_mtime_ns))
    assert import_code(main).NUMBER == 2


@pytest.mark.slow
def test_an_edit_during_a_campaign_does_not_reach_a_worker(start: Start) -> None:
    main = start(
        {"checks/tested.py": "def number(seed):\n  import beside\n  return beside.NUMBER\ndef idle(seed): ..."}
    )
    code_digest([main])
    local = Local(1)
    try:
        local.submit(Job("idle", import_code(main).idle, [0]))
        list(local.completed())
        Path(main).with_name("beside.py").write_text("NUMBER = 2\n")
        local.submit(Job("number", import_code(main).number, [0]))
        assert [each.result for each in local.completed()] == [1]
    finally:
        local.cancel()
