"""Keeps the first folders of a stock database for later commands, since `initdb` takes long to simulate.

An entry is named by a digest of all that it depends on. The versions of the programs that made it are known only
afterwards, so it lists them. The name is public, and the description is not: it may have passwords, which an init
script can copy into any file. Entries are therefore masked with a stream of bytes that only the description gives.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from compression import zstd
from contextlib import suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Final

import msgspec
import numpy as np

from ...campaigns.source import runtime_digest
from ...commands.containers import Container
from ...programs.cache import cache_folder, mark_used, store
from ..description.project_files import list_project_files
from ..disks.folders import SavedName
from ..versions import digest_file, version_changes

BYTES_MAX: Final = 256 << 20


class DatabaseFolders(msgspec.Struct, frozen=True):
    """The names in a database's folders, their data by digest, and the digests of the programs that made them."""

    names: list[SavedName]
    data: dict[bytes, bytes]
    loaded_code: dict[str, str]


class CacheEntry:
    """The entry for a node with this container. `programs` has the digests of the files that start it."""

    def __init__(self, node: str, container: Container, programs: Mapping[str, str], here: Path) -> None:
        sources = [mount.source for mount in container.mounts if mount.source]
        files = {str(file): digest_file(file) for source in sources for file in list_project_files(source, here)}
        self._description = msgspec.json.encode([node, container, programs, files, runtime_digest()], order="sorted")
        self._path = cache_folder("databases") / hashlib.blake2b(self._description, digest_size=16).hexdigest()
        self._here = here

    def load(self) -> DatabaseFolders | None:
        """Return the folders, or None if the entry is missing, damaged or made by other programs."""
        try:
            content = zstd.decompress(self._mask(self._path.read_bytes()))
            folders = msgspec.msgpack.decode(content, type=DatabaseFolders)
        except OSError, zstd.ZstdError, msgspec.DecodeError:
            return None
        if any(version_changes(folders.loaded_code, self._here)):
            return None
        mark_used(self._path)
        return folders

    def save(self, folders: DatabaseFolders) -> None:
        """Write the entry, unless the cache cannot be written."""
        content = zstd.compress(msgspec.msgpack.encode(folders), options={zstd.CompressionParameter.checksum_flag: 1})
        with suppress(OSError), NamedTemporaryFile(prefix="upheld-", delete_on_close=False) as file:
            file.write(self._mask(content))
            file.close()
            store(Path(file.name), self._path, bytes_max=BYTES_MAX)

    def _mask(self, content: bytes) -> bytes:
        stream = hashlib.shake_256(self._description).digest(len(content))
        return (np.frombuffer(content, np.uint8) ^ np.frombuffer(stream, np.uint8)).tobytes()
