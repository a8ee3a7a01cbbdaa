"""What a node sees of the paths of its container, in the Python runtime and as an executable."""

from pathlib import Path
from random import Random

import pytest
from service_runs import SECOND

from upheld import Fault, Plan, UsageError, run_plan
from upheld.claims.registry import load
from upheld.harness.campaigns.source import load_user_code
from upheld.harness.commands.containers import Container, Mount
from upheld.harness.plan import Phases, PlannedOperation, write_plan
from upheld.harness.randomness import SeededRng
from upheld.harness.services.description import stub
from upheld.harness.services.description.image import Image
from upheld.harness.services.diagnostics import describe_reimported
from upheld.harness.services.disks.folders import Folder
from upheld.harness.services.machines.programs import list_rewritten_paths
from upheld.histories.trace import OUTPUT
from upheld.usercode.loading import load_object

needs_stub = pytest.mark.skipif(not (stub.is_supported() and stub.STUB.exists()), reason="simulates an executable")

FILES = {
    "src/main.py": "import sys\nexec(sys.argv[1])",
    "src/lib/part.py": "NAME = 'part'",
    "src/logs/.gitkeep": "",
    "common/shared.py": "NAME = 'shared'",
    "app.conf": "configured",
}

DESCRIPTION = """
from pathlib import Path
from upheld import Service
from upheld.harness.commands.containers import Container, Mount, Project
from upheld.harness.commands.description import ClusterDescription

ROOT = Path(__file__).parents[1]
MOUNTS = (
    Mount("/app", f"{{ROOT}}/src"),
    Mount("/app/common", f"{{ROOT}}/common"),
    Mount("/etc/app/app.conf", f"{{ROOT}}/app.conf"),
    Mount("/var/lib/app/data"),
)
project = Project(containers={{"etc": Container(words={words!r}, workdir="/app", mounts=MOUNTS)}})
cluster = ClusterDescription(
    commands={{"etc": {words!r}}}, file=Path(__file__), files={{}}, port=None, in_order=False, ready=None, setup=None,
    leader=None, project=project,
)
S = Service(cluster, lambda call: 0, nodes=1)
"""


@pytest.fixture
def project(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    return tmp_path.resolve()


def describe(project, *words):
    (project / "tests").mkdir()
    (project / "tests" / "composed.py").write_text(DESCRIPTION.format(words=words))
    return f"{project}/tests/composed.py:S"


def run(origin, **fields):
    system = load(origin).system
    plan = Plan(
        system=system.name,
        nodes=1,
        operations=(PlannedOperation(0, 2 * SECOND, "get"),),
        phases=Phases(3 * SECOND, 3 * SECOND, 3 * SECOND, 4 * SECOND),
        names=("etc",) if "composed" in origin else (),
        **fields,
    )
    return run_plan(plan, system, trace="full")


def printed(done):
    return [note.facts[0] for note in done.evidence.trace.of_kind(OUTPUT)]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("/app", "/n"),
        ("--data=/data/x/", "--data=/n.image/data/x/"),
        ("/app/lib:/usr/lib", "/n/lib:/usr/lib"),
        ("sqlite:////data/app.db?mode=rw", "sqlite:////n.image/data/app.db?mode=rw"),
        ("/database", "/database"),
        ("http://app/data", "http://app/data"),
        ("/etc/hosts", "/etc/hosts"),
    ],
)
def test_only_whole_paths_in_a_mount_are_rewritten(project, text, expected):
    mounts = Mount("/app", f"{project}/src"), Mount("/data"), Mount("/etc", f"{project}/common")
    assert Image(Container(workdir="/app", mounts=mounts)).rewrite(text, "/n") == expected


def test_a_project_in_the_root_does_not_hide_the_libraries_of_the_computer(project):
    image = Image(Container(mounts=(Mount("/", f"{project}/src"),)))
    assert image.covers("/lib/part.py")
    assert not image.covers("/lib/ld.so")


@pytest.mark.parametrize(
    ("file", "is_seen"),
    [
        ("runs/shop/lost-1/plan.json", False),
        ("runs/shop/lost-1/.plan.json.17", False),
        (".pytest_cache/d/upheld/shop/lost-1/plan.json", False),
        ("failures/shop/lost-1/plan.json", False),
        ("runs/models.py", True),
        ("tiers/eu/basic/plan.json", True),
        ("runs/2024/jan/data.csv", True),
    ],
)
def test_the_folder_of_saved_runs_is_no_part_of_an_image(project, file, is_seen):
    (project / "src" / file).parent.mkdir(parents=True)
    (project / "src" / file).write_bytes(b"{}" if is_seen else write_plan(Plan(system="shop")))
    image = Image(Container(workdir="/app", mounts=(Mount("/app", f"{project}/src"),)))
    assert (f"/app/{file.partition('/')[0]}" in image.entries) == is_seen


def test_links_are_neither_saved_nor_damaged_and_return_after_a_wipe(project):
    folder = Folder(project / "n1", SeededRng(Random(0)))
    empty = [name.path for name in folder.save(0, project)]
    targets = {f"{folder.path}/app.conf": f"{project}/app.conf", f"{folder.path}/logs": ""}
    folder.provide(targets)
    assert [name.path for name in folder.save(0, project)] == empty
    assert folder.rot(bool, 1, SeededRng(Random(0))) == []
    folder.wipe()
    folder.provide(targets)
    assert (folder.path / "app.conf").read_text() == "configured"


def test_a_link_that_the_preparation_has_removed_stays_away(project):
    prepared = Folder(project / "n1", SeededRng(Random(0)))
    later = Folder(project / "src" / "n1", SeededRng(Random(0)))
    prepared.provide({f"{prepared.path}/{name}": f"{project}/app.conf" for name in ("seed", "kept")})
    (prepared.path / "seed").unlink()
    later.restore(prepared.save(0, project), project, {}.__getitem__)
    later.provide({f"{later.path}/{name}": f"{project}/app.conf" for name in ("seed", "kept")})
    assert [each.name for each in later.path.iterdir()] == ["kept"]


@pytest.mark.slow
def test_a_python_node_sees_its_image_and_shares_libraries(project):
    code = (
        "import os, time; sys.path.insert(0, '.'); import iniconfig, lib.part, common.shared;"
        "print(lib.part.NAME, common.shared.NAME, open(sys.argv[2]).read(), os.listdir(os.environ['DATA']));"
        "open(os.path.dirname(os.path.realpath(__file__)) + '/logs/x', 'w');"
        "open(os.environ['DATA'] + '/kept', 'w'); os.sync(); time.sleep(99)"
    )
    variables = "DATA=/var/lib/app/data", "PYTHONFAULTHANDLER=1", "PYTHONIOENCODING=UTF-8"
    origin = describe(project, *variables, "python", "main.py", code, "/etc/app/app.conf")
    crash = Fault(fault="crash", nodes=("etc",), at_ns=SECOND, undo_after_ns=1)
    done = run(origin, faults=(crash,), settings={"power_loss": True})
    assert printed(done) == ["part shared configured []", "part shared configured ['kept']"]
    assert "iniconfig" not in describe_reimported(done.evidence)
    assert {f"{project}/src/main.py", f"{project}/app.conf"} <= load_user_code([origin]).sources.keys()
    service = load_object(origin)
    assert list_rewritten_paths(service, service.start) == {"etc": ["/etc/app/app.conf", "/var/lib/app/data"]}


@needs_stub
@pytest.mark.slow
def test_an_executable_sees_the_mounts(project):
    script = (
        "mkdir -p /var/lib/app/data/a && cp /etc/app/app.conf /var/lib/app/data/a/b && cd lib && echo 1 > ../logs/x &&"
        "echo $(cat ../../var/lib/app/data/a/b /app/logs/x) $(pwd -P) $(realpath ../main.py) $HOME $(ls -p /app);"
        "sleep 99"
    )
    expected = "configured1 /app/lib /app/main.py /n1.home common/ lib/ logs/ main.py"
    assert printed(run(describe(project, "sh", "-c", script))) == [expected]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        (("python", "main.py", "open('/srv/logs/new', 'w')"), '{"etc": {"volumes": ["/srv/logs"]}}'),
        (("python", "main.py", "open('mark', 'w'); open('/etc/app/app.conf')"), "as_executable"),
        (("python", "main.py", "open('mark', 'w'); open('/var/lib/app/data/new', 'w')"), "as_executable"),
        pytest.param(("sh", "-c", "echo > /srv/logs/new"), '{"etc": {"volumes": ["/srv/logs"]}}', marks=needs_stub),
    ],
)
def test_a_refusal_names_its_remedy(project, words, remedy):
    with pytest.raises(UsageError) as raised:
        run(describe(project, *words))
    assert remedy in str(raised.value)


@needs_stub
@pytest.mark.slow
def test_the_parent_of_here_survives_normalization(project):
    (project / "src" / "above.py").write_text(
        "import upheld\n"
        "command = ['sh', '-c', 'cat $(realpath -s {here}/../app.conf); echo; sleep 99']\n"
        "S = upheld.Service.from_command(command, lambda call: 0, nodes=1)"
    )
    assert printed(run(f"{project}/src/above.py:S")) == ["configured"]


@pytest.mark.parametrize("launcher", ["pytest", "python -m pytest"])
def test_a_module_that_a_launcher_finds_by_name_is_digested(project, launcher):
    name = f"named_app_{len(launcher)}"
    (project / f"{name}.py").touch()
    command = f"{launcher} --app={name}:app"
    (project / "launched.py").write_text(f"import upheld\nS = upheld.Service.from_command({command!r}, lambda call: 0)")
    load(origin := f"{project}/launched.py:S")
    assert {Path(each).stem for each in load_user_code([origin]).sources} == {"launched", name}
