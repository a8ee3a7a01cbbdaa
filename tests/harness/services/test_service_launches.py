"""A node's program has the variables, arguments and files of its command from its first import on."""

from itertools import count

import pytest
from service_runs import SECOND, results

from upheld import Plan, Service, UsageError, run_plan
from upheld.claims.registry import load
from upheld.harness.plan import Phases, PlannedOperation
from upheld.harness.services.diagnostics import describe_reimported

pytestmark = pytest.mark.linux("runs simulated services")

NUMBERS = count()
WORKER = """
import socket, {module}
server = socket.create_server(("", 7000))
while True:
    with server.accept()[0] as connection:
        connection.sendall(str({module}.VALUE).encode())
"""
DESCRIPTION = """
import os, socket, upheld, {module}
def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection:
        return connection.makefile().read()
S = upheld.Service.from_command({{"n1": "python worker.py", "n2": {command}}}, ask, port=7000, {options})
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that asks two nodes for an expression, which a module of the describing file evaluates."""
    module = f"application_{next(NUMBERS)}"  # this process keeps the modules of earlier tests
    packages = tmp_path / "site-packages"
    (packages / f"{module}-1.0.dist-info").mkdir(parents=True)
    monkeypatch.syspath_prepend(packages)
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib" / f"{module}.py").write_text("VALUE = 'from lib'")
    (tmp_path / "worker.py").write_text(WORKER.format(module=module))

    def run(command, expression, *, is_installed=False, options=""):
        folder = packages if is_installed else tmp_path
        (folder / f"{module}.py").write_text(f"import os, sys, time\nVALUE = {expression}")
        (tmp_path / "launched.py").write_text(DESCRIPTION.format(module=module, command=command, options=options))
        system = load(f"{tmp_path / 'launched.py'}:S").system
        operations = tuple(PlannedOperation(0, SECOND, "get", node=node) for node in ("n1", "n2"))
        phases = Phases(3 * SECOND, 3 * SECOND, 3 * SECOND, 9 * SECOND)
        return run_plan(Plan(system=system.name, nodes=2, operations=operations, phases=phases), system)

    return run


@pytest.mark.slow
@pytest.mark.parametrize("is_installed", [False, True], ids=["own module", "installed package"])
@pytest.mark.parametrize(
    ("command", "expression", "expected"),
    [
        pytest.param("FIX=1 python -m worker", "os.environ.get('FIX')", ["None", "1"], id="variable"),
        pytest.param("FIX=1 python worker.py", "dict(os.environ).get('FIX')", ["None", "1"], id="all variables"),
        pytest.param("python worker.py --fix {node}", "sys.argv[1:]", ["[]", "['--fix', 'n2']"], id="arguments"),
    ],
)
def test_an_import_sees_the_command(run, command, expression, expected, is_installed):
    done = run(repr(command), expression, is_installed=is_installed)
    assert results(done) == expected
    assert bool(describe_reimported(done.evidence)) == is_installed


@pytest.mark.slow
def test_a_package_that_reads_nothing_of_a_command_stays_shared(run):
    done = run("'FIX=1 python worker.py --fix'", "sys.argv and sys.argv[0], os.getenv('OTHER')", is_installed=True)
    assert describe_reimported(done.evidence) == ""


@pytest.mark.slow
@pytest.mark.parametrize(("is_installed", "expected"), [(True, "from lib"), (False, "usual")])
def test_the_python_path_follows_the_folder_of_the_program_and_precedes_packages(run, is_installed, expected):
    done = run("'PYTHONPATH=lib python worker.py'", "'usual'", is_installed=is_installed)
    assert results(done) == ["usual", expected]


@pytest.mark.slow
def test_an_import_finds_the_file_that_a_variable_names(run):
    expression = "'CONFIG' in os.environ and open(os.environ['CONFIG']).read()"
    done = run("'CONFIG={folder}/node.txt python worker.py'", expression, options="files={'node.txt': '{node}'}")
    assert results(done) == ["False", "n2"]


@pytest.mark.slow
def test_the_time_zone_of_a_command_applies(run):
    assert results(run("'TZ=XYZ-2 python worker.py'", "time.localtime().tm_zone")) == ["UTC", "XYZ"]


@pytest.mark.slow
def test_the_describing_file_may_build_a_command_from_the_same_variable(run):
    command = "'LEVEL=%d python worker.py' % (int(os.getenv('LEVEL', 0)) + 1)"
    assert results(run(command, "os.getenv('LEVEL')")) == ["None", "1"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "options", "message"),
    [
        ("'SIZE={node} python worker.py'", "nodes=int(os.getenv('SIZE', 2))", r"launched.py:6: .*ValueError.*\(SIZE\)"),
        ("'LD_PRELOAD=x.so python worker.py'", "", "cannot set LD_PRELOAD"),
    ],
)
def test_a_variable_that_cannot_work_is_refused(run, command, options, message):
    with pytest.raises(UsageError, match=message):
        run(command, "0", options=options)


@pytest.mark.slow
@pytest.mark.parametrize("nodes", ["'n2'", "['n2']"])
def test_only_the_named_node_runs_as_an_executable(run, nodes):
    done = run("'python worker.py'", "'upheld' in sys.modules", options=f"as_executable={nodes}")
    assert results(done) == ["True", "False"]


@pytest.mark.parametrize(("nodes", "expected"), [("n2,n4", "names from n1 to n3"), ([2], "a list of names")])
def test_as_executable_must_name_nodes(nodes, expected):
    with pytest.raises(UsageError, match=f"`as_executable` must be .*{expected}"):
        Service.from_command("python worker.py", lambda call: None, as_executable=nodes)
