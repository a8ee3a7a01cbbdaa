"""The forms in which Python code names a system, and the errors for anything else."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from upheld import Plan, UsageError
from upheld.claims.cap import feed
from upheld.claims.naming import find_system, resolve_system
from upheld.usercode.loading import load_module

HERE = Path(__file__).parent.resolve()
COUNTER = HERE / "systems.py"
SERVICE = HERE / "tiny_service.py"


@pytest.mark.parametrize("name", ["feed", feed, feed.SYSTEM, feed.__name__, f"{feed.__name__}:SYSTEM"], ids=range(5))
def test_every_form_finds_a_built_in_system_and_its_claims(name: Any) -> None:
    found = find_system(name)
    assert found.system is feed.SYSTEM
    assert (found.origin, found.module) == (feed.__name__, "")
    assert found.registry.claims_of("feed")


def test_every_form_finds_the_system_of_a_file_and_its_claims() -> None:
    module = load_module(str(COUNTER))
    for name in ("systems.py", Path("systems.py"), COUNTER, "systems.py:SYSTEM", module, module.SYSTEM):
        found = find_system(name, HERE)
        assert found.system is module.SYSTEM
        assert found.require_origin() == found.module == str(COUNTER)
        assert found.registry.claims_of(found.system.name) == module.CLAIMS


def test_every_form_finds_a_service() -> None:
    for name in (SERVICE, f"{SERVICE}:SERVICE", load_module(str(SERVICE)).SERVICE):
        assert find_system(name).origin == f"{SERVICE}:SERVICE"


def test_a_suite_builds_a_system_around_a_file() -> None:
    assert resolve_system("examples/suites/raft.py@raft", HERE.parents[1]).name == "raft-as-raft"


def test_a_system_outside_a_module_has_no_origin() -> None:
    local = replace(feed.SYSTEM, name="local")
    found = find_system(local)
    assert found.system is local
    assert found.module == ""
    with pytest.raises(UsageError, match="must be named SYSTEM"):
        found.require_origin()


def test_a_file_may_define_a_second_system(tmp_path: Path) -> None:
    (tmp_path / "two.py").write_text(
        "from dataclasses import replace\n"
        "from upheld.claims.cap import feed\n"
        "SYSTEM = replace(feed.SYSTEM, name='first')\n"
        "OTHER = replace(feed.SYSTEM, name='second')\n"
    )
    assert resolve_system("two.py", tmp_path).name == "first"
    assert resolve_system("two.py:OTHER", tmp_path).name == "second"


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        pytest.param("fed", "there is no system 'fed'; did you mean feed", id="misspelled name"),
        pytest.param("absent.py", "no such file", id="missing file"),
        pytest.param("systems.py:SYSTM", "has no system 'SYSTM'; did you mean SYSTEM", id="misspelled variable"),
        pytest.param("systems.py:CLAIMS", "is an object of type tuple, not a system", id="other variable"),
        pytest.param(dict, "got the class dict; .* conformance suite", id="class"),
        pytest.param(Plan(system="feed"), "expected a system, got a plan", id="plan"),
        pytest.param(None, "expected a system, got None", id="nothing"),
    ],
)
def test_a_wrong_argument_is_explained(wrong: Any, message: str) -> None:
    with pytest.raises(UsageError, match=message):
        resolve_system(wrong, HERE)
