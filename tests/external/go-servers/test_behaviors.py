"""One table of socket and file behaviors, for Go and Python, on real Linux, in their runtimes and as executables."""

import json
import subprocess
import sys

import pytest
from step_scripts import SOURCES, assert_observed, encode

from upheld.harness.services.description.stub import STUB

pytestmark = pytest.mark.linux("compares simulated services with Linux")

TCP, UDP = "AF_INET SOCK_STREAM", "AF_INET SOCK_DGRAM"
UNIX, UNIXGRAM = "AF_UNIX SOCK_STREAM", "AF_UNIX SOCK_DGRAM"
BOUND = f"socket l {TCP}; option l SO_RCVBUF 65536; bind l localhost; socket c {TCP}; option c SO_SNDBUF 65536"
CONNECTED = f"{BOUND}; listen l; connect c l; accept s l"
DATAGRAMS = f"socket a {UDP}; bind a localhost; socket b {UDP}; bind b localhost"
OPENED = "save a abcdef; open f a O_RDWR; open g a O_RDWR"

BEHAVIORS = {
    "tcp exchange": f"{CONNECTED}; write c abc; recv s 9 MSG_PEEK -> 3; read s 2 -> ab; read s 9 -> c",
    "tcp refused": f"{BOUND}; connect c l -> ECONNREFUSED",
    "tcp not connected": f"{BOUND}; read c 1 -> ENOTCONN; write c a -> EPIPE; accept s l -> EINVAL",
    "tcp listener has no data": f"{BOUND}; listen l; recv l 1 0 -> ENOTCONN",
    "tcp half-close": f"{CONNECTED}; shutdown c; read s 1 -> EOF; write s a; read c 1 -> a; write c a -> EPIPE",
    "tcp reset by unread data": f"""
        {CONNECTED}; write c ab; read s 1 -> a; close s; read c 1 -> ECONNRESET; write c a -> EPIPE
    """,
    "tcp linger 0": f"{CONNECTED}; linger s 0; close s; read c 1 -> ECONNRESET",
    "tcp linger 1": f"{CONNECTED}; linger s 1; write s a; close s; read c 1 -> a; read c 1 -> EOF",
    "tcp address in use": f"{BOUND}; listen l; bind c l -> EADDRINUSE; option c SO_REUSEADDR 1; bind c l -> EADDRINUSE",
    "tcp full buffers": f"{CONNECTED}; start flood c 2000000 -> waits; drain s 2000000 -> 2000000; join -> 2000000",
    "tcp deadlines": f"""
        {CONNECTED}; deadline l 20; accept t l -> timeout; deadline c 20; read c 1 -> timeout
        deadline c 20; flood c 2000000 -> timeout; deadline c 600000; write s a; read c 1 -> a
    """,
    "tcp dup": f"{CONNECTED}; dup d c; close c; write d a; read s 1 -> a; start read s 1 -> waits; close d; join -> EOF",
    "tcp blocking mode": f"""
        {BOUND}; listen l; blocking l; blocking c; start accept s l -> waits; connect c l; join
        start read c 1 -> waits; write s a; join -> a
    """,
    "tcp blocking refusal": f"{BOUND}; blocking c; connect c l -> ECONNREFUSED",
    "tcp blocking write is whole": f"""
        {CONNECTED}; blocking c; start write-once c 2000000 -> waits; drain s 2000000 -> 2000000; join -> 2000000
    """,
    "udp boundaries": f"{DATAGRAMS}; sendto a b x; echo b 9 -> 0; sendto b a x; read a 9 -> x; read a 9 -> x",
    "udp truncation": f"""
        {DATAGRAMS}; sendto a b abcd; echo b 2 -> 32; read a 9 -> ab; sendto a b abcd; recv b 2 MSG_TRUNC -> 4
    """,
    "udp connected refusal": f"{DATAGRAMS}; connect b b; connect a b; write a x; read a 1 -> ECONNREFUSED",
    "udp errors": f"""
        {DATAGRAMS}; write a x -> EDESTADDRREQ; connect a b; write-once a 70000 -> EMSGSIZE; accept s a -> ENOTSUP
    """,
    "unix stream": f"""
        socket l {UNIX}; socket c {UNIX}; connect c path -> ENOENT; bind l path; listen l; connect c path; accept s l
        write c a; close c; read s 9 -> a; read s 9 -> EOF; write s a -> EPIPE
    """,
    "unix stale file": f"""
        socket l {UNIX}; bind l path; close l; list . -> path; socket c {UNIX}; connect c path -> ECONNREFUSED
        socket l {UNIX}; bind l path -> EADDRINUSE; unlink path; bind l path
    """,
    "unix datagram": f"""
        socket a {UNIXGRAM}; bind a one; socket b {UNIXGRAM}; bind b two; sendto a two abc; echo b 2 -> 32
        read a 9 -> ab; close b; sendto a two x -> ECONNREFUSED
    """,
    "unix pair": "pair a b SOCK_DGRAM; write a x; write a y; read b 9 -> x; read b 9 -> y",
    "pipe": "pipe r w; read w 1 -> EBADF; start read r 9 -> waits; write w a; join -> a; close w; read r 1 -> EOF",
    "pipe broken while full": "pipe r w; start flood w 2000000 -> waits; close r; join -> EPIPE",
    "name lookup": "lookup localhost -> 127.0.0.1; lookup 127.0.0.9 -> 127.0.0.9",
    "rename": f"{OPENED}; save b new; rename b a; load a -> new; read f 9 -> abcdef; load b -> ENOENT",
    "rename folders": "mkdir d; mkdir e; save e/a x; rename d e -> ENOTEMPTY; rename e e/f -> EINVAL; rename e d; list d -> a",
    "link": "save a x; link a b; links a -> 2; link a b -> EEXIST; save b y; load a -> y; unlink a; links b -> 1",
    "unlinked file": f"{OPENED}; unlink a; write f x; fsync f; ftruncate f 2; read g 9 -> xb; list .",
    "symlink": """
        symlink a b; load b -> ENOENT; open f b O_CREAT|O_EXCL -> EEXIST; save b x; load a -> x; readlink b -> a
        readlink a -> EINVAL; open f b O_NOFOLLOW -> ELOOP; unlink b; list . -> a; symlink c c; load c -> ELOOP
    """,
    "truncate": f"{OPENED}; read f 4 -> abcd; truncate a 2; write f x; ftruncate f 6; load a -> ab..x.",
    "fallocate": f"{OPENED}; fallocate f 8; fallocate f 2; load a -> abcdef..; fallocate f 0 -> EINVAL",
    "append": f"{OPENED}; open h a O_WRONLY|O_APPEND; pwrite f 6 x; seek h 0; write h y; pread f 5 9 -> fxy",
    "dup shares the offset": f"{OPENED}; dup d f; read f 2 -> ab; read d 2 -> cd; read g 2 -> ab",
    "listing": "mkdir d; save d/c x; mkdir d/a; symlink c d/b; list d -> a b c; chdir d/a; list .. -> a b c",
    "times": "save a x; touch a 1000; rename a b; modified b -> 1000",
    "errors of names": """
        mkdir d; save d/a x; mkdir d -> EEXIST; rmdir d -> ENOTEMPTY; unlink d -> EISDIR; save d x -> EISDIR
        rmdir d/a -> ENOTDIR; list d/a -> ENOTDIR; unlink b -> ENOENT; save e/a x -> ENOENT; rename d/a d -> ENOTEMPTY
    """,
    "a file as a folder": "save a x; load a/b -> ENOTDIR; unlink a/b -> ENOTDIR; open f a/ 0 -> ENOTDIR; unlink a/ -> ENOTDIR",
    "dots in a path": "mkdir d/; save d/../a x; list missing/../usr -> ENOENT; rmdir d/. -> EINVAL; rmdir d/",
    "errors of access": """
        save a x; open r a O_RDONLY; open w a O_WRONLY; write r x -> EBADF; read w 1 -> EBADF
        ftruncate r 0 -> EINVAL; fallocate r 9 -> EBADF
    """,
    "flock": f"{OPENED}; flock f LOCK_SH; flock g LOCK_SH; flock g LOCK_EX|LOCK_NB -> EAGAIN; close f; flock g LOCK_EX",
    "flock waits": f"""
        {OPENED}; flock f LOCK_EX; start flock g LOCK_EX -> waits; flock f LOCK_UN; join
        flock f LOCK_SH|LOCK_NB -> EAGAIN
    """,
    "fcntl locks of a process": f"""
        {OPENED}; lock f F_SETLK F_WRLCK 0; lock g F_SETLKW F_WRLCK 0; lock g F_OFD_SETLK F_WRLCK 0 -> EAGAIN
    """,
    "fcntl locks of a file": f"""
        {OPENED}; lock f F_OFD_SETLK F_WRLCK 0; lock g F_OFD_SETLK F_RDLCK 0 -> EAGAIN; lock g F_OFD_SETLK F_WRLCK 1
        close f; lock g F_OFD_SETLK F_WRLCK 0
    """,
    "mmap read-only": f"{OPENED}; mmap f 6 PROT_READ MAP_SHARED; close f; write g x; peek 0 3 -> xbc; munmap",
    "mmap shared": f"{OPENED}; mmap f 6 PROT_READ|PROT_WRITE MAP_SHARED; poke 1 x; load a -> axcdef",
    "mmap private": f"{OPENED}; mmap f 6 PROT_READ|PROT_WRITE MAP_PRIVATE; poke 1 x; peek 0 2 -> ax; load a -> abcdef",
    "mmap without access": "save a x; open f a O_RDONLY; mmap f 1 PROT_READ|PROT_WRITE MAP_SHARED -> EACCES",
}

MAPPED = f"{OPENED}; mmap f 6 PROT_READ MAP_SHARED"
RAW_CALLS = {
    "descriptor out of range": f"""
        {OPENED}; call fcntl f F_DUPFD 2000000000 -> EINVAL; call dup3 f 2000000000 0 -> EBADF
    """,
    "flags of a duplicate": f"""
        {OPENED}; call dup3 f 90 0; call fcntl 90 F_GETFD; result -> 0; call fcntl f F_GETFD; result -> 1
        call dup3 f 90 O_CLOEXEC; call fcntl 90 F_GETFD; result -> 1; call dup3 f f 0 -> EINVAL
    """,
    "status flags": """
        open f a O_RDWR|O_CREAT|O_DSYNC; call fcntl f F_GETFL
        result-has O_DSYNC -> true; result-has O_NOFOLLOW -> false
    """,
    "unknown flags": "call pipe2 buffer 1 -> EINVAL; call fstatat -100 x:2e buffer 1 -> EINVAL",
    "write with flags": f"""
        {OPENED}; call pwritev2 f v:78 1 3 0 RWF_DSYNC; call pwritev2 f v:79 1 -1 0 RWF_SYNC; read f 9 -> bcxef
        load a -> ybcxef; call pwritev2 f v:78 1 0 0 1073741824 -> ENOTSUP
    """,
    "empty read": "pipe r w; call read r buffer 0; result -> 0",
    "status of a descriptor": f"{OPENED}; call fstatat f x: buffer 4096; buffer-int 48 -> 6",
    "status of the file system": f"{OPENED}; call fstatfs f buffer; buffer-has 80 32 -> true",
    "times of a descriptor": f"{OPENED}; call utimensat f 0 x:{'00' * 16}07 0; modified a -> 7",
    "small buffer for a listing": "save a x; open d . O_RDONLY; call getdents64 d buffer 8 -> EINVAL",
    "limits": f"""
        call prlimit64 0 4 x:05{"00" * 7}01 0 -> EINVAL; call prlimit64 0 7 x:50{"00" * 7}51 0
        call prlimit64 0 7 0 buffer; buffer-int 0 -> 80; buffer-int 8 -> 81
    """,
    "map at a taken address": f"{MAPPED}; call mmap memory 1 PROT_READ MAP_SHARED f 0; result-is memory -> false",
    "mremap": f"""
        {MAPPED}; call mremap memory 6 3 1; result-is memory -> true; call mremap memory 3 3 64 -> EINVAL
    """,
    "a map keeps the lock of its file": """
        save a x; open f a O_RDWR; open g a O_RDWR; lock f F_OFD_SETLK F_WRLCK 0; mmap f 1 PROT_READ MAP_SHARED
        close f; lock g F_OFD_SETLK F_WRLCK 0 -> EAGAIN; munmap; lock g F_OFD_SETLK F_WRLCK 0
    """,
    "unknown advice": f"{MAPPED}; call madvise memory 6 MADV_RANDOM; call madvise memory 6 999 -> EINVAL",
    "errors of msync": f"""
        {MAPPED}; call msync memory 6 MS_SYNC; call msync memory 6 64 -> EINVAL; call msync 1 1 MS_SYNC -> EINVAL
        call msync memory 6 MS_SYNC|MS_ASYNC -> EINVAL; call msync 65536 1 MS_SYNC -> ENOMEM
    """,
    "wrong protocol": "call socket AF_INET SOCK_STREAM IPPROTO_UDP -> EPROTONOSUPPORT",
    "negative backlog": f"{BOUND}; call listen l -1; connect c l; socket d {TCP}; connect d l",
    "socket options": f"""
        {BOUND}; option l 999 1 -> ENOPROTOOPT; call setsockopt l SOL_SOCKET SO_LINGER buffer 4 -> EINVAL
        call getsockopt l SOL_SOCKET SO_PROTOCOL buffer x:04; buffer-int 0 -> 6
        listen l; call getsockopt l IPPROTO_TCP TCP_INFO buffer x:01; buffer-int 0 -> 10
    """,
    "empty error queue": f"{DATAGRAMS}; sendto a b x; call recvfrom b buffer 9 MSG_ERRQUEUE -> EAGAIN",
    "size of a cut datagram": f"{DATAGRAMS}; sendto a b abcd; recvmsg-all b 2 -> 4",
    "udp disconnect": f"{DATAGRAMS}; connect a b; call connect a x: 16; write a x -> EDESTADDRREQ",
    "length of a unix address": f"socket l {UNIX}; bind l path; call getsockname l buffer x:40; input-int -> 7",
}
"""Only the Go server makes these calls."""


@pytest.fixture(scope="module", params=["GO", "PYTHON"])
def real_command(request):
    if request.param == "PYTHON":
        return [sys.executable, "-S", SOURCES / "scripted_server.py"]
    return [request.getfixturevalue("prebuilt")]


def check_on_real_linux(command, script, folder):
    output = subprocess.check_output(command, input=json.dumps(encode(script)), text=True, cwd=folder)
    assert_observed(script, json.loads(output))


@pytest.mark.parametrize("behavior", BEHAVIORS)
def test_real_linux(real_command, behavior, tmp_path):
    check_on_real_linux(real_command, BEHAVIORS[behavior], tmp_path)


@pytest.mark.parametrize("behavior", BEHAVIORS)
@pytest.mark.parametrize("service", ["GO", "PYTHON"])
def test_simulated_machine(scripted, service, behavior):
    scripted.check(BEHAVIORS[behavior], service=service, seed=len(behavior))


@pytest.mark.skipif(not STUB.exists(), reason="upheld was installed without the stub")
@pytest.mark.usefixtures("prebuilt")
@pytest.mark.parametrize("behavior", BEHAVIORS)
@pytest.mark.parametrize("service", ["GO_EXECUTABLE", "PYTHON_EXECUTABLE"])
def test_executable(scripted, service, behavior):
    scripted.check(BEHAVIORS[behavior], service=service, seed=len(behavior))


@pytest.mark.parametrize("behavior", RAW_CALLS)
def test_raw_calls_on_real_linux(prebuilt, behavior, tmp_path):
    check_on_real_linux([prebuilt], RAW_CALLS[behavior], tmp_path)


@pytest.mark.usefixtures("prebuilt")
@pytest.mark.parametrize("behavior", RAW_CALLS)
@pytest.mark.parametrize("service", ["GO", "GO_EXECUTABLE"])
def test_raw_calls_on_a_simulated_machine(scripted, service, behavior):
    if service == "GO_EXECUTABLE" and not STUB.exists():
        pytest.skip("upheld was installed without the stub")
    scripted.check(RAW_CALLS[behavior], service=service)
