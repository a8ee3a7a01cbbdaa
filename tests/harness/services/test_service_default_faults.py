"""The default faults find lost writes, and only the faults that the user names must have an effect."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from upheld import Budget, Plan, Service, UsageError
from upheld.claims.conformance.services import _budget
from upheld.claims.services.hints import SPLIT_HINT, hints_for
from upheld.harness.services.machines.transport import splits_writes
from upheld.harness.services.plans.faults import fault_settings, list_named
from upheld.services import DEFAULT_FAULTS

pytestmark = pytest.mark.linux("runs simulated services")

STORE = Path(__file__).parent / "programs/saving_store.py"
DEFAULT = ",".join(DEFAULT_FAULTS)
OTHERS = "partition,crash,pause,delay,loss,reset"


def describe(**options):
    return Service(lambda _: None, lambda _, __: None, **options)


def run(upheld, name, *options):
    return upheld("run", f"{STORE}:{name}", "--executor", "inline", *options)


@pytest.mark.parametrize(
    ("profile", "named", "is_optional"),
    [
        pytest.param(DEFAULT, "", True, id="default"),
        pytest.param(f"{DEFAULT},rot", "rot", True, id="added"),
        pytest.param(f"{DEFAULT},torn", "torn", False, id="a tear needs a power loss"),
        pytest.param(f"{OTHERS},power-loss", "", True, id="restart left out"),
        pytest.param("crash,power-loss", "crash,power-loss", False, id="own list"),
    ],
)
def test_named_faults(profile, named, is_optional):
    assert ",".join(list_named(profile)) == named
    assert ("optional_power_loss" in fault_settings(0, profile)) == is_optional


def test_a_suite_keeps_its_faults_unless_the_service_chooses_others():
    default = Budget(faults=frozenset({"crash", "duplication"}))
    for faults in (DEFAULT, OTHERS, f"{OTHERS},restart"):
        assert _budget(describe(faults=faults), default).faults == default.faults
    added = _budget(describe(faults=f"{DEFAULT},torn"), default).faults
    assert added == {"partition", "crash", "pause", "delay", "loss", "torn"}
    with pytest.raises(UsageError, match="a suite cannot inject restart"):
        _budget(describe(faults="restart"), default)


@pytest.mark.parametrize(
    ("command", "has_hint"), [("python go run", True), ("go run .", False), ("A=1 go run .", False)]
)
def test_split_writes_are_blamed_only_in_python(command, has_hint):
    service = Service.from_command(command, lambda call, server: None)
    plan = Plan(system="s", seed=next(filter(splits_writes, range(100))))
    hints = hints_for(service)(SimpleNamespace(plan=plan, fired={}), None)
    assert [each.text for each in hints] == [SPLIT_HINT] * has_hint


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "needs", "kept"), [("NO_SYNC", "a power loss", "restart"), ("FORGETS", "the SIGTERM", "power-loss")]
)
def test_a_failure_names_the_default_fault_that_it_needs(upheld, name, needs, kept):
    result = run(upheld, name, "--runs", "30")
    assert result.status == 1
    assert result.out.count("This failure needs") == 1
    assert f"This failure needs {needs}" in result.out
    assert f'faults="{OTHERS},{kept}"' in result.out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "options", "status", "text"),
    [
        pytest.param("C_CODE", (), 3, "a power loss only stopped the machine", id="invisible syncs by default"),
        pytest.param("C_CODE", ("--accept", "power-loss"), 0, "were invisible", id="invisible syncs if accepted"),
        pytest.param("C_CODE", ("--faults", "power-loss"), 3, "kept all files", id="invisible syncs if named"),
        pytest.param("NEVER_CRASHES", (), 0, "not tried: crash, restart, power-loss", id="no node may crash"),
        pytest.param("NO_FILE_TO_DAMAGE", (), 3, "these faults never had an effect: rot", id="no effect"),
        pytest.param("NO_FILE_TO_DAMAGE", ("--accept", "rot"), 0, "never had an effect", id="accepted"),
    ],
)
def test_a_fault_that_cannot_strike_prevents_a_pass_if_named_or_omitted(upheld, name, options, status, text):
    result = run(upheld, name, "--runs", "5", *options)
    assert result.status == status, result.out
    assert text in " ".join(result.out.split())
