"""A machine's real folders, and what a power loss leaves of them.

The model is a file system with one ordered journal for metadata, such as ext4 with `noauto_da_alloc`:

- A file has the contents and length that it had when its last completed sync began. Without a sync, it is empty.
- Names (creation, rename, link, deletion) are as they were when the last completed sync that commits the journal
  began. Every sync does so, except an `fdatasync` that only overwrites data. Source: `ext4_sync_file` in the kernel's
  fs/ext4/fsync.c waits for the transaction that last changed the inode. For `fdatasync`, a new time does not count.
  Linux treats `msync` and a write with `O_DSYNC` or `RWF_DSYNC` as an `fdatasync`.
- Syncs may overlap, and complete in the order in which they began.
- A torn power loss also keeps a part of the later changes; see `tears`.

This holds whichever code wrote a file. Only two things make a machine keep everything at a power loss: a sync that has no
place in the run (see `runtime.guards.c_syncs`), and, on a computer without seccomp, a file that C code has created.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import stat
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

from ....histories.trace import UNSYNCED
from ...faults.crash_causes import OPTIONAL_POWER_LOSS, POWER_LOSS
from ...randomness import SeededRng
from .contents import Contents
from .damage import Damage
from .handles import MEMORY_FOLDER, read_handle
from .tears import fills_hole, tear_pages
from .tree import C_SYNC_TABLE, HOME, TEMPORARY, UNLINKED, Tail, Tree, replace_folder, scan

MEMORY_FREE_MIN_BYTES: Final = 1 << 30

COMMIT_ODDS: Final = (3, 4)
"""How often the journal has committed before a torn power loss. Otherwise, little differs from a plain power loss."""

SAVED_ROOT: Final = "\0root"
SAVED_HERE: Final = "\0here"
"""They stand for the folders of the run and of the description, which move. No real path contains them."""

INSTANT_SYNCS: Final = (
    "syncs in a thread that C code started took no time, "
    "and covered the writes to their files until the node next waited"
)
KEPT_WHOLE: Final = "a power loss kept all files, because syncs of C code were invisible"
POWER_LOSS_OMITTED: Final = (
    "a power loss only stopped the machine, because syncs of its C code were invisible; "
    "to test them, use `Service.from_command(..., as_executable=True)`"
)


def memory_folder() -> str | None:
    """Return a folder in a memory file system, or None if there is no large one or the user has set TMPDIR."""
    if "TMPDIR" in os.environ or not os.access(MEMORY_FOLDER, os.W_OK):
        return None
    return MEMORY_FOLDER if shutil.disk_usage(MEMORY_FOLDER).free >= MEMORY_FREE_MIN_BYTES else None


@dataclass(eq=False)
class _File:
    """A regular file.

    Attributes:
        load: Returns its first contents. Those of a prepared file stay on disk until they change.
        time_ns: The time of their last change.
        handle: The result of `read_handle` for its real file, or b"" if that has not been read.
        resizes: The sizes that calls such as `ftruncate` gave it since, in order. Each follows the number of the
            machine's syncs that had begun then.
    """

    load: Callable[[], Contents] = Contents
    time_ns: int = 0
    handle: bytes = b""
    resizes: list[tuple[int, int]] = field(default_factory=list)
    _changed: Contents | None = None

    @property
    def data(self) -> Contents:
        """Its durable contents. Assign them again after a change."""
        return self._changed or self.load()

    @data.setter
    def data(self, contents: Contents) -> None:
        self._changed = contents


_Names: TypeAlias = dict[str, tuple[int, _File | None, str]]


class _Write(NamedTuple):
    """What a sync makes durable of one file. The last four fields are the arguments of `Contents.replace`."""

    file: _File
    time_ns: int
    start: int
    end: int
    size: int
    data: bytes

    @property
    def is_change(self) -> bool:
        durable = self.file.data
        return self.size != durable.size or self.data != durable.data[self.start : self.end].rstrip(b"\0")


class _Sync(NamedTuple):
    """A sync in flight. `names` is None if they have not changed since the previous one."""

    names: _Names | None
    writes: list[_Write]
    is_data_only: bool


class SavedName(NamedTuple):
    """A name in a copy of a machine's folders.

    Attributes:
        path: Relative to the parent of the working directory.
        mode: 0 for a name from `Folder.provide` that the machine has removed.
        target: That of a symbolic link, which may begin with `SAVED_ROOT` or `SAVED_HERE`.
        first_path: For a regular file, the first of its names. Only that one has a `digest` and a `size`.
        digest: That of its data, without the zeros at its end.
        is_tracked: False for a file that C code has created on a computer that cannot trap its syncs.
    """

    path: str
    mode: int
    time_ns: int
    target: str = ""
    first_path: str = ""
    digest: bytes = b""
    size: int = 0
    is_tracked: bool = True


class Folder:
    """The storage of one machine. It outlasts the machine's processes.

    Attributes:
        path: The working directory. Its parent also holds the home and temporary folders.
        sees_all_syncs: Whether the runtime makes every system call of the program, as for a Go server.
        is_dirty: Whether an earlier process may have left changes that are not synced.
        is_damaged: Whether the fault `rot` has damaged a file.
    """

    def __init__(self, root: Path, rng: SeededRng) -> None:
        self.sees_all_syncs = False
        self._c_sync_table = Path(f"{root}{C_SYNC_TABLE}")
        self._syncs_begun = 0
        self._root, self._rng, self.path = root, rng, root / root.name
        self._create()

    def _create(self) -> None:
        self.is_dirty = False
        self.is_damaged = False
        self._has_invisible_syncs = self._has_instant_syncs = False
        self._c_sync_table.unlink(missing_ok=True)
        self._provided: Mapping[str, str] = {}
        self._removed: set[str] = set()
        self._files: dict[int, _File] = {}
        self._syncs: deque[_Sync] = deque()
        self._uncommitted_names: _Names | None = None
        self._names: _Names = {f"{self.path}{each}": (stat.S_IFDIR | 0o755, None, "") for each in ("", HOME, TEMPORARY)}
        self._restore_names()

    @property
    def is_syncing(self) -> bool:
        return bool(self._syncs)

    @property
    def _follows_c_code(self) -> bool:
        return self._c_sync_table.exists()

    def provide(self, targets: Mapping[str, str]) -> None:
        """Add durable links, and a folder for each empty target, unless this disk has already got them.

        They follow the contents of the project, so neither `save` nor `rot` depends on those that are unchanged.
        """
        if self._provided:
            return
        self._provided = targets
        for name, target in targets.items():
            if name in self._names or name in self._removed:
                continue
            path = Path(name)
            if target:
                path.symlink_to(target)
            else:
                path.mkdir()
                path.chmod(0o755)
            self._names[name] = path.lstat().st_mode, None, target

    def copy_on_write(self, place: str, source: str) -> None:
        """Replace the links from `provide` that lead from `place` to `source`, and `place` itself, with copies.

        The names are not durable yet, but a power loss would only bring back the links.
        """
        for path in reversed([Path(place), *Path(place).parents]):
            if not (path.is_relative_to(self._root) and path.is_symlink()):
                continue
            target = path.readlink()
            if target / Path(place).relative_to(path) != Path(source):  # it is the program's own link
                return
            path.unlink()
            if target.is_dir():
                path.mkdir()
                for name in {each.name for each in target.iterdir()} - UNLINKED:
                    (path / name).symlink_to(target / name)
            elif target.is_file():
                file = _File(partial(Contents.read, target))
                file.data.write(path)
                self._files[path.stat().st_ino] = file
            if path.exists():
                path.chmod(0o755 if os.access(target, os.X_OK) else 0o644)

    def _scan_own(self) -> Tree:
        """Return the names without those from `provide` that are unchanged, and lead to no others."""
        own: Tree = {}
        parents = {str(self.path)}
        for path, (mode, inode, target) in reversed(scan(str(self._root)).items()):
            is_unchanged = self._provided.get(path) == target and (target or mode == stat.S_IFDIR | 0o755)
            if path in parents or not is_unchanged:
                own[path] = mode, inode, target
                parents.add(path.rpartition("/")[0])
        return dict(reversed(own.items()))

    def save(self, now_ns: int, here: Path, store: Callable[[bytes, bytes], None] | None = None) -> list[SavedName]:
        """Return all names, and pass each digest and its data, synced or not, to `store`.

        `now_ns` is the wall time. No process may be running.
        """
        saved = []
        tracks_all = self.sees_all_syncs or self._follows_c_code
        first_paths: dict[int, str] = {}
        for path, (mode, inode, target) in self._scan_own().items():
            time_ns = min(os.lstat(path).st_mtime_ns, now_ns)  # the real kernel may have set it
            saved_target = replace_folder(target, [(str(self._root.parent), SAVED_ROOT), (str(here), SAVED_HERE)])
            name = SavedName(os.path.relpath(path, self._root), mode, time_ns, saved_target)
            if stat.S_ISREG(mode):
                is_tracked = tracks_all or inode in self._files
                name = name._replace(first_path=first_paths.setdefault(inode, name.path), is_tracked=is_tracked)
            if name.first_path == name.path:
                contents = Contents.read(Path(path))
                name = name._replace(digest=hashlib.sha256(contents.data).digest(), size=contents.size)
                if store:
                    store(name.digest, bytes(contents.data))
            saved.append(name)
        removed = (path for path in self._provided if not os.path.lexists(path))
        return saved + [SavedName(os.path.relpath(path, self._root), 0, 0) for path in removed]

    def restore(self, saved: Sequence[SavedName], here: Path, read: Callable[[bytes], bytes]) -> None:
        """Replace the contents with a result of `save`, which is then durable. Call it before the first start."""

        def load(name: SavedName) -> Contents:
            return Contents(read(name.digest), name.size)

        paths = {f"{self._root}/{name.path}": name for name in saved if name.mode}
        self._removed = {f"{self._root}/{name.path}" for name in saved if not name.mode}
        files = {name.path: _File(partial(load, name), name.time_ns) for name in saved if name.first_path == name.path}
        folders = {SAVED_ROOT: str(self._root.parent), SAVED_HERE: str(here)}
        self._names = {
            path: (name.mode, files.get(name.first_path), replace_folder(name.target, folders.items()))
            for path, name in paths.items()
        }
        shutil.rmtree(self._root)
        self._restore_names()
        self._restore_times({path: name.time_ns for path, name in paths.items()})
        for path, name in paths.items():
            if not name.is_tracked:
                self._files.pop(os.lstat(path).st_ino, None)
                self._names[path] = name.mode, None, ""

    def wipe(self) -> None:
        shutil.rmtree(self._root)
        self._create()

    def rot(self, is_eligible: Callable[[str], bool], rate: float, rng: SeededRng) -> list[str]:
        """Damage one file, and each other with probability `rate`, and describe that. No process may be running.

        `is_eligible` takes the path of a file from the working directory. Files that have only zeros are spared.
        """
        texts: list[str] = []
        tree = self._scan_own()
        for path in rng.shuffled(list(tree)):
            mode, inode, _ = tree[path]
            name = os.path.relpath(path, self.path)
            if not stat.S_ISREG(mode) or not is_eligible(name) or (texts and rng.random() >= rate):
                continue
            contents = Contents.read(Path(path))
            if not contents.data:
                continue
            damage = Damage.draw(contents, rng)
            time_ns = os.lstat(path).st_mtime_ns
            _rewrite(Path(path), damage.apply(contents))
            os.utime(path, ns=(time_ns, time_ns))
            if file := self._files.get(inode):  # otherwise a power loss would repair it
                file.data = damage.apply(file.data)
            self.is_damaged = True
            texts.append(damage.describe(name, contents.size))
        return texts

    def track(self, inode: int, is_created: bool, time_ns: int) -> None:  # noqa: FBT001  # from the process
        """Record that Python created a file, or that this inode number no longer stands for such a file."""
        if is_created and not self._has_invisible_syncs:
            self._files[inode] = _File(time_ns=time_ns)
        else:
            self._files.pop(inode, None)

    def identify(self, inode: int, handle: bytes, time_ns: int) -> None:
        """Record which file has an inode number. If that file is not known, C code has created it."""
        file = self._files.get(inode)
        if file is None or (handle and file.handle not in {b"", handle}):
            file = self._files[inode] = _File(time_ns=time_ns)
        file.handle = handle

    def stop_tracking(self) -> None:
        """Record that C code may sync any file unseen, so that all are kept whole from now on."""
        self._has_invisible_syncs = True
        self._files.clear()

    def track_truncation(self, inode: int, length: int) -> None:
        """Record that a file was cut or extended to this length, so that later writes beyond it are appends."""
        if file := self._files.get(inode):
            file.resizes.append((self._syncs_begun, length))

    def begin_sync(self, tree: Tree | None, tails: list[Tail], is_data_only: bool) -> bool:  # noqa: FBT001  # an effect
        """Queue a sync, and return whether it has changed data to write.

        Args:
            tree: The names, if they have changed.
            tails: The changes to the files that it covers.
            is_data_only: Whether it acts like `fdatasync`.
        """
        writes = [_Write(self._files[tail[0]], *tail[1:]) for tail in tails if tail[0] in self._files]
        self._syncs.append(_Sync(None if tree is None else self._resolve(tree), writes, is_data_only))
        self._syncs_begun += 1
        return any(write.is_change for write in writes)

    def sync_at_once(self, tree: Tree, tails: list[Tail]) -> None:
        """Complete a new sync now, after those in flight. Their callers still wait, so each leaves an empty one."""
        empty = [_Sync(None, [], is_data_only=False)] * len(self._syncs)
        self.begin_sync(tree, tails, is_data_only=False)
        while self._syncs:
            self.complete_sync()
        self._syncs.extend(empty)
        self._has_instant_syncs = True

    def complete_sync(self) -> None:
        """Make the oldest queued sync durable."""
        sync = self._syncs.popleft()
        number = self._syncs_begun - len(self._syncs)
        if sync.names is not None:
            self._uncommitted_names = sync.names
        names = self._uncommitted_names
        if names is not None and self._commits_journal(sync, names):
            self._names = names
            self._uncommitted_names = None
        for write in sync.writes:
            file = write.file
            file.time_ns = write.time_ns
            durable = file.data
            if lengths := [length for begun, length in file.resizes if begun < number]:
                durable = durable.prefix(min(lengths))  # the sync may cover only a part of what followed
            durable.replace(write.start, write.end, write.size, write.data)
            file.data = durable
            file.resizes = [(begun, length) for begun, length in file.resizes if begun >= number]

    def _commits_journal(self, sync: _Sync, names: _Names) -> bool:
        """Return False if a sync needs no metadata: it only overwrites data, in a file that has kept its names."""
        if not sync.is_data_only or not sync.writes:  # a directory has no writes
            return True
        write = sync.writes[0]
        file = write.file
        if file.resizes or write.size != file.data.size or fills_hole(file.data, write.start, write.data):
            return True
        return _paths_of(file, names) != _paths_of(file, self._names)

    def _resolve(self, tree: Tree) -> _Names:
        return {
            path: (mode, self._files.get(inode) if stat.S_ISREG(mode) else None, target)
            for path, (mode, inode, target) in tree.items()
        }

    def outlive_process(self) -> None:
        """Keep all changes. A signal does not interrupt a sync, but the rest is still at risk in a later power loss."""
        while self._syncs:
            self.complete_sync()
        self.is_dirty = True

    def change_process(self, *, identifies_files: bool) -> None:
        """Let another process follow without a restart. It may sync files that the previous one has not reported."""
        self.outlive_process()
        if identifies_files:
            self._identify_all(scan(str(self._root)))

    def _identify_all(self, tree: Tree) -> None:
        for path, (mode, inode, _) in tree.items():
            if stat.S_ISREG(mode):
                self.identify(inode, read_handle(path), os.lstat(path).st_mtime_ns)

    def lose_power(self, out: Any) -> None:
        """Drop what was not synced. `out` is the simulator's incarnation, whose process must have ended."""
        tree = scan(str(self._root))
        if self._follows_c_code:
            self._has_invisible_syncs |= any(self._c_sync_table.read_bytes())
            self._identify_all(tree)
        names = self._resolve(tree)
        if self._has_invisible_syncs or self._has_unknown_file(names) or self._has_unknown_file(self._names):
            is_optional = out.kernel.settings.get(OPTIONAL_POWER_LOSS)
            out.kernel.note(out.address, "approximated", (POWER_LOSS_OMITTED if is_optional else KEPT_WHOLE,))
            self.outlive_process()
            return
        if self._has_instant_syncs:
            out.kernel.note(out.address, "approximated", (INSTANT_SYNCS,))
        out.kernel.fire(POWER_LOSS)
        self._syncs.clear()
        self._uncommitted_names = None
        self.is_dirty = False
        paths = {file: Path(path) for path, (_, file, _) in names.items() if file}
        times_ns = {path: os.lstat(path).st_mtime_ns for path in names}
        contents = ((file, Contents.read(path)) for file, path in paths.items())
        changed = {file: data for file, data in contents if data != file.data or file.resizes}
        out.endpoint.disk.crash()  # its pending write only stands for a sync, and must not count as torn
        if out.endpoint.torn and (changed or names != self._names):
            out.kernel.fire("torn")
            is_committed = self._rng.happens(*COMMIT_ODDS)
            if is_committed:
                self._names = names
            for file, data in changed.items():
                durable = file.data
                sizes = [size for _, size in file.resizes]
                file.data = tear_pages(durable, data, sizes, self._rng, is_committed=is_committed)
                if file.data != durable:
                    file.time_ns = times_ns[str(paths[file])]
        if out.kernel.full:
            for loss in self._losses(names, changed):
                out.kernel.transport(out.address, UNSYNCED, loss)
        for file in changed:
            _rewrite(paths[file], file.data)
        if names != self._names:
            old = self._root.rename(f"{self._root}.old")
            self._restore_names({file: old / path.relative_to(self._root) for file, path in paths.items()})
            shutil.rmtree(old)
        for file in self._files.values():
            file.resizes.clear()
        for file, place in paths.items():
            if file not in changed:  # the program may have set its time since the last sync
                file.time_ns = times_ns[str(place)]
        self._restore_times(times_ns)

    def _restore_times(self, earlier_ns: dict[str, int]) -> None:
        """Give each file the time of its durable contents, and any other name the time that it had."""
        for path, (_, file, _) in self._names.items():
            time_ns = file.time_ns if file else earlier_ns.get(path)
            if time_ns is not None:
                os.utime(path, ns=(time_ns, time_ns), follow_symlinks=False)

    def _losses(self, names: _Names, changed: dict[_File, Contents]) -> Iterator[str]:
        """Describe how each durable file differs from the file that had its name at the power loss."""
        for path in sorted({*names, *self._names}):
            name, before, after = os.path.relpath(path, self.path), names.get(path), self._names.get(path)
            if before is None:
                yield f"{name} exists again: its removal was not synced"
            elif after is None:
                yield f"{name} is gone: its creation was not synced"
            elif before[1] is not after[1]:
                yield f"{name} is an older file again: its replacement was not synced"
            elif (file := after[1]) and changed.get(file, file.data) != file.data:
                if changed[file].size == file.data.size:
                    lost = changed[file].find_differences(file.data, file.data.size)
                    yield f"{name} lost unsynced writes: it has older contents among bytes {lost[0]:,} to {lost[-1]:,}"
                else:
                    yield f"{name} lost unsynced writes: its size was {changed[file].size:,}, and is {file.data.size:,}"

    def _restore_names(self, existing: dict[_File, Path] | None = None) -> None:
        self._root.mkdir()
        self._root.chmod(0o755)  # unlike `mkdir`, this ignores the real umask
        self._files, existing = {}, existing or {}
        for name, (mode, file, target) in self._names.items():
            path = Path(name)
            if target:
                path.symlink_to(target)
            elif stat.S_ISSOCK(mode) or stat.S_ISFIFO(mode):
                os.mknod(path, mode)
            elif file is None:
                path.mkdir()
                path.chmod(stat.S_IMODE(mode) | stat.S_IRWXU)
            else:
                if existing.setdefault(file, path) is path:
                    file.data.write(path)
                else:
                    path.hardlink_to(existing[file])
                path.chmod(stat.S_IMODE(mode))
                self._files[path.stat().st_ino] = file
                file.handle = b"" if self.sees_all_syncs else read_handle(name)

    def _has_unknown_file(self, names: _Names) -> bool:
        known_types = {stat.S_IFDIR, stat.S_IFSOCK, stat.S_IFIFO}
        return not all(file or target or stat.S_IFMT(mode) in known_types for mode, file, target in names.values())


def _paths_of(file: _File, names: _Names) -> list[str]:
    return [path for path, (_, named, _) in names.items() if named is file]


def _rewrite(path: Path, data: Contents) -> None:
    mode = stat.S_IMODE(path.stat().st_mode)
    path.chmod(mode | stat.S_IWUSR)
    data.write(path)
    path.chmod(mode)
