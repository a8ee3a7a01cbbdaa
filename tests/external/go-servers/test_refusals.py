"""A Go server is refused what cannot be simulated, and leaves the listeners and files of the test alone."""

import os
import re
import select
import socket

import pytest
from step_scripts import line_of

from upheld import UsageError

pytestmark = pytest.mark.linux("runs simulated services")

BLOCKING = "pair a b SOCK_STREAM; blocking a"


@pytest.mark.parametrize(
    ("script", "label", "name"),
    [
        ("subprocess", "subprocess", "the subprocess 'true'"),
        ("absent", "absent", "the subprocess 'not-installed'"),
        ("inotify", "inotify", "the system call inotify_init1"),
        ("assembly", "assembly", "the system call inotify_init1"),
        ("signal", "signal", "sending SIGTERM"),
        (f"{BLOCKING}; receive-timeout a; read a 1", "read", "waiting with SO_RCVTIMEO"),
        (f"{BLOCKING}; write b x; recv a 2 MSG_WAITALL", "recv", "waiting with MSG_WAITALL"),
    ],
)
def test_a_refusal_names_the_call_and_its_line(scripted, script, label, name):
    with pytest.raises(UsageError, match=re.escape(f"{line_of(label)}: {name} cannot be simulated")):
        scripted.run(script)


@pytest.mark.parametrize(
    ("family", "kind", "script"),
    [
        pytest.param(socket.AF_INET, socket.SOCK_STREAM, "dial c tcp {} -> ECONNREFUSED", id="tcp"),
        pytest.param(socket.AF_INET, socket.SOCK_DGRAM, "dial c udp {}; write c a; read c 1 -> ECONNREFUSED", id="udp"),
        pytest.param(socket.AF_UNIX, socket.SOCK_STREAM, "symlink {} s; dial c unix s -> ENOENT", id="unix"),
        pytest.param(socket.AF_UNIX, socket.SOCK_DGRAM, "dial c unixgram {} -> ENOENT", id="unixgram"),
    ],
)
def test_a_real_listener_receives_nothing(scripted, family, kind, script, tmp_path_factory):
    with socket.socket(family, kind) as listener:
        if family == socket.AF_UNIX:
            address = str(tmp_path_factory.mktemp("unix") / "s")
            listener.bind(address)
        else:
            listener.bind(("127.0.0.1", 0))
            address = f"127.0.0.1:{listener.getsockname()[1]}"
        if kind == socket.SOCK_STREAM:
            listener.listen()
        scripted.check(script.format(address))
        assert not select.select([listener], [], [], 0)[0]


@pytest.fixture
def outside(scripted, tmp_path):
    """Yield a folder beside the description, and assert that nothing in it has changed."""
    folder = scripted.here / tmp_path.name
    folder.mkdir()
    (folder / "a").write_text("kept")
    os.mkfifo(folder / "fifo")

    def read_status():
        return {each: (each.stat().st_mode, each.stat().st_ctime_ns) for each in (folder, *folder.iterdir())}

    before = read_status()
    yield folder
    assert read_status() == before
    assert (folder / "a").read_text() == "kept"


@pytest.mark.parametrize(
    ("script", "call"),
    [
        ("save {real}/a x", "writing to"),
        ("save {up}{real}/a x", "writing to"),
        ("open f {here}/a O_RDONLY|O_TRUNC", "writing to"),
        ("symlink {real}/new l; save l x", "writing to"),
        ("symlink {real}/a l; truncate l 0", "truncating"),
        ("symlink {here} d; unlink d/a", "removing"),
        ("link {real}/a l; save l x", "a hard link to"),
        ("chdir {real}; mkdir new", "creating"),
        ("rename {here}/a a", "renaming"),
        ("save a x; rename a {here}/a", "renaming a file to"),
        ("touch {here}/a 1", "changing the times of"),
        ("open f {here}/a O_RDONLY; fchmod f", "changing the mode of"),
        ("open f {here}/a O_RDONLY; flock f LOCK_EX", "locking"),
        ("open f {here}/fifo O_NONBLOCK|O_NOFOLLOW", "opening the special file"),
    ],
)
def test_a_change_outside_the_folders_is_refused(scripted, outside, script, call):
    here = f"/here/{outside.name}"
    with pytest.raises(UsageError, match=rf"\w+\.go:\d+: {call} '{here}/\w+' cannot be simulated"):
        scripted.run(script.format(real=outside, here=here, up="../" * 30))


def test_the_folder_of_another_node_is_refused(scripted):
    with pytest.raises(UsageError, match="machines share no files"):
        scripted.run("load /n2/a", nodes=2)


def test_maps_and_sockets_change_nothing_outside(scripted, outside):
    scripted.check(f"""
        open f {outside}/a O_RDONLY; mmap f 4 PROT_READ MAP_SHARED; peek 0 4 -> kept; mprotect PROT_WRITE -> EACCES
        socket l AF_UNIX SOCK_STREAM; chdir {outside}; bind l s; save missing/..{outside}/a x -> ENOENT
    """)
