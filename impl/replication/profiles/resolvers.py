"""Conflict resolution for concurrently changed profiles.

Both resolvers are joins (commutative, associative and idempotent), so primaries converge in any delivery order.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, TypeAlias

from .messages import Profile, Stamp

Resolver: TypeAlias = Callable[[Profile, Profile], Profile]

NEVER: Final[Stamp] = (0, "")


def last_write_wins(one: Profile, other: Profile) -> Profile:
    """Return the most recently changed profile as a whole. Concurrent changes to the other one are lost."""
    return max(one, other, key=last_modified)


def last_modified(profile: Profile) -> Stamp:
    """Return the timestamp of the last change, which identifies this version of the user's profile."""
    return max(profile.stamps, default=NEVER)


def field_merge(one: Profile, other: Profile) -> Profile:
    """Keep the latest value of each field, so that changes to different fields both survive."""
    fields = {field.name: field for field in one.fields}
    for field in other.fields:
        mine = fields.get(field.name)
        if mine is None or mine.stamp < field.stamp:
            fields[field.name] = field
    return Profile(one.user, tuple(fields[name] for name in sorted(fields)))


RESOLVERS: Final[Mapping[str, Resolver]] = {"last-write-wins": last_write_wins, "field-merge": field_merge}
