"""The lines of a Python stack that an account names."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

LIBRARY_LINES_MAX: Final = 4
USER_LINES_MAX: Final = 12

CLIENT_LIBRARY: Final = re.compile(
    r"/(?:redis|valkey|psycopg\w*|asyncpg|pg8000|pymysql|aiosqlite|sqlalchemy|django/(?:db|utils)|requests"
    r"|urllib3|httpx|httpcore|aiohttp|anyio|asgiref)/|/peewee\.py"
)
"""The libraries that only carry a request. The code that decided to send it is further out."""


class SourceLine(NamedTuple):
    """A line of code.

    Attributes:
        file, number: The name of its file, with the folder if that is a package, and its number in the file.
        function: The function that it belongs to.
        is_library: Whether it is in an installed package.
        text: The code, without indentation.
    """

    file: str
    number: int
    function: str
    is_library: bool
    text: str = ""

    @property
    def place(self) -> str:
        return f"{self.file}:{self.number}"

    @property
    def is_client_library(self) -> bool:
        """Whether it is in a `CLIENT_LIBRARY`. `file` must still be the whole path."""
        return self.is_library and CLIENT_LIBRARY.search(self.file) is not None


def only_carries(stack: Iterable[SourceLine]) -> bool:
    """Return whether a stack has no line outside the client libraries."""
    return all(line.is_client_library for line in stack)


def trim_stack(stack: Iterable[SourceLine]) -> list[SourceLine]:
    """Return the user's lines of a stack, after those of the library that they called. The innermost comes first."""
    lines = list(stack)
    lines = [each for each in lines if not each.is_client_library] or lines
    users = [each for each in lines if not each.is_library]
    if not users:
        return lines[:LIBRARY_LINES_MAX]
    called = lines[: lines.index(users[0])]
    del called[LIBRARY_LINES_MAX - 1 : -1]  # the function that the user called says most about the library's intent
    return called + users[:USER_LINES_MAX]
