"""What upheld makes of a service with the image `postgres` or `redis`. tests/external/postgres runs the programs."""

import shlex

import pytest

from upheld.harness.commands.containers import Container, Mount
from upheld.harness.compose import stock
from upheld.harness.compose.stock import CannotRun, as_stock, is_stock_image

PASSWORD = {"POSTGRES_PASSWORD": "secret"}

pytestmark = pytest.mark.linux("the installed servers are shell scripts")


@pytest.fixture(autouse=True)
def _servers(tmp_path, monkeypatch):
    versions = {
        "9.6/bin/postgres": "postgres (PostgreSQL) 9.6.24",
        "16/bin/postgres": "postgres (PostgreSQL) 16.4",
        "bin/redis-server": "Redis server v=7.0.15",
    }
    for name, version in versions.items():
        program = tmp_path / name
        program.parent.mkdir(parents=True)
        program.write_text(f"#!/bin/sh\necho '{version}'")
        program.chmod(0o755)
    monkeypatch.setattr(stock, "DEBIAN_POSTGRES", tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))


def describe(image, command="", environment=PASSWORD, **fields):
    return as_stock(image, Container(words=tuple(shlex.split(command)), environment=environment, **fields))


def test_only_the_official_images_are_stock():
    assert all(map(is_stock_image, ["redis", "docker.io/library/postgres:16.1-alpine@sha256:0"]))
    assert not any(map(is_stock_image, ["bitnami/redis", "postgrest", "redis/redis-stack", "redis:5000/mine"]))


@pytest.mark.parametrize(
    ("image", "substitution"),
    [
        pytest.param("postgres:9.6", "", id="an older version is installed"),
        pytest.param("postgres:17-alpine", "the local postgres 16 in place of postgres:17-alpine", id="it is not"),
        pytest.param("redis", "the local redis-server 7 in place of redis", id="no version"),
    ],
)
def test_another_major_version_is_named(image, substitution):
    assert describe(image).substitution == substitution


@pytest.mark.parametrize(
    ("image", "command", "port"),
    [
        pytest.param("postgres", "", 5001, id="PGPORT"),
        pytest.param("postgres", "-c config_file=/etc/own.conf", 5002, id="file over PGPORT"),
        pytest.param("postgres", "postgres -p 5003 --config-file=/etc/own.conf", 5003, id="option over file"),
        pytest.param("postgres", "bash -c pg_basebackup;postgres", 5001, id="shell"),
        pytest.param("redis", "", 6379, id="default"),
        pytest.param("redis", "/etc/own.conf", 5002, id="file"),
        pytest.param("redis", "redis-server /etc/own.conf --port 5003", 5003, id="option"),
    ],
)
def test_the_health_check_asks_the_configured_port(image, command, port, tmp_path):
    (tmp_path / "own.conf").write_text("#port 1\nport 5002  # not the default\n")
    mounts = (Mount("/etc/own.conf", str(tmp_path / "own.conf")),)
    container = describe(image, command, {**PASSWORD, "PGPORT": "5001"}, mounts=mounts)
    assert container.ports == (port,)
    assert container.health.port == port


def test_old_data_is_hidden_but_not_the_configuration_beside_it(tmp_path):
    (tmp_path / "dump.rdb").touch()
    (tmp_path / "redis.conf").write_text("protected-mode yes")
    container = describe("redis:7", "redis.conf", mounts=(Mount("/data", str(tmp_path)),))
    assert container.locate("/data/dump.rdb") is None
    assert container.locate("/data/redis.conf")
    assert container.substitution == "an empty /data"
    assert "--protected-mode" not in container.words


@pytest.mark.parametrize(
    ("image", "command", "environment", "remedy"),
    [
        pytest.param("postgres", "", {"POSTGRES_PASSWORD": ""}, "set POSTGRES_PASSWORD", id="no password"),
        pytest.param("postgres", "-c ssl=on", PASSWORD, "without it in `replace`", id="TLS"),
        pytest.param("postgres", "./replicate.sh", PASSWORD, "runs replicate.sh.*`replace`", id="another program"),
        pytest.param("redis", "/etc/redis.conf", {}, "mount it with `volumes`", id="missing file"),
        pytest.param("redis", "--port 0", {}, "TCP port", id="no port"),
    ],
)
def test_what_cannot_run_has_a_remedy(image, command, environment, remedy):
    with pytest.raises(CannotRun, match=remedy):
        describe(image, command, environment)
