"""Every test runs in a tox environment, and every named environment runs in a workflow."""

import re
import sys
import tomllib
from configparser import ConfigParser
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
WORKFLOWS = ROOT / ".github" / "workflows"
NOT_RUN = {".pkg": "builds the wheel for the others"}


@pytest.mark.skipif(not WORKFLOWS.is_dir(), reason="the sdist has no workflows")
def test_every_environment_runs_for_each_change_or_weekly() -> None:
    sections = re.findall(r"^\[testenv:\{?(.+?)\}?\]$", (ROOT / "tox.ini").read_text(), re.MULTILINE)
    named = {name for section in sections for name in section.split(",")}
    selections = re.findall(r"run: tox -e (\S+)", (WORKFLOWS / "ci.yml").read_text())
    for_each_change = {name for selection in selections for name in selection.split(",")}
    (matrix,) = re.findall(r"environment:\n((?: +- \S+\n)+)", (WORKFLOWS / "weekly.yml").read_text())
    weekly = re.findall(r"- (\S+)", matrix)
    assert {*for_each_change, *weekly} == named - NOT_RUN.keys()


@pytest.fixture(scope="module")
def tox() -> ConfigParser:
    config = ConfigParser(interpolation=None)
    config.read(ROOT / "tox.ini", encoding="utf-8")
    return config


def names_path(commands: str, path: Path) -> bool:
    """Return whether the commands name this path, or a folder below `tests` that contains it."""
    return any(path.is_relative_to(ROOT / named) for named in re.findall(r"tests/[^\s:]+", commands))


def test_every_folder_that_pytest_leaves_out_has_an_environment(tox: ConfigParser) -> None:
    commands = " ".join(section.get("commands", "") for section in tox.values())
    patterns = tox["pytest"]["norecursedirs"].split()
    for folder in {path.parent for path in (ROOT / "tests").rglob("test_*.py")}:
        relative = folder.relative_to(ROOT)
        enclosing = (relative, *relative.parents)
        if any(each.match(pattern) for each in enclosing for pattern in patterns):
            assert names_path(commands, folder), f"no tox environment runs {folder}"


def test_every_package_that_a_test_skips_without_is_installed_for_it(tox: ConfigParser) -> None:
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]

    def is_installed_for(package: str, path: Path) -> bool:
        for name, section in tox.items():
            requirements = [section.get("deps", "")]
            for extra in section.get("extras", "").split():
                requirements += extras[extra]
            runs_file = name == "testenv" or names_path(section.get("commands", ""), path)
            if runs_file and re.search(rf"\b{re.escape(package)}\b", " ".join(requirements)):
                return True
        return False

    for path in (ROOT / "tests").rglob("test_*.py"):
        for package in re.findall(r'''(?:importorskip|find_spec)\("([\w.]+)"''', path.read_text()):
            if package not in sys.stdlib_module_names:
                assert is_installed_for(package, path), f"no tox environment runs {path} with {package}"


def test_every_crate_gets_clippy_and_runs_its_unit_tests(tox: ConfigParser) -> None:
    commands = tox["testenv:rust"]["commands"]
    for manifest in (ROOT / "native" / "Cargo.toml", *ROOT.glob("native/*/Cargo.toml")):
        option = f"--manifest-path {manifest.relative_to(ROOT).as_posix()}"
        assert re.search(f"cargo clippy .*{option}", commands)
        if any("#[test]" in path.read_text() for path in manifest.parent.glob("src/**/*.rs")):
            assert re.search(f"cargo test .*{option}", commands)
