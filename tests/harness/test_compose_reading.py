"""The step from compose's JSON to a project."""

import json
import sys
from pathlib import Path
from signal import SIGINT, SIGTERM
from unittest import mock

import pytest

from upheld.harness.commands.containers import HealthCheck, Mount
from upheld.harness.commands.description import STAND_IN_COMMAND
from upheld.harness.commands.placeholders import placeholder_pattern
from upheld.harness.compose.reading import read_project
from upheld.histories.errors import UsageError

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="simulated services need Linux")
pytest.importorskip("dockerfile_parse")

PYTHON = f"FROM python:{sys.version_info.major}.{sys.version_info.minor}\nWORKDIR /app\nCOPY src .\n"
COMPILED = "FROM golang AS build\nRUN make\nFROM alpine\nCOPY --from=build /out/cat /usr/local/bin/\n"
DEFAULTS = {"images": {}, "replace": {}, "stand_ins": (), "jobs": ()}
FILES = {
    "compose.yaml": "",
    "src/api.py": "",
    "src/manage": "#!/usr/bin/env python\n",
    "src/start.sh": "#!/bin/bash\n",
    "old/rows.db": "",
    "new/.gitkeep": "",
}


@pytest.fixture
def root(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    return tmp_path.resolve()


def built(dockerfile=PYTHON + 'CMD ["python", "api.py"]', build=(), **keys):
    """Return a service as compose prints it."""
    build = {"context": "ROOT", "dockerfile_inline": dockerfile, **dict(build)}
    return {"build": build, "command": None, "entrypoint": None, "networks": {"default": None}, **keys}


def bind(source, target, **keys):
    return {"type": "bind", "source": f"ROOT/{source}", "target": target, **keys}


def read(root, services, networks=(), **options):
    config = (
        json.dumps({"services": services, "networks": dict(networks)}).replace("$", "$$").replace("ROOT", str(root))
    )
    with mock.patch("upheld.harness.compose.reading.ask_compose", return_value=config):
        return read_project([root / "compose.yaml"], **DEFAULTS | options)


def read_one(root, service, **options):
    return read(root, {"api": service}, **options).containers["api"]


def format_words(root, container):
    return "|".join(container.words).replace(str(root), "ROOT")


@pytest.mark.parametrize(
    ("lines", "keys", "expected"),
    [
        pytest.param('ENTRYPOINT ["python3"]\nCMD ["api.py"]', {}, "python|api.py", id="entrypoint and CMD"),
        pytest.param('ENTRYPOINT ["python"]\nCMD ["x"]', {"command": ["api.py"]}, "python|api.py", id="command"),
        pytest.param('CMD ["x"]', {"entrypoint": ["pytest"]}, "pytest", id="entrypoint resets CMD"),
        pytest.param('ENTRYPOINT ["x"]', {"entrypoint": [], "command": ["pytest"]}, "pytest", id="empty entrypoint"),
        pytest.param('CMD ["x"]\nFROM 0\nENTRYPOINT ["pytest"]', {}, "pytest", id="ENTRYPOINT resets inherited CMD"),
        pytest.param('ENTRYPOINT pytest -q\nCMD ["x"]', {}, "pytest|-q", id="shell form ignores CMD"),
        pytest.param('CMD ["uv", "run", "pytest", "-q"]', {}, "pytest|-q", id="package manager"),
        pytest.param("CMD uv run --frozen --group web api.py -x", {}, "python|api.py|-x", id="options of uv"),
        pytest.param("CMD uv -q run -m pytest", {}, "python|-m|pytest", id="module of uv"),
        pytest.param("CMD gosu app pytest", {}, "pytest", id="another user"),
        pytest.param('SHELL ["/bin/bash", "-c"]\nCMD a; b', {}, "bash|-c|a; b", id="SHELL"),
        pytest.param("FROM python:3-alpine\nCMD a; b", {}, "bash|-c|a; b", id="the shell of Alpine"),
        pytest.param('CMD ["/sbin/tini", "-g", "--", "/opt/venv/bin/pytest"]', {}, "pytest", id="init"),
        pytest.param(
            'ENV A="b c"\nCMD exec pytest "$A" $A \'$A\' ${P:-80}', {}, "pytest|b c|b|c|$A|80", id="variables"
        ),
        pytest.param("CMD pytest $HOME", {}, "sh|-c|pytest $HOME", id="variable of the real container"),
        pytest.param("CMD pytest && pytest", {}, "sh|-c|pytest && pytest", id="two commands"),
        pytest.param("CMD pytest *.py", {}, "sh|-c|pytest *.py", id="pattern"),
        pytest.param("CMD ./manage run", {}, "python|/app/manage|run", id="Python script"),
        pytest.param("CMD python manage", {}, "python|/app/manage", id="script without a suffix"),
        pytest.param("ENV PATH=/app:$PATH\nCMD start.sh", {}, "bash|/app/start.sh", id="script on the image's PATH"),
        pytest.param("CMD pytest\nRUN python <<EOF\nfrom a import b\nEOF", {}, "pytest", id="here-document"),
    ],
)
def test_command(root, lines, keys, expected):
    assert format_words(root, read_one(root, built(PYTHON + lines, **keys))) == expected


@pytest.mark.parametrize(
    ("service", "options", "expected"),
    [
        pytest.param({"command": ["-n"]}, {"images": {"a.io:1/store:2": "cat -u"}}, "cat|-u|-n", id="arguments"),
        pytest.param({"command": ["/usr/bin/cat", "-n"]}, {"images": {"a.io:1/store": "cat"}}, "cat|-n", id="own path"),
        pytest.param({"entrypoint": ["sh", "-c", "cat -n"]}, {"images": {"a.io:1/store": "cat"}}, "cat|-n", id="shell"),
        pytest.param(
            {}, {"replace": {"api": "A=b python src/api.py {port}"}}, "python|ROOT/src/api.py|{port}", id="replace"
        ),
        pytest.param(
            built(COMPILED + "CMD cat -n"), {"images": {"api": "src/manage"}}, "python|ROOT/src/manage|-n", id="built"
        ),
        pytest.param(
            built(COMPILED + 'ENTRYPOINT ["/server", "-u"]\nCMD ["-n"]'),
            {"images": {"api": "cat"}},
            "cat|-u|-n",
            id="arguments in the entrypoint",
        ),
    ],
)
def test_program_that_the_user_chooses(root, service, options, expected):
    service = service if "build" in service else {"image": "a.io:1/store:3@sha256:0", **service}
    container = read_one(root, service, **options)
    assert format_words(root, container) == expected
    assert "in place of" in container.substitution


@pytest.mark.parametrize(
    ("lines", "is_executable"),
    [
        ("CMD python -O api.py", True),
        ("ENV PYTHONOPTIMIZE=1\nCMD python api.py", True),
        ("CMD python -c pass", True),
        ("CMD python -u -m gunicorn api:app", False),
    ],
)
def test_python_that_needs_a_real_interpreter_is_an_executable(root, lines, is_executable):
    assert (read_one(root, built(PYTHON + lines)).words[0] == "sh") == is_executable


@pytest.mark.parametrize(
    ("lines", "keys", "expected"),
    [
        pytest.param('CMD ["pytest"]', {}, SIGTERM, id="exec form"),
        pytest.param("CMD pytest", {}, 0, id="shell form"),
        pytest.param("CMD A=1 exec pytest", {}, SIGTERM, id="shell form with exec"),
        pytest.param('SHELL ["/bin/bash", "-c"]\nCMD pytest', {}, SIGTERM, id="bash"),
        pytest.param("FROM python:3-alpine\nCMD pytest", {}, SIGTERM, id="ash"),
        pytest.param("", {"command": ["sh", "-c", "pytest"]}, 0, id="shell in the command"),
        pytest.param('STOPSIGNAL 2\nCMD ["pytest"]', {}, SIGINT, id="STOPSIGNAL"),
        pytest.param('STOPSIGNAL SIGABRT\nCMD ["pytest"]', {"stop_signal": "int"}, SIGINT, id="stop_signal"),
    ],
)
def test_stop_signal(root, lines, keys, expected):
    assert read_one(root, built(PYTHON + lines, **keys)).stop_signal == expected


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("ENV B=b\nENV X=${A:-${B}}", "b"),
        ("ENV A=a B=b\nENV X=${A:-${B}}", "a"),
        ("ENV X=${A:-${B:-c}}", "c"),
        ("ENV A= B=b\nENV X=${A-d}${B:+e}", "e"),
        ("ENV A=1 \\\n\n  X=2", "2"),
    ],
)
def test_variables_of_a_dockerfile(root, lines, expected):
    assert read_one(root, built(f"{PYTHON}{lines}\nCMD pytest")).environment["X"] == expected


def test_folders_of_the_build(root):
    lines = (
        "ENV D=/vol\nRUN a && mkdir -p $D/media logs /usr/share/man /code; b\nVOLUME /app /data\nCOPY src/api.py /code"
    )
    container = read_one(root, built(f"{PYTHON}{lines}\nCMD pytest"))
    assert [each.target for each in container.mounts if not each.source] == [
        *("/vol/media", "/app/logs", "/code", "/app", "/data")
    ]
    assert container.locate("/code/api.py") == container.locate("/app/api.py") == str(root / "src/api.py")


def test_a_variant_of_redis_keeps_its_options(root, monkeypatch):
    monkeypatch.setattr("upheld.harness.compose.service.as_stock", lambda _, container: container)
    images = {"valkey/valkey": "redis-server"}
    service = {"image": "valkey/valkey", "environment": {"VALKEY_EXTRA_FLAGS": "--save '' --appendonly yes"}}
    assert read_one(root, service, images=images).words == ("--save", "", "--appendonly", "yes")
    with pytest.raises(UsageError, match="REDIS_AOF_ENABLED"):
        read_one(root, service | {"environment": {"REDIS_AOF_ENABLED": "no"}}, images=images)


def test_networks_hide_services_and_aliases(root):
    services = {
        "api": built(networks={"front": {"aliases": ["www"]}, "back": None}),
        "db": built(networks={"back": None}),
        "proxy": built(networks={"front": None}),
    }
    project = read(root, services, networks={"back": {"internal": True}}, stand_ins=["pay.test"])
    hidden = {name: each.hidden_hosts for name, each in project.containers.items()}
    assert hidden == {"api": (), "db": ("pay.test", "proxy", "www"), "proxy": ("db",), "pay.test": ()}


@pytest.mark.parametrize(
    ("arguments", "package"),
    [("-ldflags '-s -w' -o /out/app ./src && ls", "./src"), ("-o ./app", "."), ("-v .", ".")],
)
def test_the_remedy_for_a_go_program_names_its_package(root, arguments, package):
    service = built(
        f"FROM golang\nCOPY . /go\nWORKDIR /go\nRUN go build {arguments}\nFROM alpine\nCOPY --from=0 /a /\nCMD /a -x"
    )
    with pytest.raises(UsageError, match=f'images={{"api": "go run {package}"}}'):
        read_one(root, service)
    container = read_one(root, service, images={"api": f"go run {package}"})
    assert format_words(root, container) == f"go|run|-C|ROOT|{package}|-x"


def test_stages_arguments_and_copies(root):
    dockerfile = """
        ARG VERSION=3.1
        FROM python:${VERSION}-slim AS base
        ARG HOME_DIR MODE=slow
        WORKDIR ${HOME_DIR:-/srv}
        COPY --chown=1:1 src/*.py lib/
        FROM base AS app
        ENV MODE=$MODE PYTHONFAULTHANDLER=1 UNSET=1
        COPY --from=base /srv/lib /code
        COPY ["src/manage", "./"]
        CMD ["python", "/code/api.py"]
        FROM scratch
    """
    service = built(dockerfile, {"target": "app", "args": {"MODE": "fast"}}, environment={"UNSET": None})
    container = read_one(root, service)
    assert container.workdir == "/srv"
    assert container.environment == {"HOSTNAME": "api", "MODE": "fast", "PYTHONFAULTHANDLER": "1"}
    assert [mount.target for mount in container.mounts] == ["/srv/lib/api.py", "/code/api.py", "/srv/manage"]
    assert container.substitution.endswith("in place of 3.1")


def test_texts_survive_placeholders(root):
    text = "{port} {{port}} ${port} {api.host} {unknown} $$"
    escaped = read_one(root, built(environment={"A": text})).environment["A"]
    assert placeholder_pattern(["api"]).sub(lambda match: match[1], escaped) == text


def test_shell_finds_this_python_but_nothing_of_the_users_path(root, monkeypatch):
    monkeypatch.setenv("PATH", "/private")
    path = read_one(root, built(PYTHON + "CMD a; b")).environment["PATH"].split(":")
    assert path[0] == str(Path(sys.executable).parent)
    assert "/private" not in path


@pytest.mark.parametrize(
    ("test", "expected"),
    [
        (["CMD", "curl", "-f", "http://localhost"], HealthCheck("http", 80, "/")),
        (["CMD-SHELL", "curl -s api:$PORT/up"], HealthCheck("http", 81, "/up", accepts_errors=True)),
        (["CMD-SHELL", "wget -qO- http://127.0.0.1:82/a?b >/dev/null || exit 1"], HealthCheck("http", 82, "/a?b")),
        (["CMD", "python", "-c", "import a; a.get('http://localhost:83/up')"], HealthCheck("http", 83, "/up")),
        (["CMD-SHELL", "pg_isready -U $USER -p 84"], HealthCheck("postgres", 84)),
        (["CMD-SHELL", "redis-cli ping | grep PONG"], HealthCheck("redis", 6379)),
        (["NONE"], None),
    ],
)
def test_health_check(root, test, expected):
    assert read_one(root, built(healthcheck={"test": test}, environment={"PORT": "81"})).health == expected


@pytest.mark.parametrize(
    ("service", "expected"),
    [
        pytest.param({"image": "example/redis:1"}, 'images={"example/redis": ', id="foreign image"),
        pytest.param(built(COMPILED + "CMD cat"), "builds cat", id="built program that is also on the PATH"),
        pytest.param(built(COMPILED + "CMD sleep 1; cat"), "builds /usr/local/bin/cat", id="the same behind a shell"),
        pytest.param(built("FROM golang\nRUN go install\nCMD pytest"), "pytest is not a file", id="installed by RUN"),
        pytest.param(built(PYTHON + "CMD absent"), "install the Python package", id="missing console script"),
        pytest.param(built(PYTHON + "CMD python absent.py"), "/app/absent.py", id="missing script"),
        pytest.param(built(PYTHON), "command is that of the image", id="no command"),
        pytest.param(built(build={"target": "absent"}), "no stage absent", id="missing stage"),
        pytest.param({"build": {"context": "ROOT"}}, "cannot read", id="missing Dockerfile"),
        pytest.param(built("FROM redis\nRUN a"), "changes redis with RUN", id="changed stock image"),
        pytest.param(built(PYTHON + "ENV A=${B#x}"), "cannot expand ${B#x}", id="unknown modifier"),
        pytest.param(built(PYTHON + "INCLUDE x"), "instruction INCLUDE", id="unknown instruction"),
        pytest.param(built(PYTHON + "CMD uv run --env-file a pytest"), "program uv", id="variables from uv"),
        pytest.param(built(stop_signal="SIGX"), "stop signal SIGX", id="unknown signal"),
        pytest.param(built(tmpfs=["/uploads"]), '{"tmpfs": None}', id="tmpfs"),
        pytest.param(built(volumes=[{"type": "tmpfs", "target": "/a"}]), "empty its tmpfs", id="tmpfs as a volume"),
        pytest.param(built(secrets=[{"source": "a"}]), '{"secrets": None}', id="secrets"),
        pytest.param(built(deploy={"replicas": 2}), "2 replicas", id="replicas"),
        pytest.param(built(healthcheck={"test": ["CMD", "curl", "http://other/"]}), '"disable"', id="other host"),
        pytest.param(
            built(healthcheck={"test": ["CMD-SHELL", "curl api | grep a"]}), '"disable"', id="checks the body"
        ),
        pytest.param(built(PYTHON + "CMD pytest\nHEALTHCHECK --retries=1 CMD a"), '"disable"', id="HEALTHCHECK"),
    ],
)
def test_refusal(root, service, expected):
    with pytest.raises(UsageError) as refusal:
        read_one(root, service)
    assert expected in str(refusal.value)


def test_one_message_has_every_problem(root):
    services = {
        "a": {"image": "x", "pid": "host", "healthcheck": {"test": ["CMD", "x"]}},
        "c1": built(),
        "b": built(volumes=[{"type": "volume", "source": "tray", "target": "/tray"}], hostname="same"),
        "c": built(volumes=[{"type": "volume", "source": "tray", "target": "/in", "read_only": True}], hostname="same"),
        "d": built(volumes=[bind("new", "/data"), bind("src", "/app")]),
        "e": built(volumes=[bind("new", "/data"), bind("src", "/app")]),
    }
    with pytest.raises(UsageError) as refusal:
        read(root, services)
    names = [line.partition(":")[0].strip() for line in str(refusal.value).splitlines()[1:-1]]
    assert names == ["a", "a", "a", "b, c", "d, e", "c1", "b, c"]


def test_a_volume_inside_the_bind_mount_of_another_service_is_refused_unless_it_is_a_database(root, monkeypatch):
    outer = built(volumes=[bind("", "/all")])
    with pytest.raises(UsageError, match=r'a, b: they share .*new.*replace={"b": {"volumes": \["/data"\]}}'):
        read(root, {"a": outer, "b": built(volumes=[bind("new", "/data")])})
    monkeypatch.setattr("upheld.harness.compose.service.as_stock", lambda _, container: container)
    assert "b" in read(root, {"a": outer, "b": {"image": "redis", "volumes": [bind("new", "/data")]}}).containers


def test_a_service_may_have_a_reserved_name(root):
    containers = read(root, {"admin": built(), "leader": built(depends_on={"admin": {}})}).containers
    assert {name: each.after for name, each in containers.items()} == {"Admin": (), "Leader": ("Admin",)}


def test_a_folder_is_shared_if_another_service_would_see_new_files_in_it(root):
    services = {
        "a": built(volumes=[bind("src", "/app")], depends_on={"b": {"condition": "service_started"}}),
        "b": built(volumes=[bind("src", "/app", read_only=True)]),
        "c": built(volumes=[bind("", "/app/all")], depends_on={"b": {"condition": "service_healthy"}}),
    }
    containers = read(root, services).containers.values()
    assert [(each.mounts[-1].is_shared, each.after_started) for each in containers] == [
        (True, ("b",)),
        (False, ()),
        (True, ()),
    ]


def test_the_verdict_names_what_the_build_would_have_done(root):
    (root / ".dockerignore").touch()
    service = built(PYTHON + "ADD a.tar /seed\nRUN make\nUSER app\nCMD a; b")
    substitution = read_one(root, service).substitution
    expected = "its shell", "RUN steps", ".dockerignore", "the ADD to /seed", "USER"
    assert [each for each in expected if each not in substitution] == []


def test_a_volume_starts_with_the_files_of_the_image(root):
    service = built(PYTHON + "COPY old /seed\nCMD pytest", volumes=[{"type": "volume", "target": "/seed"}])
    assert read_one(root, service).locate("/seed/rows.db") == str(root / "old/rows.db")


def test_project(root):
    services = {
        "worker": {"image": "shop", "depends_on": {"proxy": {}, "inactive": {}}, "links": ["api:backend"]},
        "proxy": {"image": "x", "container_name": "edge", "depends_on": {"api": {}}},
        "pay": {"image": "x", "expose": ["7000-7001", "53/udp"]},
        "migrate": built(),
        "api": built(
            image="shop:latest",
            depends_on={"migrate": {"condition": "service_completed_successfully"}},
            ports=[{"target": 81, "published": "1", "protocol": "tcp"}],
            networks={"a": {"aliases": ["www"]}},
            volumes=[bind("old", "/seed", read_only=True), bind("new", "/data")],
        ),
    }
    project = read(root, services, replace={"proxy": None}, stand_ins=["pay", "mail.test"])
    assert list(project.containers) == ["api", "migrate", "pay", "worker", "mail.test"]
    assert project.left_out == {"proxy": "proxy", "edge": "proxy"}
    api, migrate, pay, worker, _ = project.containers.values()
    assert (api.hosts, api.ports, api.after) == (("backend", "www"), (81,), ("migrate",))
    assert api.mounts == (
        Mount("/app", str(root / "src")),
        Mount("/data"),
        Mount("/seed", str(root / "old"), is_bound=True),
    )
    assert migrate.is_job
    assert (pay.words, pay.ports) == (STAND_IN_COMMAND, (80, 443, 7000, 7001))
    assert (worker.words, worker.after) == (api.words, ("api",))


@pytest.mark.parametrize("options", [{"jobs": ["apy"]}, {"replace": {"apy": None}}])
def test_unknown_service(root, options):
    with pytest.raises(UsageError, match=r"names 'apy'.*there are api"):
        read_one(root, built(), **options)


def test_missing_tools(root, monkeypatch):
    monkeypatch.setenv("PATH", str(root))
    monkeypatch.setitem(sys.modules, "dockerfile_parse.util", None)
    with pytest.raises(UsageError, match="version 2 or later"):
        read_project([root / "compose.yaml"], **DEFAULTS)
    with pytest.raises(UsageError, match=r"upheld\[compose\]"):
        read_one(root, built())


def test_keys_that_matter_only_in_docker_are_named(root):
    services = {
        "api": built(mem_limit="6m", read_only=True, restart="no", labels={"a": "b"}, networks={"own": None}),
        "web": built(restart="always", read_only=False, networks={"own": None, "default": None}),
        "worker": built(),
    }
    assert [each.substitution for each in read(root, services).containers.values()] == [
        "no effect of `mem_limit`, `read_only`, `restart`",
        "",
        "",
    ]
