"""What a Go server finds on its machine: other nodes, its command, time and randomness."""

import pytest
from step_scripts import results

pytestmark = pytest.mark.linux("runs simulated services")


@pytest.mark.parametrize("service", ["GO", "MIXED"])
def test_nodes_talk_over_tcp_and_udp(scripted, service):
    scripted.check(
        "relay n2:7000 hostname -> n2; relay n2:7000 relay n1:7000 hostname -> n1; dial c tcp n2:9 -> ECONNREFUSED",
        "dial u udp n2:9; write u a; read u 9 -> ECONNREFUSED",
        "relay n2:7000 listen-udp s :9; write u abc; relay n2:7000 echo s 9 -> 0; read u 9 -> abc",
        service=service,
        nodes=2,
    )


def test_tls_between_nodes_repeats(scripted):
    script = "relay n2:7000 serve-https; get-https n2 hostname -> n2"
    assert scripted.check(script, nodes=2).digest == scripted.check(script, nodes=2, trace="full").digest


SCRIPTS = {
    "names": "lookup n2 -> 10.0.0.2; lookup n9 -> lookup n9: no such host",
    "interfaces": "relay n2:7000 interfaces -> lo[127.0.0.1/8] eth0[10.0.0.2/16]",
    "signal handlers": "notify; sleep 10; stop -> 0; ignore -> true; assembly-pid -> true; reset; assembly-pid -> true",
    "stop right after notify": "notify; stop -> 0; notify; assembly-pid -> true; stop -> 0; assembly-pid -> true",
    "clock of system calls": "sleep 5000; clock-lag -> 0s",
    "separate disks": "save /n1/a x; relay n2:7000 load a -> ENOENT",
    "removing the folder": "save a x; remove-all /n1; load a -> ENOENT; mkdir /n1; save b x",
    "goroutines that wake each other": "ping-pong",
    "absolute link": "symlink /n1.tmp d; readlink d -> /n1.tmp; chdir d; getwd -> /n1.tmp",
    "link with a slash": "symlink . d; is-folder d -> false; is-folder d/ -> true",
    "socket file in TMPDIR": "socket l AF_UNIX SOCK_STREAM; bind l /n1.tmp/s; chmod /n1.tmp/s; list /n1.tmp -> s",
    "owner of a lock": "open f a O_RDWR|O_CREAT; lock f F_SETLK F_WRLCK 0; owns-lock f F_OFD_GETLK -> true",
    "waiting fcntl lock": """
        open f a O_RDWR|O_CREAT; open g a O_RDWR; lock f F_OFD_SETLK F_WRLCK 0
        start lock g F_OFD_SETLKW F_WRLCK 0 -> waits; close f; join
    """,
}


@pytest.mark.parametrize("name", SCRIPTS)
def test_machine(scripted, name):
    scripted.check(SCRIPTS[name], nodes=2)


def test_the_command_has_files_folders_and_variables(scripted):
    script = """
        arguments -> [/n1 /here/go.mod /here/go.mod config/node]; getenv ROLE -> role-n1
        getwd -> /n1; getenv HOME -> /n1.home; getenv TMPDIR -> /n1.tmp
        load config/node -> n1 /n1 /here; open f /here/go.mod O_RDONLY; read f 15 -> module scripted
    """
    scripted.check(script, service="WITH_FILES")


@pytest.mark.parametrize("step", ["crypto-rand", "math-rand", "read r 32", "pread r 0 32", "pids"])
def test_random_values_follow_the_seed(scripted, step):
    script = f"print a; open r /dev/urandom O_RDONLY; {step}"
    first, traced = scripted.run(script), scripted.run(script, trace="full")
    assert results(first) == results(traced) != results(scripted.run(script, seed=1))
    assert first.digest == traced.digest


def test_the_status_of_files_follows_the_plan(scripted):
    script = """
        now; save b x; modified b; save c x; mkdir a; order .; print a; sleep 3000; save b y; modified b
        stat a; stat b; stat .; stat /here/go.mod
    """
    [observations] = results(scripted.run(script))
    (scripted.here / "go.mod").touch()
    assert results(scripted.run(script, trace="full")) == [observations]
    now_ms, created_s, order, changed_s, *statuses = filter(None, observations)
    assert int(now_ms) // 1000 == int(created_s) == int(changed_s) - 3
    assert sorted(order.strip("[]").split()) == ["a", "b", "c"]
    assert len({status.split()[1] for status in statuses}) == 4  # the inode numbers


@pytest.mark.parametrize("way", ["atomic", "gosched", "mutex", "select", "clock"])
def test_a_spinning_goroutine_lets_time_pass(scripted, way):
    scripted.check(f"spin {way}")


def test_polling_the_clock_takes_simulated_time(scripted):
    [operation] = scripted.check("poll-clock").evidence.history.operations
    assert operation.completed_ns - operation.invoked_ns >= 100_000_000


def test_stalls_expose_a_race_between_requests_that_arrive_apart(scripted):
    runs = (scripted.run("send-increments", "relay n2:7000 count", nodes=2, seed=seed) for seed in range(10))
    counts = [int(results(run)[1][0]) for run in runs]
    assert min(counts) < max(counts) == 40
