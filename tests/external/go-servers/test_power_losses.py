"""What a power loss leaves of the files of a Go server."""

from mmap import PAGESIZE

import pytest
from step_scripts import SECOND

from upheld import Fault
from upheld.harness.plan import Disk

pytestmark = pytest.mark.linux("runs simulated services")

CREATED = "open f a O_RDWR|O_CREAT"
SYNCED = f"{CREATED}; write f abc; fsync f"
SIZED = f"{CREATED}; ftruncate f {2 * PAGESIZE}; fsync f"
MAPPED = f"{SIZED}; mmap f {2 * PAGESIZE} PROT_READ|PROT_WRITE MAP_SHARED; poke 0 x; poke {PAGESIZE} y"
BOUND = "socket l AF_UNIX SOCK_STREAM; bind l s"


def pages(first, second):
    return f"open f a O_RDONLY; pread f 0 1 -> {first}; pread f {PAGESIZE} 1 -> {second}"


CASES = {
    "no sync": ("save a x", "load a -> ENOENT"),
    "fsync": (f"save b x; {SYNCED}; write f d; fsync f; write f e", "load a -> abcd; size b -> 0"),
    "O_SYNC": ("open f a O_WRONLY|O_CREAT|O_SYNC; write f ab; pwrite f 0 x", "load a -> xb"),
    "synchronous append with an offset": (
        f"{SIZED}; open g a O_WRONLY|O_APPEND|O_DSYNC; call pwrite64 g x:78 1 0",
        f"open f a O_RDONLY; pread f {2 * PAGESIZE} 1 -> x",
    ),
    "RWF_DSYNC": (
        f"{SIZED}; call pwritev2 f v:78 1 0 0 0; call pwritev2 f v:79 1 {PAGESIZE} 0 RWF_DSYNC",
        pages(".", "y"),
    ),
    "overwrite": (f"{SYNCED}; pwrite f 1 x; fsync f; pwrite f 0 y", "load a -> axc"),
    "overwrite at an earlier position": (f"{SYNCED}; seek f 1; fsync f; write f x; fsync f", "load a -> axc"),
    "overwrite by another descriptor": (f"open g a O_RDWR|O_CREAT; {SYNCED}; write g x; fsync f", "load a -> xbc"),
    "shrink": (f"{SYNCED}; ftruncate f 1; fsync f; ftruncate f 0", "load a -> a"),
    "shrink and grow": (f"{SYNCED}; truncate a 1; truncate a 4; fsync f", "load a -> a..."),
    "fallocate": (f"{SYNCED}; fallocate f 6; fsync f; write f d; fsync f; fallocate f 9", "load a -> abcd.."),
    "rename": (f"{SYNCED}; rename a b; open d . O_RDONLY; fsync d; rename b c", "list . -> b; load b -> abc"),
    "sync through a removed name": (f"{SYNCED}; link a b; unlink a; write f d; fsync f", "load b -> abcd"),
    "header of a database": (f"{SYNCED}; pwrite f 12 a\x15\x06\0", "load a -> abc"),
    "asynchronous msync": (f"{MAPPED}; msync 0 1 MS_ASYNC; munmap", pages(".", ".")),
    "whole msync": (f"{MAPPED}; close f; msync 0 {2 * PAGESIZE} MS_SYNC; poke 0 z", pages("x", "y")),
    "msync of the first page": (f"{MAPPED}; msync 0 1 MS_SYNC", pages("x", ".")),
    "msync of the last page": (f"{MAPPED}; msync {PAGESIZE} 1 MS_SYNC", pages(".", "y")),
    "fsync of a map": (f"{MAPPED}; fsync f; poke 0 z; munmap; fsync f", pages("z", "y")),
    "map made writable": (
        f"{SYNCED}; mmap f 3 PROT_READ MAP_SHARED; mprotect PROT_READ|PROT_WRITE; poke 0 x; fsync f",
        "load a -> xbc",
    ),
    "sync of everything": ("save a x; save /n1.tmp/b y; sync; save a z", "load a -> x; load /n1.tmp/b -> y"),
    "unsynced socket file": (f"{SYNCED}; {BOUND}; write f d", f"load a -> abc; {BOUND}"),
    "synced socket file": (f"{SYNCED}; {BOUND}; fsync f; save b x", f"list . -> a s; {BOUND} -> EADDRINUSE"),
}


def check_across_crashes(scripted, *scripts, power_loss=True, **options):
    crashes = tuple(
        Fault(fault="crash", nodes=("n1",), at_ns=(10 * number + 5) * SECOND, undo_after_ns=SECOND)
        for number in range(1, len(scripts))
    )
    run = scripted.check(*scripts, faults=crashes, settings={"power_loss": power_loss}, **options)
    [(approximation,)] = {note.facts for note in run.evidence.trace.of_kind("approximated")}
    assert "data races went unnoticed" in approximation  # and no file was kept whole


@pytest.mark.parametrize("case", CASES)
def test_a_power_loss_keeps_only_what_was_synced(scripted, case):
    check_across_crashes(scripted, *CASES[case])


@pytest.mark.parametrize(
    ("overwrite", "name"),
    [
        pytest.param("open g a O_WRONLY|O_DSYNC; write g x", "old", id="O_DSYNC"),
        pytest.param("open g a O_WRONLY|O_SYNC; write g x", "new", id="O_SYNC"),
        pytest.param("call pwritev2 f v:78 1 0 0 RWF_DSYNC", "old", id="RWF_DSYNC"),
        pytest.param("call pwritev2 f v:78 1 0 0 RWF_SYNC", "new", id="RWF_SYNC"),
        pytest.param("mmap f 3 PROT_READ|PROT_WRITE MAP_SHARED; poke 0 x; msync 0 3 MS_SYNC", "old", id="msync"),
    ],
)
def test_a_sync_of_overwritten_data_makes_no_rename_durable(scripted, overwrite, name):
    script = f"save old y; {SYNCED}; rename old new; {overwrite}"
    check_across_crashes(scripted, script, f"load a -> xbc; list . -> a {name}")


def test_a_crash_keeps_writes_and_releases_locks(scripted):
    lock = "flock f LOCK_EX|LOCK_NB"
    check_across_crashes(scripted, f"{MAPPED}; {lock}", f"{pages('x', 'y')}; {lock}", power_loss=False)


def test_initial_files_are_durable_and_written_once(scripted):
    scripts = (
        "save config/node x",
        "load config/node -> n1 /n1 /here; save config/node y; sync",
        "load config/node -> y",
    )
    check_across_crashes(scripted, *scripts, service="WITH_FILES")


def test_a_sync_blocks_only_its_goroutine_and_counts_when_it_ends(scripted):
    script = f"{CREATED}; write f a; start fsync f -> waits; write f b; join; start fsync f -> waits"
    check_across_crashes(scripted, script, "load a -> a", disks={"n1": Disk(sync_ns=3 * SECOND)})
