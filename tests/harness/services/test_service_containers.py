"""Docker's rules for a container: its start script, variables, signals, files and networks. Compose is not needed."""

import pytest
from service_runs import SECOND

from upheld import Fault, Plan, UsageError, run_plan
from upheld.claims.registry import load
from upheld.harness.plan import Phases
from upheld.harness.services.description import stub
from upheld.histories.trace import OUTPUT

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not (stub.is_supported() and stub.STUB.exists()), reason="simulates an executable"),
]

MAIN = """\
import os, signal, socket, sys, time
runtime = "upheld.harness" in sys.modules
exec(sys.argv[1])
"""
DESCRIPTION = """
from pathlib import Path
from upheld import Service
from upheld.harness.commands.containers import Container, Mount, Project
from upheld.harness.commands.description import ClusterDescription

def runs(command, *, is_shared=False, workdir="/app", **fields):
    words = ("sh", "-c", command) if isinstance(command, str) else command
    mount = Mount("/app", str(Path(__file__).with_name("src")), is_shared, is_shared)
    return Container(words=words, workdir=workdir, mounts=(mount,), **fields)

def python(code, **fields):
    return runs(("python", "main.py", code + "; time.sleep(99)"), **fields)

containers = dict({containers})
cluster = ClusterDescription(
    commands={{name: each.words for name, each in containers.items()}},
    file=Path(__file__),
    files={{}}, port=None, in_order=False, ready=None, setup=None, leader=None, project=Project(containers=containers),
)
SERVICE = Service(cluster, always=lambda run: None, nodes=len(containers))
"""
RESTART = Fault(fault="restart", nodes=("web",), at_ns=SECOND, amount_ns=SECOND, undo_after_ns=9 * SECOND)
POWER_LOSS = Fault(fault="crash", cause="power-loss", nodes=("web",), at_ns=SECOND, undo_after_ns=1)


@pytest.fixture
def describe(tmp_path):
    for name, text in {"main.py": MAIN, "data/rows.txt": "old\n", "bin/start": "#!/bin/sh\n"}.items():
        (tmp_path / "src" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "src" / name).write_text(text)

    def describe(**containers):
        text = ", ".join(f"{name}={each}" for name, each in containers.items())
        (tmp_path / "project.py").write_text(DESCRIPTION.format(containers=text))
        return load(f"{tmp_path.resolve()}/project.py:SERVICE").system, tuple(containers)

    return describe


def run(described, *faults):
    system, names = described
    plan = Plan(system=system.name, nodes=len(names), names=names, faults=faults, phases=Phases(*[3 * SECOND] * 4))
    return run_plan(plan, system, trace="full")


def printed(done):
    return [note.facts[0] for note in done.evidence.trace.of_kind(OUTPUT)]


def script(text, **fields):
    return f"runs({text!r}, **{fields!r})"


def python(code, **fields):
    return f"python({code!r}, **{fields!r})"


def test_only_the_python_in_the_foreground_is_handed_over(describe):
    commands = [
        "python main.py 'print(runtime)'",
        "uv run --no-sync main.py 'print(runtime)'",
        "/usr/local/bin/python3.9 main.py 'print(runtime)'",
        "python main.py 'print(runtime)' | cat",
        "PYTHONOPTIMIZE=1 python main.py 'print(runtime)'",
        "python main.py 'print(runtime)' & wait",
        "sleep 99",
    ]
    assert printed(run(describe(web=script("; ".join(commands))))) == ["True"] * 3 + ["False"] * 3


def test_a_command_gets_the_state_of_its_script_and_gives_its_status(describe, tmp_path):
    (tmp_path / "src/bin/start").write_text(
        '#!/bin/sh\ncd "$(dirname "$0")/../data"; export MODE=fast; echo note > /tmp/note\n'
        'python ../main.py \'print(os.environ["MODE"], open("rows.txt").read() + open(sys.argv[2]).read(), end="");'
        " sys.exit(3)' /tmp/note\necho $?"
    )
    described = describe(web=script("bin/start; sleep 99"))
    done = run(described)
    assert printed(done) == ["fast old", "note", "3"]
    assert done.evidence.trace == run(described).evidence.trace


@pytest.mark.parametrize("form", [python, lambda code: script(f"python main.py '{code}'; sleep 99")])
def test_python_sees_the_same_paths_in_every_run(describe, form):
    paths = '__file__, os.getcwd(), os.path.realpath("data"), tempfile.gettempdir(), sys.path[0], dict(os.environ)'
    described = describe(web=form(f"import tempfile, zlib; print(zlib.crc32(repr([{paths}]).encode()))"))
    first = printed(run(described))
    assert first[0].isdigit()
    assert printed(run(described)) == first


def test_the_working_folder_may_lie_inside_a_mount(describe):
    command = """pwd; python ../main.py 'print(open("../data/rows.txt").read().strip(), os.listdir())'; sleep 99"""
    assert printed(run(describe(web=script(command, workdir="/app/bin")))) == ["/app/bin", "old ['start']"]


@pytest.mark.parametrize(("ending", "is_failure"), [("&& sleep 99", True), ("; sleep 99", False)])
def test_an_exception_has_its_line_and_counts_if_the_script_ends_with_it(describe, ending, is_failure):
    done = run(describe(web=script(f"python main.py '{{}}[1]' {ending}")))
    assert [(each.site, each.is_failure) for each in done.errors] == [("KeyError at main.py:3", is_failure)]


@pytest.mark.parametrize("form", [python, lambda code: script(f"python main.py '{code}'; sleep 99")])
def test_a_program_that_needs_a_process_starts_again_as_an_executable(describe, form):
    done = run(describe(web=form('import subprocess; subprocess.run(["echo", str(runtime)])')))
    assert printed(done) == ["False"]
    assert any("subprocess.run()" in note.facts[0] for note in done.evidence.trace.of_kind("approximated"))


def test_folders_and_appends_are_not_repeated_when_it_starts_again(describe):
    changes = "os.mkdir('logs'); [print('new', file=open(name, 'a')) for name in ('logs/a', 'data/rows.txt')]"
    done = run(describe(web=python(f"{changes}; os.system('cat logs/a data/rows.txt')")))
    assert printed(done) == ["new", "old", "new"]


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ('print(sorted(name for _, _, names in os.walk(".") for name in names))', "['main.py', 'rows.txt', 'start']"),
        ('import pathlib; print(*pathlib.Path().rglob("*.txt"))', "data/rows.txt"),
        ('import shutil; shutil.rmtree("data"); print(sorted(os.listdir()))', "['bin', 'main.py']"),
        ('os.chdir("/app"); print(runtime)', "False"),
        ('print(os.access("/app/main.py", os.R_OK))', "True"),
        ('print(os.listdir("/tmp"))', "[]"),
        ('f = open("data/rows.txt"); f.read(); open("data/rows.txt", "a").write("new"); print(f.read())', "new"),
    ],
)
def test_python_sees_the_files_of_the_image_as_in_docker(describe, code, expected):
    assert printed(run(describe(web=script(f"python main.py '{code}'; sleep 99")))) == [expected]


def test_a_program_that_has_had_an_effect_does_not_start_again(describe):
    with pytest.raises(UsageError, match=r'as_executable=\["web"\]'):
        run(describe(web=python("open('mark', 'x'); os.fork()")))


@pytest.mark.parametrize("command", ["until probe db 2> /dev/null; do sleep 1; done", "/opt/probe; sleep 99"])
def test_a_missing_command_is_refused_at_once(describe, command):
    with pytest.raises(UsageError, match=r"probe: not found.*on web"):
        run(describe(web=script(command)))


HANDLES = "python main.py 'signal.signal({}, lambda *_: sys.exit(print(\"handled\"))); time.sleep({})'"


@pytest.mark.parametrize(
    ("command", "fields", "expected"),
    [
        pytest.param(f"true; exec {HANDLES.format(15, 99)}", {}, ["handled"], id="exec"),
        pytest.param(f"true; exec {HANDLES.format(2, 99)}", {"stop_signal": 2}, ["handled"], id="STOPSIGNAL"),
        pytest.param(f"true; exec {HANDLES.format(15, 99)}", {"stop_signal": 0}, [], id="no signal"),
        pytest.param(f"{HANDLES.format(15, 99)}; true", {}, [], id="the shell keeps it"),
        pytest.param(f"trap 'echo trapped' TERM; {HANDLES.format(15, 1.5)}; sleep 9", {}, ["trapped"], id="trap"),
        pytest.param("trap 'echo once; kill -- -$$' TERM; sleep 99 & wait; sleep 9", {}, ["once"], id="kill -$$"),
    ],
)
def test_who_gets_the_stop_signal(describe, command, fields, expected):
    assert printed(run(describe(web=script(command, **fields)), RESTART)) == expected


def test_a_power_loss_drops_what_neither_the_script_nor_python_has_synced(describe):
    commands = [
        "if [ -e a ]; then grep -c . a b c d data/rows.txt; sleep 99; fi",
        "echo 1 > a; echo 1 > b",
        (
            'python main.py \'open("c", "w").write("1"); open("d", "w").write("1"); os.fsync(os.open("a", 0));'
            ' open("data/rows.txt", "a").write("new")\''
        ),
        "sync c; sleep 99",
    ]
    done = run(describe(web=script("; ".join(commands))), POWER_LOSS)
    assert "power-loss" in done.fired
    assert printed(done) == ["a:1", "b:0", "c:1", "d:0", "data/rows.txt:1"]


@pytest.mark.parametrize(
    "container",
    [
        script(
            "echo new >> data/rows.txt; echo more > data/more; touch main.py; rm bin/start; cat data/* bin/*; sleep 99"
        ),
        python(
            "print('new', file=open('data/rows.txt', 'a')); print('more', file=open('bin/../data/more', 'w'));"
            "os.utime('main.py'); os.remove('bin/start'); print(open('data/more').read() + open('data/rows.txt').read()"
            " + str(os.listdir('bin')))"
        ),
    ],
    ids=["script", "Python"],
)
def test_changes_stay_on_the_node(describe, tmp_path, container):
    def read_project():
        return {
            file: (file.stat().st_mtime_ns, file.read_text())
            for file in (tmp_path / "src").rglob("*")
            if file.is_file()
        }

    before = read_project()
    lines = printed(run(describe(web=container)))
    assert lines[:3] == ["more", "old", "new"]
    assert "start" not in lines[3]
    assert read_project() == before


@pytest.mark.parametrize(
    ("reader", "is_refused"),
    [
        (python("time.sleep(1); os.path.exists('data/job')", is_shared=True), True),
        (python("time.sleep(1); os.listdir('data')", is_shared=True), True),
        (script("sleep 1; cat data/job; sleep 99", is_shared=True), True),
        (script("sleep 1; ls data; sleep 99", is_shared=True), True),
        (script("sleep 1; for job in *.job; do cat $job; done; sleep 99", is_shared=True), True),
        (script("sleep 1; python -c 'import json'; sleep 99", is_shared=True), False),
        (python("time.sleep(1); open('data/rows.txt'); open('data/job', 'a')", is_shared=True), False),
    ],
)
def test_a_file_that_would_pass_through_a_mount_is_refused(describe, reader, is_refused):
    described = describe(web=python("open('data/job', 'w'); open('a.job', 'w')", is_shared=True), worker=reader)
    if is_refused:
        with pytest.raises(UsageError, match=r"web has written there.*on worker"):
            run(described)
    else:
        assert not run(described).errors


@pytest.mark.parametrize(
    "code",
    [
        "import fcntl; file = open('job.lock', 'w'); fcntl.flock(file, fcntl.LOCK_EX)",
        "import fcntl; file = open('main.py'); fcntl.flock(file, fcntl.LOCK_EX)",
        "os.remove('data/rows.txt')",
        "[os.rename('data/' + name, name) for name in os.listdir('data')]",
    ],
)
def test_two_nodes_cannot_claim_one_file_of_a_mount(describe, code):
    described = describe(web=python(code, is_shared=True), worker=python(f"time.sleep(1); {code}", is_shared=True))
    with pytest.raises(UsageError, match=r"web has written there.*on worker"):
        run(described)


def test_a_container_has_its_own_variables_name_and_networks(describe, monkeypatch):
    monkeypatch.setenv("SHOP_DEBUG", "1")
    code = """
print(os.environ.get("SHOP_DEBUG"), socket.gethostname())
for host in "db", "10.0.0.1":
    try: socket.create_connection((host, 80))
    except OSError as error: print(error.strerror)
pass"""
    db = python("listener = socket.create_server(('', 80))")
    done = run(describe(db=db, web=python(code, host_name="shop", hidden_hosts=("db",))))
    assert printed(done) == ["None shop", "Name or service not known", "No route to host"]
