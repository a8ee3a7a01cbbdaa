"""The vocabulary of outcomes: status words, HTTP and gRPC statuses, and error messages.

A word means `fail` only if it proves that the request had no effect. For example, a Raft server also answers
ErrWrongLeader if it lost its leadership while the entry was being replicated, and gRPC also reports RESOURCE_EXHAUSTED
if the response was too large.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Final, Literal, TypeAlias

from ..errors import UsageError
from ..field_names import split_words
from ..values import Map, Value, normalize_numbers, to_json

Meaning: TypeAlias = Literal["ok", "absent", "conflict", "fail", "info", "error"]
"""`conflict` is a failed precondition. `error` says only that something went wrong; another field may say what."""

CHOICES: Final[tuple[Meaning, ...]] = ("ok", "fail", "info", "absent")
"""The meanings that the user can give to a word."""

GRPC_STATUSES: Final = (
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
)  # fmt: skip
"""The names of gRPC's statuses, by number."""

_WORDS: Final[Mapping[Meaning, str]] = {
    "ok": "ok okay success successful succeeded done complete completed return returned response reply end finish "
    "finished true yes acknowledged ack acked committed applied created updated deleted stored found hit nocontent "
    "noerror",
    "absent": "notfound nokey nosuchkey keynotfound keydoesnotexist doesnotexist notexist notexists keynotexist "
    "keymissing missingkey nonode enoent keyerror nosuchelement absent missing miss cachemiss norows objectnotfound "
    "itemnotfound empty",
    "conflict": "version versionmismatch wrongversion badversion versionconflict conflict mismatch preconditionfailed "
    "failedprecondition conditionfailed conditionnotmet conditionalcheckfailed alreadyexists keyalreadyexists keyexists "
    "nodeexists casfailed casmismatch comparefailed didnotsucceed notstored",
    "fail": "fail rejected refused denied invalidargument permissiondenied accessdenied unauthenticated unauthorized "
    "forbidden unimplemented outofrange badrequest toomanyrequests throttled ratelimited notmodified",
    "info": "info unknown maybe pending indeterminate ambiguous crashed crash cancelled canceled aborted internal "
    "internalserver dataloss resourceexhausted wronggroup badgateway eof io",
    "error": "error err failed failure false no exception",
}
_MEANINGS: Final = {word: meaning for meaning, words in _WORDS.items() for word in words.split()}
_HTTP_STATUSES: Final[Mapping[Meaning, tuple[int, ...]]] = {
    "ok": (200, 201, 203, 204, 205),  # 202 promises no effect yet, and 206 and 207 describe parts
    "absent": (404, 410),
    "conflict": (409, 412),
    "fail": (304, 307, 308, 400, 401, 403, 405, 406, 411, 413, 414, 415, 421, 422, 423, 428, 429, 431),
    "info": (408, 499, *range(500, 600)),
}
_HTTP: Final = {str(code): meaning for meaning, codes in _HTTP_STATUSES.items() for code in codes}
_MAELSTROM: Final[Mapping[int, Meaning]] = {20: "absent", 21: "conflict", 22: "conflict"}
_NO_ERROR: Final = frozenset({"", "-", "0", "nil", "none", "null", "false", "no", "na", "nan"})
_PREFIXES: Final = frozenset({"err", "error", "status", "code", "codes", "grpc", "http", "k", "e"})
_INDETERMINATE: Final = (
    r"time[ds]? ?out|deadline|unavailable|unreachable|connect|\bconn\b|econn|broken pipe|reset by|socket|network|"
    r"leader|cancel|interrupt|\beof\b|no (response|reply|answer|quorum|route|such host)|shut(ting)? ?down"
)
_ABSENT_MESSAGE: Final = r"\bno such key\b|\bkey\b( \S+){0,3} (not found|does not exist|doesn t exist)$"
_HINTS_AT_ABSENCE: Final = (
    r"found|exist|\bno such\b|\bmiss|absent|\bnil\b|\bnull\b|empty|\bkey\b|\bno (value|entry|row)"
)
_NAME_LENGTH_MAX: Final = 60


def word_of(value: Value) -> str:
    """Return the text of a status or error. That of a list is its first element, and that of an object its code."""
    if isinstance(value, tuple) and value:
        return word_of(value[0])
    if isinstance(value, Map):
        fields = {name.lower().replace("_", ""): each for name, each in value.items()}
        names = ("code", "statuscode", "type", "error", "message", "msg")
        words = [word_of(fields[name]) for name in names if fields.get(name)]
        return next((word for word in words if meaning_of(word)), words[-1] if words else to_json(value))
    return value.strip() if isinstance(value, str) else to_json(normalize_numbers(value))


def name_of(word: str) -> str:
    """Return the name of a word in the coverage, which `--outcomes` and `--accept` can take."""
    return " ".join(re.sub(r"[,=]", " ", word).split())[:_NAME_LENGTH_MAX].strip() or "(empty)"


def key_of(word: str) -> str:
    """Return the form in which words are compared: without case and separators."""
    name = name_of(word)
    return "-" * name.startswith("-") + "".join(split_words(name)) or name


def code_in(word: str) -> str | None:
    """Return the status code in a text such as `404 Not Found` or `rpc error: code = NotFound desc = ...`, or None."""
    match = re.match(r"(?:HTTP(?:/[\d.]+)?[ _-]?|status(?: code)?:? )?(\d{3})(?![\w.])", word, re.IGNORECASE)
    match = match or re.search(r"\bcode ?= ?([A-Za-z_]+)", word) or re.match(r"(?:\d\d? )?([A-Z][A-Z_]+):", word)
    return match[1] if match else None


@lru_cache(maxsize=4096)
def meaning_of(word: str) -> Meaning | None:
    """Return what a status or error means, or None if it is unknown."""
    code = code_in(word)
    if code is not None and code.isdigit():
        return _HTTP.get(code)
    meaning = _look_up(code or word)
    if meaning not in {None, "error"}:
        return meaning
    text = " ".join(split_words(word))
    if re.search(_INDETERMINATE, text):
        return "info"
    if re.search(_ABSENT_MESSAGE, text):
        return "absent"
    return _look_up(word)


def _look_up(word: str) -> Meaning | None:
    """Look up a word in any spelling: `NOT_FOUND`, `ErrNotFound`, `StatusCode.NOT_FOUND`, `a.b.NotFoundException`."""
    words = split_words(word if " " in word else re.split(r"[.:/]", word.strip(".:"))[-1])
    while "".join(words) not in _MEANINGS and len(words) > 1:
        if words[0] in _PREFIXES:
            del words[0]
        elif words[-1] in {"error", "exception"}:
            del words[-1]
        else:
            break
    return _MEANINGS.get("".join(words))


def means_no_error(value: Value) -> bool:
    """Return whether the content of an error field says that there was none, such as null, 0 or `<nil>`."""
    return value == () or (not isinstance(value, Map | tuple) and (not value or key_of(word_of(value)) in _NO_ERROR))


def hints_at_absence(word: str) -> bool:
    """Return whether an unknown message could be a way of saying that nothing was found."""
    return re.search(_HINTS_AT_ABSENCE, " ".join(split_words(word))) is not None


def meaning_of_event_error(error: Value) -> Meaning | None:
    """Return what the `error` of an event means. In events, small numbers are Maelstrom's error codes."""
    first = error[0] if isinstance(error, tuple) and error else error
    return _MAELSTROM[first] if type(first) is int and first in _MAELSTROM else meaning_of(word_of(error))


def is_mismatch(error: Value) -> bool:
    """Return whether the error of a failed cas says that it found another value. No error counts as one."""
    return means_no_error(error) or meaning_of_event_error(error) in {"conflict", "absent"}


def parse_overrides(outcomes: Mapping[str, str]) -> dict[str, Meaning]:
    """Return the user's meanings by the `key_of` their words.

    Raises:
        UsageError: A meaning is not one of `CHOICES`.
    """
    overrides = {}
    for word, given in outcomes.items():
        meaning = next((choice for choice in CHOICES if choice == str(given).lower()), None)
        if meaning is None:
            raise UsageError(f"outcomes: unknown outcome {given!r} for {word!r}; use one of {', '.join(CHOICES)}")
        overrides[key_of(str(word))] = meaning
    return overrides


_FAILURE_PATTERN: Final = (
    r"(?i)err|fail|time.?d?.?out|denied|reject|refus|conflict|abort|unavail|unknown|full|false|^no"
)


def may_mean_failure(result: Value) -> bool:
    """Return whether the result of an update may say that it did not take effect."""
    if isinstance(result, int):
        return result <= 0 or 400 <= result < 600  # the error statuses of HTTP
    return isinstance(result, str) and re.search(_FAILURE_PATTERN, result) is not None
