"""Applies what a process does to its files to the machine's folder, and reports what a fault may wait for."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, Protocol

from ....histories.trace import INTERRUPTED
from ...simulator.node_incarnation import NodeIncarnation
from ...simulator.triggers import FILE_CHANGES
from .. import channel
from ..disks.folders import Folder
from ..processes.handles import MachineProcess
from .transport import Owner

FILE_EFFECTS: Final = frozenset({"file", "identified", "truncated", "invisible_sync", "instant_sync"})


class FileOwner(Owner, Protocol):
    """The node or client that a folder belongs to."""

    process: MachineProcess | None

    @property
    def is_starting(self) -> bool: ...


class FileEffects:
    """The effects of one process on its files. `effects` has the function for each kind."""

    def __init__(self, owner: FileOwner, folder: Folder) -> None:
        self._owner = owner
        self._folder = folder
        self.effects: dict[str, Callable[..., object]] = {
            "file": folder.track,
            "invisible_sync": folder.stop_tracking,
            "instant_sync": folder.sync_at_once,
            "identified": folder.identify,
            "truncated": folder.track_truncation,
            "copy_on_write": folder.copy_on_write,
            "dirty_sync": self._on_dirty_sync,
            "sync": self._sync_in_background,
            "file_change": self._on_file_change,
        }

    @property
    def _out(self) -> NodeIncarnation:
        assert isinstance(self._owner.out, NodeIncarnation), "only a node has a disk"
        return self._owner.out

    def track(self, effects: list[channel.Entry]) -> list[channel.Entry]:
        """Tell the folder what the process did to its files, and return the effects that remain to be applied.

        This comes first because any effect may trigger a power loss, and the real files have all changes by then.
        """
        remaining = []
        for effect in effects:
            kind = effect[0]
            if kind in FILE_EFFECTS:
                self.effects[kind](*effect[1:])
                continue
            remaining.append(effect)
            if kind == "sync" and self._folder.begin_sync(*effect[1:]):
                remaining.append(("dirty_sync",))
        return remaining

    def _on_dirty_sync(self) -> None:
        if not self._owner.is_starting:  # a start with many syncs would use up the faults that wait for them
            self._out.dirty_sync()

    def _on_file_change(self, kind: str, names: list[str]) -> None:
        if self._owner.is_starting:
            self._out.early_file_change(kind)
        else:
            self._out.file_change(kind)
        if self._owner.process is None and self._out.kernel.full:
            text = f"{FILE_CHANGES[kind]} {' to '.join(names)}"
            self._out.kernel.transport(self._owner.name, INTERRUPTED, text)

    def _sync_in_background(self, *_: Any) -> None:
        self._out.on_synced = self._complete_background_sync
        self._out.store("files", None)  # for the faults that act on a write
        self._out.sync()

    def _complete_background_sync(self) -> None:
        self._folder.complete_sync()
        self._out.handle_when_free(self._owner.deliver, ("synced",))
