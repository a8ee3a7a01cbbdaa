"""Functions as they were before the runtime replaced them, for its modules that are imported after that."""

from __future__ import annotations

from _socket import socket
from os import access, dup2, fstat, listdir, lstat, pread, pwrite, read, stat, write

__all__ = ["access", "dup2", "fstat", "listdir", "lstat", "pread", "pwrite", "read", "socket", "stat", "write"]
