"""Finds the secrets in the environment and command line of this process, and in the commands and machines it starts."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import count, pairwise
from typing import Final

from .env_files import parse_env_file
from .secret_positions import IN_TEXT, select_positions

PASSWORD_VARIABLE: Final = "UPHELD_PASSWORD"  # noqa: S105  # the name of a variable
"""The variable that stands for a password which a command spells out. Further ones are numbered."""

LENGTH_MIN: Final = 8

_SECRET_NAME: Final = re.compile(
    r"""(?ix)
    (PASSW(OR)?D|PASSPHRASE|SECRET|TOKEN|CREDENTIAL|(API|ACCESS|PRIVATE|SECRET)_?KEY) S? \d* (_|$)
    | _(KEY|PASS|PWD|AUTH) _? \d* $
    """
)
_CERTAIN_NAME: Final = re.compile(
    r"(?i)PASS|PWD|SECRET|CREDENTIAL|AUTH|TOKENS?_?\d*$|(API|ACCESS|PRIVATE|SIGNING|ENCRYPTION|MASTER)_?KEY"
)
"""The other secret names, such as ROUTING_KEY and TOKEN_ISSUER, may as well be those of settings."""

_LOCATION_NAME: Final = re.compile(r"(?i)_(FILE|PATH|DIR|URL|ENDPOINT|NAME)$")
_ORDINARY: Final = re.compile(r"[A-Z]?[a-z]{,12}|[\d.]{,20}")
_PART_OF_NAME: Final = re.compile(r"(?:[A-Z]?[a-z]{1,20}(?:[A-Z][a-z]{1,12}){,2}|[A-Z]{,12})\d{,3}")
_URL: Final = re.compile(r"""://[^/\s]*+([^\s?#"']*)""")
_URL_PASSWORD: Final = re.compile(r'://[^/:@\s]*:([^/?#\s",]+)@')
_OPTION: Final = re.compile(
    r"""(?ix)
    (?: (?<![\w-])(?!--no-)--?[\w-]*?(?P<option>passw(?:or)?d|(?:(?<=--)|(?<=db-)|(?<=auth-))pass|requirepass|masterauth|secret|token|api-?key)[ =]
        | (?P<variable>passw(?:or)?d|_pwd|secret|token|api_?key)= )
    (?: '(?P<single>[^']+)' | "(?P<double>[^"]+)" | (?P<bare>(?:[^\s'"&]|&(?!\w+=))+) )
    """
)
_NOT_LITERAL: Final = ("-", "{", "$", "`", "***")
"""The beginnings of another option, a placeholder, a shell's substitution and a mask."""

SWITCH_VALUES: Final = frozenset({"0", "1", "no", "yes", "false", "true"})
"""The values of an option such as ALLOW_EMPTY_PASSWORD."""

type _Variables = tuple[tuple[str, str], ...]

_in_commands: Final[list[str]] = []
_on_machines: Final[dict[tuple[str, str], None]] = {}
_names: Final[set[str]] = set()


def note_command(command: str | Sequence[object]) -> None:
    """Count the passwords in a command among the secrets."""
    found = _find_passwords(command) if isinstance(command, str) else _find_in_words(list(map(str, command)))
    _in_commands.extend(each for each in found if each not in _in_commands)


def note_variable(name: str, value: str) -> None:
    """Count a variable that a simulated machine has set like one of this process, also after it is set again."""
    if _is_secret_name(name) or any(_find_passwords(value, name)):
        _on_machines[name, value] = None


def note_env_file(text: str) -> None:
    """Note the variables in the text of a `.env` file."""
    for name, value in parse_env_file(text):
        note_variable(name, value)


def note_names(names: Iterable[str]) -> None:
    """Keep these names of nodes and files readable, even if a password is a part of one."""
    _names.update(names)


def list_noted_names() -> frozenset[str]:
    return frozenset(_names)


def list_noted_variables() -> _Variables:
    """Return the variables of machines that hold a secret, for another process to note."""
    return tuple(_on_machines)


def find_secrets() -> Mapping[str, str]:
    """Return the secrets by name. That of a password inside a variable, such as a URL, is `VARIABLE.1`."""
    return _search(tuple(os.environ.items()), tuple(_on_machines), tuple(sys.argv), tuple(_in_commands))


@lru_cache(maxsize=1)  # a full trace asks for each message that it splits
def _search(
    environment: _Variables, on_machines: _Variables, arguments: tuple[str, ...], in_commands: tuple[str, ...]
) -> Mapping[str, str]:
    variables = dict(sorted(environment))
    variables.pop("PYTEST_CURRENT_TEST", None)  # it names a test
    secrets = {name: value for name, value in variables.items() if value and _is_secret_name(name)}
    for number, (name, value) in enumerate(on_machines, 1):
        if variables.get(name) == value:
            continue
        # The plain name is preferred, because the user can set it for a replay.
        unique = f"{name}.value{number}" if name in variables else name
        variables[unique] = value
        if value and _is_secret_name(name):
            secrets[unique] = value
    for name, value in variables.items():
        for number, password in enumerate(_find_passwords(value, name), 1):
            secrets[f"{name}.{number}"] = password
    names = (PASSWORD_VARIABLE if number == 1 else f"{PASSWORD_VARIABLE}_{number}" for number in count(1))
    for password in (*_find_in_words(arguments), *in_commands):
        if password not in secrets.values():
            secrets[next(name for name in names if name not in secrets)] = password
    return secrets


def is_ordinary(value: str) -> bool:
    """Return whether a value may well occur with another meaning: a short text, a word, a number or a file."""
    return len(value) < LENGTH_MIN or bool(_ORDINARY.fullmatch(value)) or os.path.exists(value)  # noqa: PTH110  # accepts any name


def is_name(value: str) -> bool:
    """Return whether a value consists of words and small numbers, as `orders.created` and `worker-1` do."""
    return all(map(_PART_OF_NAME.fullmatch, re.split(r"[._:/*#-]", value)))


def is_setting(name: str, value: str) -> bool:
    """Return whether a variable only looks like a secret. It is not masked, but a saved run may refer to it."""
    variable = re.sub(r"\.value\d+$", "", name)
    # A passphrase consists of words too, but has no namespace.
    is_qualified_name = is_name(value) and any(separator in value for separator in ".:/")
    return _is_secret_name(variable) and not _CERTAIN_NAME.search(variable) and is_qualified_name


def _is_secret_name(name: str) -> bool:
    return name.isidentifier() and bool(_SECRET_NAME.search(name)) and not _LOCATION_NAME.search(name)


def _find_in_words(words: Sequence[str]) -> Iterator[str]:
    for word, following in pairwise([*words, ""]):
        is_option = re.fullmatch(r"-[\w-]+", word)
        yield from _find_passwords(f"{word} {_quote(following)}" if is_option else word)
    yield from _find_by_position(" ".join(map(_quote, words)))  # what a short option means depends on the program


def _quote(word: str) -> str:
    """Quote a word in one piece. `shlex` would end the quotes at each apostrophe."""
    return f'"{word}"' if "'" in word else shlex.quote(word)


def _find_passwords(text: str, variable: str = "") -> Iterator[str]:
    found = _URL_PASSWORD.findall(text)
    for match in _OPTION.finditer(text):
        value = match["single"] or match["double"] or match["bare"]
        # A token may be that of a ring or a lock, so only its value tells.
        is_password = re.search(r"(?i)pass|pwd|auth", match["option"] or match["variable"])
        if (is_password and value.lower() not in SWITCH_VALUES) or not is_ordinary(value):
            found.append(value)
    # Saved runs refer to these by number, so new kinds come last.
    found += [each for each in _find_by_position(text) if each not in found]
    for url in _URL.finditer(text):
        if "hook" in f"{variable} {url[0]}".lower():  # whoever knows the path of a webhook may use it
            found += [each for each in url[1].split("/") if not (each in found or is_ordinary(each) or is_name(each))]
    return (each for each in found if not each.startswith(_NOT_LITERAL))


def _find_by_position(text: str) -> Iterator[str]:
    content = text.encode(errors="surrogatepass")
    for position in select_positions(content, IN_TEXT):
        for spelling in position.pattern.findall(content):
            value = spelling.decode(errors="surrogatepass")
            if value and not value.startswith(_NOT_LITERAL) and value.lower() not in SWITCH_VALUES:
                yield value
