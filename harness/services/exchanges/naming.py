"""Names the exchanges that are *steps* of an application, so that all calls of one action have steps of the same names.

A name has the verb, and the table, key or path without its numbers and IDs: `UPDATE accounts`, `LPUSH jobs` or
`POST /v1/orders/?`. It has no values, since these differ from call to call. Steps of one name differ by their order.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from . import http, resp, sql
from .messages import Message
from .pairing import SQLITE, Exchange

PARTS_MAX: Final = 3
"""The number of a pipeline's requests that its name lists."""

WITH_DATA: Final = " -> data"
"""The end of the second name of a step whose reply is not empty. It tells a poll that finds work from an idle one."""

ID: Final = re.compile(
    r"\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b"  # a UUID, of which a part may have no digit
    r"|(?<![\w-])(?=[\w-]*[A-Z])(?=[\w-]*\d)[\w-]{20,}"  # a token
    r"|(?<![^\W_])(?!v\d\b)[^\W\d_]*\d[^\W_]*"  # a word with a digit, other than the version of an API
)
BASE64: Final = re.compile(r"(?<![\w+/-])(?=[\w+/-]*(?:[A-Z][a-z]*\d|\d[a-z]*[A-Z]))[\w+/-]{20,}=*")
"""A token in a key of Redis, which may contain slashes. Unlike a path, it has a word with both a capital and a digit."""

EMPTY: Final = re.compile(r"nil|\[\]|(?:[A-Z]+ )?0(?: 0| changed)?|no rows|\(NULL(?:, NULL)*\)")
EMPTY_HTTP: Final = re.compile(r"204|4\d\d")
"""The statuses of a request that found nothing, or was refused."""

REDIS_SCRIPT: Final = re.compile(r"(?i)EVAL\w* (?:'.*?'|\S+) (?:0\b|\d+ (\S+))")
REDIS_SETUP: Final = frozenset({"MULTI", "UNWATCH", "SCRIPT", "PING"})

SQL_TABLE: Final = re.compile(r"(?i)(?<!FOR )(?<!DO )(?<!KEY )\b(?:FROM|INTO|UPDATE|JOIN) ([\w.]+)")
SQL_FUNCTION: Final = re.compile(r"([\w.]+)\(")
SQL_TWO_PHASE: Final = re.compile(r"(?i)PREPARE TRANSACTION$|(?:COMMIT|ROLLBACK) PREPARED")


class StepName(NamedTuple):
    """What a request and its reply say about a step.

    Attributes:
        subjects: The tables, keys or paths that it uses.
        is_change: Whether it may change them.
        is_visible: Whether others can see that change at once. Within a transaction, only the commit is visible.
        has_data: Whether its reply is not empty.
    """

    text: str
    subjects: frozenset[str]
    is_change: bool
    is_visible: bool
    has_data: bool = True

    @property
    def aliases(self) -> tuple[str, ...]:
        """The names by which a fault can wait for it."""
        return (self.text, self.text + WITH_DATA) if self.has_data else (self.text,)


class StepNamer:
    """Names the exchanges of one connection, in order."""

    def __init__(self, protocol: str) -> None:
        self._protocol = protocol
        self._has_begun = False  # of SQLite alone, whose replies do not say whether a transaction is open
        self._uncommitted: list[StepName] = []

    def name(self, requests: Sequence[Message], replies: Sequence[Message]) -> StepName | None:
        """Return the step of an answered request or pipeline, or None if it only prepares for others."""
        parts: list[StepName] = []
        for request, reply in zip(requests, replies, strict=True):
            # A client repeats a script that Redis does not know yet, and only the repetition is the step.
            if not (request.is_handshake or reply.text.startswith("NOSCRIPT")):
                parts += self._name_parts(request, reply)
        if not parts:
            return None
        return StepName(
            text="; ".join(list(dict.fromkeys(each.text for each in parts))[:PARTS_MAX]),
            subjects=frozenset(subject for each in parts for subject in each.subjects),
            is_change=any(each.is_change for each in parts),
            is_visible=any(each.is_visible for each in parts),
            has_data=any(each.has_data for each in parts),
        )

    def _is_empty(self, reply: Message) -> bool:
        return bool(EMPTY_HTTP.match(reply.text) if self._protocol == http.NAME else EMPTY.fullmatch(reply.text))

    def _name_parts(self, request: Message, reply: Message) -> Iterator[StepName]:
        has_data = not self._is_empty(reply)
        if self._protocol not in {http.NAME, resp.NAME}:
            for statement in sql.split(request.source or request.text):
                if part := self._name_statement(statement, reply, has_data=has_data):
                    yield part
            if self._protocol != SQLITE and not reply.is_in_transaction:
                self._uncommitted = []
            return
        verb, target, *_ = *request.text.split(" ", 2), ""
        verb = verb.upper()
        if self._protocol == http.NAME:
            target = ID.sub("?", target.partition("?")[0])
            subject = target.partition("?")[0].rstrip("/-:_")  # `POST /orders` changes what `GET /orders/7` reads
        else:
            if script := REDIS_SCRIPT.match(request.text):  # it is sent as text at first, and later as a digest
                verb = "EVAL"
                target = script[1] or ""
            subject = target = ID.sub("?", BASE64.sub("?", target))
        if verb not in REDIS_SETUP:
            is_change = not request.is_read
            yield StepName(f"{verb} {target}".strip(), frozenset([subject]), is_change, is_change, has_data)

    def _name_statement(self, statement: str, reply: Message, *, has_data: bool) -> StepName | None:
        first_word = re.search(r"\w+", statement)
        if first_word is None or sql.SETUP.match(statement):
            return None
        verb = first_word[0].upper()
        if phase := SQL_TWO_PHASE.match(statement):
            return _name_commit(self._uncommitted)._replace(text=phase[0].upper())
        if verb in {"BEGIN", "START"}:
            if self._protocol == SQLITE:
                self._has_begun = True
                self._uncommitted = []
            return None
        if verb in {"COMMIT", "END", "ROLLBACK", "ABORT"}:
            changes = self._uncommitted
            if not reply.is_error:  # otherwise it may not have run
                self._has_begun = False
                self._uncommitted = []
            return _name_commit(changes) if changes and verb in {"COMMIT", "END"} else None

        subjects = [ID.sub("?", name) for name in SQL_TABLE.findall(statement)]
        if not subjects:
            subjects = [f"{name}()" for name in SQL_FUNCTION.findall(statement)[:1]]
        is_change = not sql.is_read(statement)
        is_visible = is_change and not (reply.is_in_transaction or self._has_begun)
        step = StepName(" ".join([verb, *subjects[:1]]), frozenset(subjects), is_change, is_visible, has_data)
        # Before these verbs, Python begins a transaction of SQLite without a statement.
        may_begin = verb in {"INSERT", "UPDATE", "DELETE", "REPLACE"}
        if is_change and (self._protocol != SQLITE or self._has_begun or may_begin):
            self._uncommitted.append(step)
        return step


def _name_commit(changes: Sequence[StepName]) -> StepName:
    """Name a commit after its first change, so that a fault which waits for it ignores the commits of a poller."""
    found = [each for each in changes if each.has_data]
    certain = [each for each in found if not each.text.startswith("SELECT")]  # a poller's query may call a function
    first = next(iter(certain or found), None)
    text = f"COMMIT of {first.text}" if first else "COMMIT"
    subjects = frozenset(subject for each in changes for subject in each.subjects)
    return StepName(text, subjects, is_change=True, is_visible=True)


def name_exchanges(exchanges: Iterable[Exchange]) -> Iterator[tuple[Exchange, StepName]]:
    """Yield the exchanges of a finished run that are steps, with the names that they had while it ran."""
    namers: dict[tuple[str, int], StepNamer] = {}
    for each in exchanges:
        if each.protocol and len(each.replies) == len(each.requests):
            namer = namers.setdefault((each.sender, each.connection), StepNamer(each.protocol))
            if name := namer.name(each.requests, each.replies):
                yield each, name
