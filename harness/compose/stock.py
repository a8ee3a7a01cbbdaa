"""Runs the images `postgres` and `redis` as the local programs, with the behavior that the images document."""

from __future__ import annotations

import os
import posixpath
import re
import shlex
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from ..commands.containers import Container, HealthCheck, Mount, resolve_path
from .stock_scripts import START_POSTGRES, START_SENTINEL
from .wrappers import SHELLS

STOCK_IMAGE: Final = re.compile(
    r"(?:docker\.io/)?(?:library/)?(?P<name>postgres|redis)(?::(?P<major>\d*)[^@/]*)?(?:@.+)?"
)
DEBIAN_POSTGRES: Final = Path("/usr/lib/postgresql")
SYSTEM_PATH: Final = "/usr/local/bin:/usr/bin:/bin"
SETTING: Final = re.compile(r"""^[ \t]*([\w-]+)[ \t=]+["']?([^\s"'#]*)""", re.MULTILINE)
"""Matches the name and the first word of a setting in a configuration file of either server."""

VARIANT_SETTING: Final = re.compile(r"(REDIS(?!CLI)|VALKEY(?!CLI)|KEYDB|POSTGRESQL)\w+")
"""Matches the variables by which the entrypoint of a variant of a stock image may configure its server."""

SYNCFS_SINCE: Final = 14
"""The first major version of PostgreSQL that can recover without a sync of each file, which is slow to simulate."""


class CannotRun(Exception):
    """Why one service cannot run, with the remedy."""


def is_stock_image(image: str) -> bool:
    """Return whether upheld knows how to start this image."""
    return STOCK_IMAGE.fullmatch(image) is not None


def as_stock(image: str, container: Container) -> Container:
    """Return a service of a stock image with its local command, ports, health check and substitution.

    `container.words` is the service's `command`, or empty.

    Raises:
        CannotRun: The program is not installed, or the service uses a feature of the image that upheld lacks.
    """
    match = STOCK_IMAGE.fullmatch(image)
    assert match is not None
    name, wanted = match["name"], match["major"]
    server = _find_server(name, wanted)
    major = _read_major(server)
    if str(major) != wanted:
        container = container.with_substitution(f"the local {server.name} {major} in place of {image}")
    environment = {**container.environment, "PATH": f"{server.parent}:{SYSTEM_PATH}"}
    container = replace(container, environment=environment)

    words = container.words
    if not words or words[0].startswith("-") or words[0].endswith(".conf"):
        words = (server.name, *words)
    program = posixpath.basename(words[0])
    if program == "postgres":
        return _as_postgres(container, words[1:], major)
    if program in {"redis-server", "valkey-server"}:
        return _as_redis(container, server, words[1:])
    if program == "redis-sentinel":
        return _as_redis(container, server, (*words[1:], "--sentinel"))
    if container.is_job:  # such as a migration that uses the image for its `psql`
        return container
    if name == "postgres" and program in SHELLS:  # such as a standby, which first copies its primary
        container = container.with_substitution("local programs in its shell")
        return _with_postgres_settings(_with_data_folder(container, "/var/run/postgresql"), {})  # for its socket
    raise CannotRun(
        f"its command runs {program}, but upheld starts {image} only with {server.name} and its options; "
        "give such a command in `replace`, or name the service in `jobs` if it runs once"
    )


def with_variant_options(container: Container) -> Container:
    """Return a variant of a stock image with the options that its variables hold, or raise `CannotRun`."""
    settings = {name: value for name, value in container.environment.items() if VARIANT_SETTING.fullmatch(name)}
    options = [settings.pop("REDIS_EXTRA_FLAGS", ""), settings.pop("VALKEY_EXTRA_FLAGS", "")]
    if (arguments := settings.pop("REDIS_ARGS", "")) and not container.words:  # a command replaces their reader
        options.append(arguments)
    if settings:
        raise CannotRun(
            f"only its image knows what {', '.join(settings)} would do; "
            "remove such variables in `replace`, and give the server's options as its `command`"
        )
    return replace(container, words=(*container.words, *shlex.split(" ".join(options))))


def _find_server(name: str, major: str | None) -> Path:
    """Return the installed server of an image: that of its major version if there is one, or else the newest."""
    if name == "redis":
        if found := shutil.which("redis-server"):
            return Path(found).absolute()
        raise CannotRun("redis-server is not on the PATH; install it, for example with `apt install redis-server`")

    candidates = sorted(DEBIAN_POSTGRES.glob("*/bin/postgres"))
    if found := shutil.which("postgres"):
        candidates.append(Path(found).resolve())
    if found := shutil.which("pg_config"):
        candidates.append(Path(_run(found, "--bindir").strip(), "postgres"))
    servers = {_read_major(each): each for each in dict.fromkeys(candidates) if each.is_file()}
    if not servers:
        raise CannotRun("PostgreSQL's server is not installed; install it, for example with `apt install postgresql`")
    return servers.get(int(major or 0), servers[max(servers)])


def _run(program: str | Path, option: str) -> str:
    try:
        return subprocess.check_output([program, option], text=True, stderr=subprocess.DEVNULL)  # noqa: S603  # fixed
    except (OSError, subprocess.CalledProcessError) as error:
        raise CannotRun(f"`{program} {option}` failed; repair or remove that installation") from error


@cache
def _read_major(server: Path) -> int:
    if match := re.search(r"\d+", _run(server, "--version")):
        return int(match[0])
    raise CannotRun(f"`{server} --version` prints no version; repair or remove that installation")


def _as_postgres(container: Container, arguments: Sequence[str], major: int) -> Container:
    variables = {name: value for name, value in container.environment.items() if value}
    has_password = "POSTGRES_PASSWORD" in variables or "POSTGRES_PASSWORD_FILE" in variables
    if not has_password and variables.get("POSTGRES_HOST_AUTH_METHOD") != "trust":
        raise CannotRun("the image requires a password; set POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust")
    if "POSTGRES_INITDB_WALDIR" in variables:
        raise CannotRun("upheld keeps the WAL in PGDATA; set POSTGRES_INITDB_WALDIR to '' in `replace`")

    options = _read_postgres_options(arguments)
    settings = _read_configuration(container, options.get("config_file")) | options
    if settings.get("ssl", "off").lower() in {"on", "true", "yes", "1"}:
        raise CannotRun("it turns on `ssl`, which Python nodes cannot speak; give a command without it in `replace`")
    if major >= SYNCFS_SINCE:
        arguments = ("-c", "recovery_init_sync_method=syncfs", *arguments)
    container = replace(container, words=("bash", "-c", START_POSTGRES, "postgres", *arguments))
    return _with_postgres_settings(container, settings)


def _with_postgres_settings(container: Container, settings: Mapping[str, str]) -> Container:
    """Return the container with the data folder, the port and the health check of its server."""
    port = _read_port(settings.get("port", container.environment.get("PGPORT") or "5432"))
    data = settings.get("data_directory", container.environment.get("PGDATA") or "/var/lib/postgresql/data")
    return replace(
        _with_data_folder(container, data),
        # The image's en_US.utf8 is not installed everywhere.
        environment={"LANG": "C.UTF-8", **container.environment, "PGDATA": data},
        ports=(port,),
        health=HealthCheck("postgres", port),
        is_stock=True,
        starts_slowly=True,
    )


def _read_postgres_options(arguments: Sequence[str]) -> dict[str, str]:
    """Return the settings in the server's arguments, such as `-c port=1`, `--port=1` or `-p 1`."""
    short_names = {"-p": "port", "-D": "data_directory"}
    options = {}
    for word, following in pairwise([*arguments, ""]):
        flag = word[:2]
        value = word[2:] or following
        if flag in short_names:
            options[short_names[flag]] = value
        elif flag in {"-c", "--"}:
            name, _, value = value.strip().partition("=")
            options[name.lower().replace("-", "_")] = value
    return options


def _as_redis(container: Container, server: Path, arguments: Sequence[str]) -> Container:
    container = replace(container, workdir=container.workdir or "/data")
    file = arguments[0] if arguments and not arguments[0].startswith("-") else None
    settings = _read_configuration(container, file)
    # Redis also takes an option and its value as one argument.
    for word, following in pairwise([*" ".join(arguments).split(), ""]):
        if word.startswith("--"):
            settings[word.removeprefix("--").lower()] = following

    words = [str(server), *arguments]
    if "protected-mode" not in settings:
        words += ["--protected-mode", "no"]  # the image is built with this default
    if "pidfile" in settings:
        words += ["--pidfile", ""]  # the sample file puts it in /var/run, which nodes cannot write
    is_sentinel = "sentinel" in settings
    if is_sentinel:
        words = ["sh", "-c", START_SENTINEL, "sentinel", *words]
    port = _read_port(settings.get("port", "26379" if is_sentinel else "6379"))

    stock = container
    for folder in dict.fromkeys(["/data", resolve_path(container.workdir, settings.get("dir", "."))]):
        stock = _with_data_folder(stock, folder)
    if file and not stock.locate(path := resolve_path(container.workdir, file)):  # it lies among the data
        stock = replace(stock, mounts=(*stock.mounts, Mount(path, container.locate(path) or "")))
    return replace(stock, words=tuple(words), ports=(port,), health=HealthCheck("redis", port), is_stock=True)


def _read_configuration(container: Container, path: str | None) -> dict[str, str]:
    """Return the first word of each setting in the configuration file at a path of the image, if one is given."""
    if path is None:
        return {}
    real = container.locate(resolve_path(container.workdir, path))
    if real is None or not Path(real).is_file():
        raise CannotRun(f"its configuration file {path} is not in the project; mount it with `volumes`")
    text = Path(real).read_text(encoding="utf-8", errors="replace")
    return {name.lower(): value for name, value in SETTING.findall(text)}


def _read_port(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise CannotRun(f"its port is {text!r}, but it must listen on a TCP port without TLS; set one in `replace`")
    return int(text)


def _with_data_folder(container: Container, folder: str) -> Container:
    """Return the container with an empty volume at `folder`. Data that an earlier `compose up` left is not used."""
    folder = resolve_path(container.workdir, folder)
    real = container.locate(folder)
    # Docker leaves such a folder to another user, so it may not be readable.
    if real and (not os.access(real, os.R_OK) or any(Path(real).iterdir())):
        container = container.with_substitution(f"an empty {folder}")
    others = [mount for mount in container.mounts if mount.target != folder]
    inside = [mount for mount in others if mount.target.startswith(f"{folder}/")]
    outside = [mount for mount in others if mount not in inside]
    return replace(container, mounts=(*outside, Mount(folder), *inside))
