"""Published concurrency bugs, and a way to run a test against a release. `benchmarks/races.py` uses both too."""

import os
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

CASES = Path(__file__).parent / "cases"
PACKAGES = Path(os.environ.get("UPHELD_OLD_LIBRARIES", Path(__file__).parents[3] / ".tox/releases")).resolve()
UPHELD_PLUGIN = "upheld.testing.pytest_plugin"
KILL_MARGIN_S = 2
"""On a busy machine, the kernel may kill a process before its measured CPU time reaches the limit."""


class Bug(NamedTuple):
    """A bug. `symptom` is a pattern that its refutation matches, and `fix_options` are for pytest."""

    package: str
    broken: str
    fixed: str
    report: str
    case: str
    symptom: str
    fix_options: tuple[str, ...] = ()


BUGS = (
    Bug(
        "cachetools", "8.0.5", "8.0.5", "tkem/cachetools#80", "ttl_cache.py",
        r"raises (KeyError|AttributeError|TypeError).* at \S*__init__.py", ("-p", "locked_cachetools"),
    ),
    Bug(
        "cachelib", "0.13.0", "0.17.2", "pallets-eco/cachelib#446", "simple_cache.py",
        r"(?s)No sequential order.*\b(inc|dec|add|set)\(.*preempted",
    ),
    Bug("urllib3", "1.26.15", "2.0.7", "urllib3/urllib3#1252", "pool_manager.py", r"raises ClosedPoolError"),
    Bug("aiorwlock", "1.1.0", "1.2.0", "aio-libs/aiorwlock#235", "rw_lock.py", r"(?s); value returns.*await fut"),
    Bug(
        "async-lru", "2.0.2", "2.0.3", "aio-libs/async-lru#480", "cached_coroutine.py",
        r"KeyError: \S+ in _task_done_callback .*self.__cache\[key\]",
    ),
    Bug(
        "asynciolimiter", "1.1.1", "1.1.2", "bharel/asynciolimiter#17", "leaky_bucket.py",
        r"(?s)wait must finish.* 5\. main task  wait\(\) blocks\s+the main task waits .*await fut",
    ),
)  # fmt: skip


class TestResult(NamedTuple):
    """The result of a pytest process. The status is negative if it exceeded a limit."""

    status: int
    output: str
    cpu_s: float
    wall_s: float

    @property
    def is_refuted(self):
        return self.status == 1 and " refuted " in self.output


def install(package, version, *others):
    """Install a release from PyPI and other requirements into a folder of its own, once, and return that folder."""
    folder = PACKAGES / f"{package}-{version}"
    if not folder.exists():
        options = ["--quiet", "--no-warn-conflicts", "--target", folder, *others]
        subprocess.run([sys.executable, "-m", "pip", "install", *options, f"{package}=={version}"], check=True)
    return folder


def run_test(source, folders, *options, cpu_max_s, wall_max_s=None, plugin=UPHELD_PLUGIN):
    """Run the source of a test file with pytest, in a new project that imports from `folders`."""
    environment = {
        **os.environ,
        "PYTHONPATH": os.pathsep.join(map(str, [*folders, CASES])),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    with tempfile.TemporaryDirectory() as project:
        Path(project, "test_case.py").write_text(source)
        cpu_before_s, start_s = _children_cpu_s(), time.perf_counter()
        try:
            done = subprocess.run(
                [
                    sys.executable,
                    "-m",
                    "pytest",
                    "-q",
                    "--tb=short",
                    "-rN",
                    "--show-capture=no",
                    "-p",
                    plugin,
                    *options,
                ],
                cwd=project,
                env=environment,
                capture_output=True,
                text=True,
                check=False,
                timeout=wall_max_s,
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (cpu_max_s + KILL_MARGIN_S,) * 2),
            )
            status, output = done.returncode, done.stdout + done.stderr
        except subprocess.TimeoutExpired:
            status, output = -1, ""
        cpu_s = _children_cpu_s() - cpu_before_s
        return TestResult(status if cpu_s <= cpu_max_s else -1, output, cpu_s, time.perf_counter() - start_s)


def _children_cpu_s():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
