"""The names under which recorded histories keep versions, conditions and their outcomes.

All names are in lowercase without separators: `If-Match`, `if_match` and `IfMatch` are all `ifmatch`.

See docs/reference/check-versioned.md.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Final

ACTIONS: Final[Mapping[str, str]] = {
    name: action
    for action, names in {
        "get": "get gets read r load fetch lookup query retrieve select find findone download hget head stat",
        "put": "put set write store update upsert save create insert w hset upload insertone updateone",
        "swap": "swap exchange getset getandset getandput",
        "put-if-absent": "putifabsent setifabsent setnx hsetnx putnx createifabsent insertifabsent putifnotexists "
        "setifnotexists",
        "cas": "cas compareandset compareandswap conditionalput",
        "delete": "delete del remove unset erase unlink hdel deleteone",
    }.items()
    for name in names.split()
}

_NOUN: Final = re.compile(r"(?:object|item|key|value|entry|register|row|record|document|doc|blob)$")

TOKENS: Final = ("cas", "castoken", "casid", "casunique")
"""Fields that hold both the tag that a read returns and the tag that a write requires, as in memcached."""

TAGS: Final = ("etag", "newetag", "versionid", *TOKENS)
"""Fields whose values are opaque, even if they are numbers."""

KEY_VERSIONS: Final = ("modrevision", "modifiedindex", "modifyindex", "version", "newversion", "ver", "generation")
"""Fields that hold the version of the key."""

REVISIONS: Final = ("revision", "newrevision", "rev", "resourceversion", "zxid")
"""Fields that hold either the revision of the key's last write or, for a read, that of the whole store."""

VERSIONS: Final = (*KEY_VERSIONS, *REVISIONS, *TAGS)

MATCH_CONDITIONS: Final = frozenset(
    {"ifmatch", "ifgenerationmatch", "previndex"}
    | {f"{prefix}{name}" for prefix in ("if", "expect", "expected", "match") for name in VERSIONS}
)
MISMATCH_CONDITIONS: Final = frozenset({"ifnonematch"})

LAB_ERRORS: Final = frozenset({"ErrVersion", "ErrNoKey", "ErrMaybe"})
"""The errors of the key-value server in MIT 6.5840, whose versions count the puts of each key."""

MISMATCH_ERROR: Final = re.compile(
    r"(?i)\b412\b|precondition|errversion|bad.?version|(?:version|revision|etag).?(?:mismatch|conflict)|conditionalcheck"
    r"|^exists$|^not.?stored$|\w:0$"
)
"""An error, or a count of no rows, that shows that a condition did not hold.

409 does not: S3 returns it for a race with another write.
"""

NOT_MODIFIED_ERROR: Final = re.compile(r"(?i)\b304\b|not.?modified")
ABSENCE_ERROR: Final = re.compile(r"(?i)\b404\b|errnokey|not.?found|no.?such.?key")
ACKNOWLEDGEMENTS: Final = frozenset({"", "ok", "success", "done", "stored", "created", "updated", "deleted"})
REFUSALS: Final = ("EXISTS", "NOT_STORED", "NOT_FOUND")  # of memcached


@lru_cache(maxsize=1024)
def plain_name(name: str) -> str:
    """Return a name without its qualifier and separators, in lowercase: `request.If-Match` becomes `ifmatch`."""
    return re.sub(r"[^a-z]", "", re.split(r"[.:/]", name)[-1].lower())


def standard_action(name: str) -> str | None:
    """Return the action that a recorded name such as `select` or `s3.PutObject` stands for, or None."""
    plain = plain_name(name)
    return ACTIONS.get(plain) or ACTIONS.get(_NOUN.sub("", plain))


def is_version_field(name: str) -> bool:
    """Return whether a field is named like a version or like a condition on one."""
    return plain_name(name) in {*VERSIONS, *MATCH_CONDITIONS, *MISMATCH_CONDITIONS}
