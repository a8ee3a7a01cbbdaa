"""Reads the health checks that upheld can make by itself: a request for a URL, and a database's own."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ..commands.addresses import LOOPBACK, LOOPBACK_NAMES
from ..commands.containers import HealthCheck
from .stock import CannotRun
from .wrappers import expand_variables, find_script

_DATABASE_CLIENTS: Final = {
    "pg_isready": HealthCheck("postgres", 5432),
    "psql": HealthCheck("postgres", 5432),
    "redis-cli": HealthCheck("redis", 6379),
    "valkey-cli": HealthCheck("redis", 6379),
}
_LOCAL_HOSTS: Final = (LOOPBACK, *LOOPBACK_NAMES, "[::1]", "$HOSTNAME", "${HOSTNAME}")
_WITHOUT_EFFECT: Final = re.compile(
    r"\s*(\|\|\s*(exit( \d+)?|false);?\s*$|[12&]?>\s*(/dev/null|&[12])|\|\s*grep.*PONG\S*)"
)
_HTTP_CLIENT: Final = re.compile(r"curl|wget|http|python[\d.]*|node")
_REQUEST_OPTION: Final = re.compile(r"-[uHXd]|--(user|password|header|request|data|post-data|unix-socket)(=.*)?")


def read_health_check(
    name: str, test: Sequence[str], hosts: Collection[str], environment: Mapping[str, str]
) -> HealthCheck | None:
    """Return the check in compose's `test` of the service `name`, or None if it has none, or raise `CannotRun`."""
    if len(test) < 2 or test[1] in {"true", "/bin/true", "exit 0"}:
        return None
    script = test[1] if test[0] == "CMD-SHELL" else find_script(test[1:])
    words = _split(expand_variables(script, environment)) if script else test[1:]
    own_hosts = [name, *hosts, *_LOCAL_HOSTS]
    if words and (check := _read_database_check(words, own_hosts) or _read_url_check(words, own_hosts)):
        return check
    raise CannotRun(
        f"its health check `{script or shlex.join(test[1:])}` is neither a URL of its own nor a database's check; "
        f'give replace={{"{name}": {{"healthcheck": {{"disable": True}}}}}}, and `ready` if an open port is not enough'
    )


def _split(script: str) -> list[str]:
    """Return the words of a script, or none if it has several commands."""
    lexer = shlex.shlex(_WITHOUT_EFFECT.sub("", script), posix=True, punctuation_chars=";&|")
    lexer.whitespace_split = True
    try:
        words = list(lexer)
    except ValueError:
        return []
    return words if {";", "&&", "|", "||"}.isdisjoint(words) else []


def _read_database_check(words: Sequence[str], own_hosts: Collection[str]) -> HealthCheck | None:
    default = _DATABASE_CLIENTS.get(posixpath.basename(words[0]))
    text = " ".join(words)
    host = re.search(r" (?:-h ?|--host[ =])(\S+)", text)
    if default is None or (host and host[1] not in own_hosts):
        return None
    if posixpath.basename(words[0]) == "psql" and not re.search(r"(?i)select 1;?( -|$)", text):  # it may await a table
        return None
    port = re.search(r" (?:-p ?|--port[ =])(\d+)", text)
    return HealthCheck(default.protocol, int(port[1])) if port else default


def _read_url_check(words: Sequence[str], own_hosts: Collection[str]) -> HealthCheck | None:
    program = posixpath.basename(words[0])
    if not _HTTP_CLIENT.fullmatch(program) or any(map(_REQUEST_OPTION.fullmatch, words)):
        return None
    host = "|".join(map(re.escape, own_hosts))
    urls = re.findall(rf"""(?:http://| )(?:{host})(?::(\d+))?(/[^\s'"$]*)?(?=[\s'"]|$)""", " ".join(words))
    if len(urls) != 1:
        return None
    port, path = urls[0]
    # Without --fail, curl succeeds whatever the status is.
    fails = program != "curl" or any(re.match(r"-[a-zA-Z]*f|--fail", word) for word in words)
    return HealthCheck("http", int(port or 80), path or "/", accepts_errors=not fails)
