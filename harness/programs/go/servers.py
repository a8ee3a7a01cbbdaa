"""Builds an unmodified server on the patched runtime, and keeps the executable for later commands and for workers.

Go caches compiled packages, but linking a large server takes seconds. An executable is therefore stored under a digest
of all that it depends on. Only the standard library is overlaid, so a dependency builds in the module cache as it is.
"""

from __future__ import annotations

import re
import sys
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from hashlib import blake2b
from itertools import count
from pathlib import Path
from typing import Any, Final, NamedTuple

from ....histories.errors import UsageError
from ....histories.text import counted, escape
from ....usercode.ownership import display_path
from ....usercode.sources import read_source
from ..cache import cache_folder, mark_used, store
from .build import GoBuildError, build_hosted, read_go_variables
from .overlay import SERVER
from .package import GoPackage
from .sources import find_sources, list_packages

WITHOUT_C: Final = {"CGO_ENABLED": "0"}
VARIABLES: Final = ("GOVERSION", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOEXPERIMENT", "GOFIPS140", "GOFLAGS")
"""The settings of the toolchain that change an executable."""


PROGRESS_INTERVAL_S: Final = 15


class ServerBuild(NamedTuple):
    """The executable of a server, and what a machine must know about it.

    Attributes:
        sources: The contents of the files that it was built from, other than downloaded modules, by path.
        modules: The modules that count as the user's: that of the main package, and those in local folders.
        system_calls: The name of each system call of the processor, by number.
    """

    executable: Path
    sources: Mapping[str, bytes]
    modules: tuple[str, ...]
    system_calls: Mapping[int, str]


def build_server(package: GoPackage) -> ServerBuild:
    """Return the build of a main package, from the cache if possible.

    Raises:
        UsageError: Go is not installed, its runtime cannot be patched, or the package does not compile without cgo.
    """
    try:
        with _showing_progress(package):
            return _build_server(package)
    except GoBuildError as error:
        if names := _find_cgo_packages(package):
            advice = "C code cannot be simulated. If that is the cause, leave it out with -tags, or use `upheld live`"
            raise UsageError(f"{error}\nThese packages use cgo: {', '.join(names)}. {advice}") from None
        raise


@contextmanager
def _showing_progress(package: GoPackage) -> Iterator[None]:
    """Print a line now and then, since downloads and a first build can take minutes."""
    is_done = threading.Event()

    def report() -> None:
        for seconds in count(PROGRESS_INTERVAL_S, PROGRESS_INTERVAL_S):
            if is_done.wait(PROGRESS_INTERVAL_S):
                return
            sys.stderr.write(f"preparing {escape(_name_of(package))} ... {seconds} s\n")

    thread = threading.Thread(target=report)
    thread.start()
    try:
        yield
    finally:
        is_done.set()
        thread.join()


def _build_server(package: GoPackage) -> ServerBuild:
    settings = read_go_variables(package, ("GOROOT", "GOMOD", "GOWORK", "GOMODCACHE", *VARIABLES))
    system_calls = _read_system_calls(settings)
    listed = list_packages(package, WITHOUT_C)
    if [each["Name"] for each in listed if not each.get("DepOnly")] != ["main"]:
        raise UsageError(f"{_name_of(package)} is not a main package; name the one that has `func main`")

    files = dict(find_sources(listed, settings))
    sources = {str(path): read_source(str(path)) for path in files.values()}
    inputs = (
        [settings[name] for name in VARIABLES],
        package.tags,
        [(each["ImportPath"], _version_of(each)) for each in listed],
        [(name, sources[str(path)]) for name, path in files.items()],
        [path.read_bytes() for path in sorted(Path(__file__).parent.glob("*.*"))],
    )
    executable = cache_folder("go-servers") / blake2b(repr(inputs).encode(), digest_size=16).hexdigest()
    if not executable.is_file():
        _store(_compile(package, sources, len(listed)), executable)
    mark_used(executable)

    modules = {each["Module"]["Path"] for each in listed if _is_users(each)}
    return ServerBuild(executable, sources, tuple(sorted(modules)), system_calls)


def _name_of(package: GoPackage) -> str:
    return display_path(package.folder) if package.targets == (".",) else " ".join(package.targets)


def _find_cgo_packages(package: GoPackage) -> list[str]:
    try:
        return [each["ImportPath"] for each in list_packages(package, {"CGO_ENABLED": "1"}) if each.get("CgoFiles")]
    except GoBuildError:
        return []


def _version_of(listed: Mapping[str, Any]) -> str:
    """Return the downloaded module that provides a package, or "" if it is in a local folder."""
    module = listed.get("Module", {})
    module = module.get("Replace", module)
    return f"{module['Path']}@{module['Version']}" if "Version" in module else ""


def _is_users(listed: Mapping[str, Any]) -> bool:
    if "Module" not in listed:  # single files, which are recognized by their package
        return False
    return not listed.get("DepOnly") or not _version_of(listed)


def _compile(package: GoPackage, sources: Mapping[str, bytes], packages: int) -> Path:
    sys.stderr.write(f"Building {escape(_name_of(package))} for the simulator ({counted(packages, 'package')})\n")
    executable = build_hosted(package, SERVER, {}, WITHOUT_C)
    for file, source in sources.items():
        if Path(file).read_bytes() != source:
            raise UsageError(f"{display_path(file)} has changed since the test began; start again")
    return executable


def _store(built: Path, executable: Path) -> None:
    try:
        store(built, executable)
    except OSError as error:
        raise UsageError(
            f"cannot store the build in {executable.parent}: {error.strerror}; set XDG_CACHE_HOME to another folder"
        ) from error


def _read_system_calls(settings: Mapping[str, str]) -> dict[int, str]:
    """Return the table from the toolchain's copy of x/sys. That of package syscall lacks the newer calls."""
    if settings["GOARCH"] not in {"amd64", "arm64"}:
        raise UsageError(f"a simulated Go server needs amd64 or arm64, not {settings['GOARCH']}; use `upheld live`")
    folder = Path(settings["GOROOT"], "src/cmd/vendor/golang.org/x/sys/unix")
    try:
        text = (folder / f"zsysnum_linux_{settings['GOARCH']}.go").read_text(encoding="utf-8")
    except OSError as error:
        raise UsageError(f"cannot read {error.filename}; install a complete Go toolchain") from error
    return {int(number): name.lower() for name, number in re.findall(r"SYS_(\w+) *= (\d+)", text)}
