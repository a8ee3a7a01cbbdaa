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
    """The compressed folders of all nodes, and their digest."""

    digest: str
    archive: bytes

    @classmethod
    def pack(cls, folders: Mapping[str, Sequence[SavedName]]) -> PreparedFolders:
        # Names need not be UTF-8, so JSON and MessagePack cannot hold them. Version 2 has no shared references.
        encoded = marshal.dumps({node: [tuple(name) for name in folders[node]] for node in sorted(folders)}, 2)
        return cls(hashlib.sha256(encoded).hexdigest()[:DIGEST_DIGITS], zlib.compress(encoded, level=1))

    def unpack(self) -> Mapping[str, Sequence[SavedName]]:
        return _unpack(self.archive)


@lru_cache(maxsize=2)
def _unpack(archive: bytes) -> Mapping[str, Sequence[SavedName]]:
    folders = marshal.loads(zlib.decompress(archive))  # noqa: S302  # from a process of the same command
    return {node: [SavedName(*fields) for fields in names] for node, names in folders.items()}
