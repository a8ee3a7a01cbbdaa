"""The folders of a cluster that was prepared once, in the form in which they travel between processes."""

from __future__ import annotations

import hashlib
import marshal
import zlib
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from .folders import SavedName
from .versions import DIGEST_DIGITS


class PreparedFolders(NamedTuple):
    """The compressed folders of all nodes, their digest, and the digests of the programs that made them, by path."""

    digest: str
    archive: bytes
    loaded_code: Mapping[str, str]

    @classmethod
    def pack(cls, folders: Mapping[str, Sequence[SavedName]], loaded_code: Mapping[str, str]) -> PreparedFolders:
        # A database has many equal files, so each name holds an index into the distinct contents.
        indices: dict[bytes, int] = {}
        entries = {
            node: [(tuple(name._replace(data=b"")), indices.setdefault(name.data, len(indices))) for name in names]
            for node, names in sorted(folders.items())
        }
        # Names need not be UTF-8, so JSON cannot hold them. With version 2, equal values have equal encodings.
        encoded = marshal.dumps((entries, list(indices)), 2)
        return cls(hashlib.sha256(encoded).hexdigest()[:DIGEST_DIGITS], zlib.compress(encoded, level=1), loaded_code)

    def unpack(self) -> Mapping[str, Sequence[SavedName]]:
        return _unpack(self.archive)


@lru_cache(maxsize=2)
def _unpack(archive: bytes) -> Mapping[str, Sequence[SavedName]]:
    entries, contents = marshal.loads(zlib.decompress(archive))  # noqa: S302  # from a process of the same command
    return {
        node: [SavedName(*fields)._replace(data=contents[index]) for fields, index in names]
        for node, names in entries.items()
    }
