"""The values and the input limits that the readers share."""

from __future__ import annotations

from typing import Any, Final, NoReturn

from ...histories.io.limits import DEFAULT_LIMITS, Limits

LIMITS: Final = Limits(line_bytes_max=DEFAULT_LIMITS.bytes_max, expansion_max=1_000_000)
"""Only the total size is limited: a trace may be a single line, and state graphs compress very well."""


class FrozenMap(dict[Any, Any]):
    """An immutable record, variant or function. It is hashable, because it may be a set element or a key."""

    __slots__ = ()

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))

    def __reduce__(self) -> tuple[type[FrozenMap], tuple[dict[Any, Any]]]:
        return type(self), (dict(self),)

    def _refuse(self, *_arguments: Any, **_keywords: Any) -> NoReturn:
        raise TypeError("a value of the specification cannot be changed; copy it with dict(...)")

    __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = update = _refuse
