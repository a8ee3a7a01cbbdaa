"""What the name of a field or column reveals about its effect on a verdict, and whether the field is set."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Final, Literal, TypeAlias

FieldRole: TypeAlias = Literal["condition", "expiry", "consistency", "version", "result"]
"""The roles of fields that could change a verdict."""

SignalRole: TypeAlias = Literal[
    "status", "grpc", "span", "error", "success", "found", "missing", "unknown", "ambiguous", "count"
]
"""The roles of fields that report an outcome. Those from `success` to `ambiguous` are flags; an `ambiguous` one is
`success` or `found`. A `count` is the number of rows that an update affected."""

MESSAGES: Final = ("request", "response")
"""The fields of `Event.extra` that hold the fields of a request and of a response."""

SPAN_STATUS: Final = "span.status"
"""The name of the column for the status of an OpenTelemetry span."""

VALUE_AS_RESULT: Final = "value of a read without a result"
"""The name in the coverage of the decision to take a row's value as its result."""

UNLOGGED_VALUE: Final = "unlogged_value"
"""The extra field of a write or read whose value is not in the file. It is true, or `MAYBE` if there may be none."""
MAYBE: Final = "maybe"

_CACHE_SIZE_MAX: Final = 4096


def vocabulary(text: str) -> frozenset[str]:
    """Return the set of the words in `text`."""
    return frozenset(text.split())


_SIGNALS: Final[Mapping[SignalRole, frozenset[str]]] = {
    "status": vocabulary(
        "status statuscode outcome httpstatus httpstatuscode httpcode responsecode responsestatus resultcode"
    ),
    "error": vocabulary(
        "error err exception errormessage errormsg errmsg errstr errortype errorcode errcode errno exceptiontype "
        "exceptionmessage iserror haserror failed"
    ),
    "success": vocabulary("ok success succeeded successful isok issuccess acked acknowledged"),
    "found": vocabulary("found exists exist present isfound keyexists keyfound hasvalue"),
    "missing": vocabulary("notfound missing absent"),
    "unknown": vocabulary("unknown timeout timedout istimeout indeterminate maybe ambiguous uncertain pending"),
    "count": vocabulary(
        "rowcount rowsaffected affectedrows affected affectedcount numaffected numaffectedrows numrowsaffected "
        "rowschanged changedrows rowsupdated updatedrows rowsmodified rowsmatched rowsdeleted deletedrows rowsinserted "
        "updatecount updatedcount modifiedcount matchedcount upsertedcount insertedcount deletedcount nmodified "
        "nmatched nupserted ninserted nremoved recordsaffected"
    ),
}
_EXPIRY: Final = vocabulary("ttl lease expiry expire expires expiration expired")
_CONSISTENCY: Final = vocabulary("consistency consistent stale staleness serializable linearizable isolation")
_READ_MODES: Final = vocabulary(
    "readmode readpreference readconcern writeconcern readlevel followerread localread quorum quorumread asof snapshot "
    "atrevision atversion"
)
_CONDITIONS: Final = vocabulary(
    "if unless only guard overwrite expected expect condition conditions conditional precondition compare cas nx xx"
)
_CONDITION_NAMES: Final = vocabulary("ifmatch ifnonematch createonly previndex old oldvalue current currentvalue")
_VERSIONS: Final = vocabulary("version ver revision rev etag generation")
_VERSION_NAMES: Final = vocabulary("modifyindex modifiedindex versionid versionnumber zxid mzxid casid casunique")
_SOFTWARE: Final = vocabulary(
    "agent api app application build client code distro driver format git go harness http java jvm kernel lib library "
    "log node os protocol python runtime schema scope sdk server service software telemetry test tls tool"
)
"""Words that make `version` the version of a program, and not of a stored value."""
_RESULTS: Final = vocabulary(
    "result results response output answer reply returnvalue returnedvalue readvalue previous prev previousvalue prevvalue "
    "prevkv swapped applied committed aborted rejected deleted existed conflict"
)
_SCOPES: Final = vocabulary(
    "bucket table namespace ns collection database db schema keyspace tenant partition topic queue stream field column "
    "family columnfamily container folder directory dir prefix partitionkey sortkey rangekey hashkey subkey"
)
_MEASURES: Final = vocabulary("size length len bytes port weight cost rate")
_CONTAINERS: Final = vocabulary("options opts params parameters headers meta metadata")
_METADATA: Final = vocabulary(
    "id uuid seq seqno seqnum sequence serial nonce time timestamp ts at latency duration elapsed took deadline server "
    "node host hostname addr address endpoint peer replica leader term shard region zone client clerk worker thread "
    "process session trace span attempt attempts retry retries hint debug comment description msg level logger"
)
_UNITS: Final = vocabulary("ns us ms s sec nanos micros millis seconds unix name num number no count")


def split_words(name: str) -> list[str]:
    """Split a name into lowercase words: `startTime (ms)` becomes start, time, ms."""
    spaced = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", " ", name)
    return re.findall(r"[^\W_]+", spaced.lower())


def plain_name(name: str) -> str:
    """Return a name in lowercase and without separators."""
    return "".join(split_words(name))


@lru_cache(maxsize=_CACHE_SIZE_MAX)
def signal_role(name: str) -> SignalRole | None:
    """Return the way in which a field with this name reports an outcome, or None if it does not."""
    words = split_words(name)
    if name == SPAN_STATUS:
        return "span"
    if "grpc" in "".join(words) and "".join(words).endswith(("status", "code")):
        return "grpc"
    spellings = {"".join(words), plain_name(name.rpartition(".")[2])}
    return next((role for role, names in _SIGNALS.items() if spellings & names), None)


@lru_cache(maxsize=_CACHE_SIZE_MAX)
def field_role(name: str) -> FieldRole | None:
    """Return the way in which a field with this name could change a verdict, or None if the name suggests none."""
    words = split_words(name.replace("ETag", "etag"))
    last = plain_name(name.rpartition(".")[2])
    if _EXPIRY.intersection(words) or last in {"ex", "px", "maxage", "leaseid"}:
        return "expiry"
    if _CONSISTENCY.intersection(words) or last in _READ_MODES:
        return "consistency"
    if (_CONDITIONS.intersection(words) and last not in {"casid", "casunique"}) or last in _CONDITION_NAMES:
        return "condition"
    is_version = last in _VERSION_NAMES or (words and words[-1] in _VERSIONS)
    if is_version and not name.startswith("@") and _SOFTWARE.isdisjoint(words):
        return "condition" if words[0] in {"prev", "old", "base", "from", "match"} else "version"
    return "result" if last in _RESULTS else None


def is_zero(value: object) -> bool:
    """Return whether a value is what Go writes for a field that was not set: null, false, 0, "" or a struct of these."""
    return all(map(is_zero, value.values())) if isinstance(value, Mapping) else not value


@lru_cache(maxsize=_CACHE_SIZE_MAX)
def is_scope(name: str) -> bool:
    """Return whether a field with this name may tell objects with the same key apart, as a bucket or a table does."""
    words = split_words(name)
    if len(words) > 1 and words[-1] in {"name", "id", "index", "number"}:
        words.pop()
    if not words or words[0] in {"k8s", "service", "code", "network", "net", "log"}:
        return False
    is_unit = words[-1] == "ns" and len(words) > 1
    return "".join(words) in _SCOPES or (words[-1] in _SCOPES and not is_unit and field_role(name) is None)


@lru_cache(maxsize=_CACHE_SIZE_MAX)
def is_transaction_id(name: str) -> bool:
    """Return whether a field with this name may identify the transaction that an operation belongs to."""
    pattern = r"(^| )((txn?|trx|trans|xact|transaction) ?(id|uuid|no|num|number)?|xid|gtid)$"
    return field_role(name) is None and re.search(pattern, " ".join(split_words(name))) is not None


def may_hold_data(name: str) -> bool:
    """Return whether a column of unknown meaning could hold keys, values or results, going by its name."""
    words = split_words(name)
    is_resource = "." in name and words[:1] in (["service"], ["telemetry"], ["k8s"], ["os"], ["process"], ["host"])
    return bool(words) and not is_metadata(name) and not is_resource and words[-1] not in _MEASURES


def is_container(name: str) -> bool:
    """Return whether a field with this name usually holds an object of further fields."""
    return name in MESSAGES or plain_name(name) in _CONTAINERS


@lru_cache(maxsize=_CACHE_SIZE_MAX)
def is_metadata(name: str) -> bool:
    """Return whether the name is that of an ID, a sequence number, a timestamp, a server or the like."""
    words = split_words(name)
    while len(words) > 1 and words[-1] in _UNITS:
        words.pop()
    if not words or field_role(name) is not None or words[0] in {"key", "item", "object", "account", "tenant"}:
        return False
    return words[-1] in _METADATA or "".join(words) in {"clientid", "requestid", "reqid", "traceid", "timeout"}
