"""What all tests share: how many examples a law gets, how long a test may take, recorded histories, the real command."""

from __future__ import annotations

import faulthandler
import gc
import io
import math
import os
import signal
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import FunctionType
from typing import Any
from weakref import WeakSet

import msgspec
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

sys.path.append(str(Path(__file__).parent / "lib"))
sys.path.append(str(Path(__file__).parents[1] / "benchmarks" / "lib"))

from sampling import BASE_SEED, CHOSEN_SEED, PROFILE, scale

settings.register_profile(
    "upheld",
    max_examples=scale(50, 20_000),
    deadline=None,
    derandomize=CHOSEN_SEED is None,
    database=None,
    print_blob=CHOSEN_SEED is not None,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("upheld")

SEED_LINE = "seed: the default" if CHOSEN_SEED is None else f"seed: UPHELD_SEED={CHOSEN_SEED}"

SMALL_DIVISOR = 5
"""The small size is the normal size divided by this."""

TIMES_LONGER = 12
"""The patience with a test that is marked `long`, and with laws that get many examples."""

PLATFORM_MARKERS = {"posix": ("Linux or macOS", sys.platform != "win32"), "linux": ("Linux", sys.platform == "linux")}
"""For each marker, the systems that it stands for, and whether this is one of them."""

NOT_IMPORTABLE: dict[str, tuple[str, str]] = {
    "executables": ("linux", "simulates Linux executables"),
    "harness/services/test_service_guards.py": ("linux", "uses seccomp and /proc"),
    "harness/services/test_service_network.py": ("linux", "compares with the sockets of Linux"),
    "harness/test_servers_command.py": ("linux", "starts real servers"),
}
"""The marker and reason of each folder or module below `tests` that other platforms cannot even import."""

# The other conftest files import upheld before pytest parses its options. Workers and subprocesses inherit the variable.
if "--pure" in sys.argv:
    os.environ["UPHELD_ENGINE"] = "pure"

signal.signal(
    signal.SIGINT, signal.default_int_handler
)  # a background job ignores it, and so do programs that it starts
if hasattr(signal, "SIGHUP"):
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # likewise below `nohup`
if sys.platform == "win32":  # the tests read and write UTF-8 with `Path`, which asks this function for the default
    io.text_encoding = lambda encoding, _stacklevel=2: encoding or "utf-8"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--pure", action="store_true", help="test the Python fallback, like UPHELD_ENGINE=pure")
    parser.addoption(
        "--rewrite", action="store_true", help="write golden files anew; read the difference before it is kept"
    )
    parser.addoption(
        "--patience",
        type=float,
        default=300.0,
        metavar="SECONDS",
        help="a test that takes longer ends its process, with the stacks of all threads; one that is marked long has an hour",
    )


@pytest.hookimpl(tryfirst=True)  # before the plugin of Hypothesis reads its option
def pytest_configure(config: pytest.Config) -> None:
    if CHOSEN_SEED is not None:
        config.option.hypothesis_seed = CHOSEN_SEED
        config.addinivalue_line("filterwarnings", "ignore:The --hypothesis-seed=.* option has no effect")
    if config.getoption("--pure") and os.environ.get("UPHELD_ENGINE") != "pure":
        raise pytest.UsageError("--pure works only on the command line; set UPHELD_ENGINE=pure instead")
    config.stash[STDERR] = os.dup(2)  # while nothing is captured
    if sys.platform != "linux":
        skip_refused_features()
    gc.set_threshold(20_000)  # at the default, the collector runs ten times as often


def pytest_report_header() -> str:
    return SEED_LINE


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, exitstatus: int) -> None:
    if exitstatus == pytest.ExitCode.TESTS_FAILED:
        terminalreporter.write_line(SEED_LINE)


def skip_refused_features() -> None:
    """Skip a test when it reaches a feature that upheld refuses on this platform, with that refusal as the reason.

    This covers the tables of commands and pages, of which only some rows need Linux or POSIX.
    """
    from upheld import cli
    from upheld.harness import platform_support

    def report_unless_skipped(error: BaseException, report: Callable[..., int] = cli._report_exception) -> int:
        if isinstance(error, pytest.skip.Exception):
            raise error
        return report(error)

    platform_support.UsageError = pytest.skip.Exception
    cli._report_exception = report_unless_skipped


def find_skip_reason(marker: str, reason: str) -> str | None:
    """Return the message for skipping a test with this platform marker, or None if the test can run here."""
    systems, is_supported = PLATFORM_MARKERS[marker]
    return None if is_supported else f"needs {systems}: {reason}"


@pytest.hookimpl(tryfirst=True)
def pytest_make_collect_report(collector: pytest.Collector) -> pytest.CollectReport | None:
    """Report an entry of `NOT_IMPORTABLE` as skipped, without importing it."""
    entry = NOT_IMPORTABLE.get(collector.nodeid.removeprefix("tests/"))
    if entry and (reason := find_skip_reason(*entry)):
        return pytest.CollectReport(collector.nodeid, "skipped", (str(collector.path), 1, reason), [])
    return None


def pytest_itemcollected(item: pytest.Item) -> None:
    for name in PLATFORM_MARKERS:
        for marker in item.iter_markers(name):
            if reason := find_skip_reason(name, *marker.args):
                item.add_marker(pytest.mark.skip(reason=reason))


@pytest.hookimpl(tryfirst=True)  # before `-m` selects tests
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests of `tox -e differential`, and the cases of each `sampled` test that are slow.

    Those are all cases except the first and every `SMALL_DIVISOR`th after it.
    """
    for item in items:
        # A parameter may be named `seeds` too, but only the fixture needs `size`.
        if item.path.parent.name == "differential" or {"seeds", "size"} <= set(item.fixturenames):
            item.add_marker("differential")
    if PROFILE != "small":
        return
    cases_seen: Counter[str] = Counter()
    for item in items:
        markers = {marker.name for marker in item.iter_markers()}
        if "sampled" in markers and not markers & {"slow", "long"}:
            test = item.nodeid.partition("[")[0]
            if cases_seen[test] % SMALL_DIVISOR:
                item.add_marker("slow")
            cases_seen[test] += 1


@pytest.fixture(params=["small", pytest.param("normal", marks=pytest.mark.slow)] if PROFILE == "small" else [PROFILE])
def size(request: pytest.FixtureRequest) -> Callable[[int], int]:
    """`size(100)`: the number of examples that a randomized test tries, which is 20 by default and 100 in its slow case."""
    divisor = SMALL_DIVISOR if request.param == "small" else 1
    return lambda count: math.ceil(count / divisor)


@pytest.fixture
def seeds(size: Callable[[int], int]) -> Callable[..., range]:
    """`seeds(100)`: `size(100)` seeds, from the base seed on. `seeds(100, 5_000)` also gives the full size; see `scale`."""
    return lambda normal, full=None: range(BASE_SEED, BASE_SEED + size(scale(normal, full)))


@given(st.none())
def start_hypothesis(_: None) -> None:
    """Make Hypothesis register its generator. It warns if it finds no reference to it, and frozen objects are not searched."""


def pytest_collection_finish() -> None:
    start_hypothesis()
    gc.freeze()  # all modules and tests stay for ever; whoever collects garbage need not look at them each time


class UserFunctions:
    """Finds the user's functions as `line_recording._all_functions` does, but looks at each object only once.

    The original scans the whole heap for each system that a campaign loads. In a process that has collected all tests,
    this takes longer than most campaigns. This one relies on freezing the objects that it has scanned. The original must
    not begin that in a user's process, because a frozen cycle is never collected.
    """

    def __init__(self, scan_heap: Callable[[], list[FunctionType]]) -> None:
        self._scan_heap = scan_heap
        self._functions: WeakSet[FunctionType] = WeakSet()
        self._sentinel: list[None] | None = None

    def __call__(self) -> list[FunctionType]:
        from upheld.usercode.ownership import owner

        unfrozen = gc.get_objects()
        if any(each is self._sentinel for each in unfrozen):
            found = [each for each in unfrozen if type(each) is FunctionType]
            gc.freeze()
        else:  # this is the first call, or other code has frozen objects since the last one
            found = self._scan_heap()
        self._sentinel = []
        self._functions.update(each for each in found if owner(each.__code__.co_filename) == "user")
        return list(self._functions)


@pytest.fixture(scope="session")
def user_functions() -> UserFunctions:
    from upheld.usercode import line_recording

    return UserFunctions(line_recording._all_functions)


@pytest.fixture(scope="module", autouse=True)
def incremental_heap_scan(user_functions: UserFunctions) -> Iterator[None]:
    """Use `UserFunctions` in this process. The commands that tests start as processes use the original."""
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr("upheld.usercode.line_recording._all_functions", user_functions)
        yield


STDERR = pytest.StashKey[int]()


def start_clock(item: pytest.Item) -> None:
    """pytest-xdist reports the test whose process has ended, and goes on with the others."""
    is_long = PROFILE == "long" or item.get_closest_marker("long")
    limit_s = item.config.getoption("--patience") * (TIMES_LONGER if is_long else 1)
    faulthandler.dump_traceback_later(limit_s, exit=True, file=item.config.stash[STDERR])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    start_clock(item)
    try:
        return (yield)
    finally:
        faulthandler.cancel_dump_traceback_later()


@pytest.hookimpl(trylast=True)
def pytest_exception_interact(node: pytest.Item | pytest.Collector) -> None:
    if isinstance(node, pytest.Item):
        start_clock(node)  # pytest stops it when a test fails, and the teardown may still hang


def restore_import_path() -> Iterator[None]:
    """Loading a user's file adds its folder to `sys.path`. Later tests must not find the modules and plug-ins in it."""
    original = list(sys.path)
    yield
    sys.path[:] = original


module_import_path = pytest.fixture(restore_import_path, name="module_import_path", scope="module", autouse=True)
own_import_path = pytest.fixture(restore_import_path, name="own_import_path", autouse=True)

ROOT = Path(__file__).resolve().parents[1]


@pytest.fixture(scope="session")
def data() -> Path:
    """The folder of recorded histories that nobody here wrote."""
    named = os.environ.get("UPHELD_DATA")
    found = Path(named) if named else ROOT.parent / "shared" / "data"
    if not found.is_dir():
        pytest.skip(f"no recorded histories in {found}; UPHELD_DATA may say where they are")
    return found


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Callable[[str, str], None]:
    """`golden("name.txt", text)`: the text is that of the file in the folder `golden` beside the test."""

    def check(name: str, text: str) -> None:
        path = request.path.parent / "golden" / name
        if request.config.getoption("--rewrite"):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8", newline="\n")
        assert path.is_file(), f"no golden file {name}; `pytest --rewrite` writes it"
        # The files have commands as they are quoted for a POSIX shell.
        ignored = str.maketrans("", "", "'\"" if sys.platform == "win32" else "")
        assert text.translate(ignored) == path.read_text(encoding="utf-8").translate(ignored)

    return check


@pytest.fixture(scope="module")
def one_process() -> Iterator[None]:
    """All runs are made in this process. That others come to the same is tested with the engines, and with determinism."""
    from upheld.harness.campaigns import determinism
    from upheld.harness.campaigns import executors as engines
    from upheld.harness.simulator.run import run_plan

    real_engine, real_process = engines.create_executor, determinism._from_fresh_process

    def engine(name: str, **how: Any) -> engines.Executor:
        asked = real_engine(name, **how)
        return engines.Inline() if isinstance(asked, engines.Local) else asked

    def told(trials: Sequence[determinism.PlanWithSystem], hash_seed: str, asked: Any) -> bytes:
        if asked != "digests":
            return real_process(trials, hash_seed, asked)
        runs = (run_plan(plan, determinism.load_system(reference)) for plan, reference in trials)
        return msgspec.msgpack.encode([run.digest for run in runs])

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr("upheld.cli.campaigns.create_executor", engine)
        patched.setattr("upheld.testing.keywords.create_executor", engine)
        patched.setattr(determinism, "_from_fresh_process", told)
        yield


@pytest.fixture(scope="module")
def no_detours() -> Iterator[None]:
    """Failures are made small in the straight way alone. Detours take most of the time, and are tested with shrinking."""
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr("upheld.harness.shrinking.shrink.DEAD_ENDS_MAX", 0)
        patched.setattr("upheld.harness.shrinking.shrink.REDUCTION_REPLAYS_MAX", 0)
        yield


@pytest.fixture
def few_replays(monkeypatch: pytest.MonkeyPatch) -> None:
    """Stop shrinking early, in campaigns and in `stress`. For tests that do not depend on the size of a failure."""
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 10)
    monkeypatch.setattr("upheld.harness.threads.search.shrink.STEPS_MAX", 1_000)


@dataclass(frozen=True)
class Result:
    """What a command did."""

    status: int
    out: str
    err: str


@pytest.fixture
def upheld(
    one_process: None,
    no_detours: None,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
) -> Callable[..., Result]:
    """`upheld("check", path)`: the real `main`, in this process and an empty folder, with nothing but its arguments."""
    from upheld import cli

    monkeypatch.chdir(tmp_path)
    for name in ("UPHELD_STORE", "FORCE_COLOR", "NO_COLOR", "COLUMNS"):
        monkeypatch.delenv(name, raising=False)

    def run(*arguments: object, stdin: bytes = b"") -> Result:
        monkeypatch.setattr(sys, "argv", ["upheld", *map(str, arguments)])
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(stdin)))
        capsys.readouterr()
        try:
            cli.main()
        except SystemExit as end:
            captured = capsys.readouterr()
            return Result(int(end.code or 0), captured.out, captured.err)
        raise AssertionError("main did not exit")

    return run
