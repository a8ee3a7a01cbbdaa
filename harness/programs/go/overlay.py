"""Writes the input of `go build -overlay`: patched copies of a few files of the user's standard library.

The patched runtime has one thread and never preempts a goroutine, like Go's port to WebAssembly. Its clocks come from
standard input and its random numbers from the seed (see `runtime.go`), so a run is a function of the two.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final, NamedTuple


class OverlayMismatch(Exception):
    """A file of the standard library is missing, or does not have the text that a patch expects."""


class Patch(NamedTuple):
    """Replaces `old`, which must occur once in `file`, with `new`."""

    file: str
    old: str
    new: str


def _append(file: str, anchor: str, code: str) -> Patch:
    """Insert code on the anchor's line, so that stack traces keep their line numbers."""
    return Patch(file, anchor, f"{anchor} {code};")


PATCHES: Final = (
    # One thread. Each of these places would start another.
    Patch("runtime/proc.go", 'const haveSysmon = GOARCH != "wasm"', "const haveSysmon = false"),
    _append("runtime/proc.go", "func procresize(nprocs int32) *p {", "nprocs = 1"),
    _append("runtime/proc.go", "func dolockOSThread() {", "if true { return }"),
    _append("runtime/proc.go", "func dounlockOSThread() {", "if true { return }"),
    Patch("runtime/sigqueue.go", "notetsleepg(&sig.note, -1)", "block()"),
    # The seed decides whether a goroutine that becomes ready runs next or last, as under the race detector.
    Patch("runtime/proc.go", "const randomizeScheduler = raceenabled", "const randomizeScheduler = true"),
    Patch("runtime/proc.go", "if !haveSysmon && next {", "if false {"),
    # The scavenger's timers would depend on the machine's page sizes.
    Patch("runtime/mgc.go", "go bgscavenge(c)", "c <- 1"),
    # Time and input.
    Patch("runtime/proc.go", "mainStarted = true", "mainStarted = true; upheldStart()"),
    Patch("runtime/proc.go", "beforeIdle(now, pollUntil)", "upheldIdle(pollUntil)"),
    _append("runtime/time.go", "func time_runtimeNano() int64 {", "faketime += upheldReadingNs"),
    _append(
        "syscall/syscall_unix.go",
        "func Read(fd int, p []byte) (n int, err error) {",
        "if fd == 0 { return upheldRead(p), nil }",
    ),
    # Randomness.
    Patch("runtime/rand.go", "globalRand.state.Init(*seed)", "upheldSeed(seed); globalRand.state.Init(*seed)"),
    Patch("os/exec.go", "return syscall.Getpid()", "return syscall.UpheldPid()"),
    _append(
        "internal/syscall/unix/getrandom.go",
        "func GetRandom(p []byte, flags GetRandomFlag) (n int, err error) {",
        "if true { return syscall.UpheldRandom(p), nil }",
    ),
)

REMOVED: Final = ("runtime/time_nofake.go", "runtime/timeasm.go", "runtime/timestub.go", "runtime/time_linux_amd64.s")
"""The files that read the real clocks."""

EXTENDED: Final = ("runtime", "syscall")
"""The packages that gain the file of the same name in this directory."""


def write_overlay(goroot: Path, folder: Path) -> Path:
    """Write the overlay for the toolchain in `goroot` into `folder`, and return the path of its JSON file.

    Raises:
        OverlayMismatch: The patches do not fit the toolchain.
    """
    source = goroot / "src"
    replacements = {str(source / name): "" for name in REMOVED}
    for package in EXTENDED:
        replacements[str(source / package / "upheld.go")] = str(Path(__file__).absolute().with_name(f"{package}.go"))
    for name, text in _patch_files(source).items():
        copy = folder / name.replace("/", "_")
        copy.write_text(text, encoding="utf-8")
        replacements[str(source / name)] = str(copy)
    overlay = folder / "overlay.json"
    overlay.write_text(json.dumps({"Replace": replacements}), encoding="utf-8")
    return overlay


def _patch_files(source: Path) -> dict[str, str]:
    texts: dict[str, str] = {}
    for name, old, new in PATCHES:
        try:
            text = texts.get(name) or (source / name).read_text(encoding="utf-8")
        except OSError as error:
            raise OverlayMismatch(f"cannot read {name}") from error
        if text.count(old) != 1:
            raise OverlayMismatch(f"{name} differs")
        texts[name] = text.replace(old, new)
    return texts
