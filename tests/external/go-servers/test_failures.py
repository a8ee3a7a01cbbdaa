"""How the panics, exits and hangs of a Go server are reported."""

import pytest
from step_scripts import SECOND, assert_observed, line_of, results

from upheld import UsageError
from upheld.claims.services.exceptions import find_violation, survived_assertions
from upheld.claims.services.recovery import find_crash_loop
from upheld.harness.plan import Phases
from upheld.harness.services.description.stub import STUB
from upheld.harness.services.diagnostics import WAITING, describe_waiting
from upheld.harness.services.processes import watchdog

pytestmark = pytest.mark.linux("runs simulated services")

NIL = "runtime error: invalid memory address or nil pointer dereference"


@pytest.mark.parametrize(
    ("script", "kind", "label", "message"),
    [
        ("nil", "panic", "nil", NIL),
        ("panic-again", "panic", "nil", NIL),
        ("wait-group", "panic", "wait-group", "sync: negative WaitGroup counter"),
        ("wait-group-again", "panic", "recovered-misuse", "sync: negative WaitGroup counter"),
        ("pattern-again", "panic", "recovered-pattern", "regexp: Compile("),
        ("route", "panic", "route", "http: invalid pattern"),
        ("unlock", "fatal error", "unlock", "sync: unlock of unlocked mutex"),
        ("open f a O_RDWR|O_CREAT; mmap f 9 PROT_WRITE MAP_SHARED; poke 0 x", "fatal error", "poke", "fault"),
    ],
)
def test_a_runtime_error_refutes_with_its_line(scripted, script, kind, label, message):
    run = scripted.run(script)
    headline, detail = find_violation(run.evidence).explanation
    assert headline.startswith("A runtime error ended the server on n1")
    assert detail.startswith(f"  {kind} at {line_of(label)}: {message}")
    assert scripted.run(script, trace="full").digest == run.digest


def test_a_runtime_error_that_net_http_recovers_from_is_listed(scripted):
    script = "serve-https; get-https n1 nil -> EOF; get-https n1 hostname -> n1"
    run = scripted.run(script)
    assert_observed(script, *results(run))
    assert [(each.location, each.message, each.is_handled) for each in run.errors] == [(line_of("nil"), NIL, True)]
    assert find_violation(run.evidence) is None


def test_printing_a_nil_pointer_is_no_error(scripted):
    scripted.check("print-nil -> <nil>")


@pytest.mark.parametrize(
    ("step", "site", "message"),
    [
        ("fatal", f"ProcessExit at {line_of('fatal')}", "giving up"),
        ("panic", f"panic at {line_of('panic')}", "giving up"),
        ("log-panic", f"panic at {line_of('log-panic')}", "giving up"),
        ("usage", f"ProcessExit at {line_of('usage')}", "after printing: bad flag"),
        ("bad-config", f"ProcessExit at {line_of('bad-config')}", "bad config:"),
        ("return", "ProcessExit at the end of main", "status 0"),
        ("exit", f"ProcessExit at {line_of('exit')}", "status 3"),
    ],
)
def test_a_deliberate_exit_is_restarted(scripted, step, site, message):
    run = scripted.run(f"save a x; {step}", "load a")
    [error] = run.errors
    assert (error.site, error.is_failure) == (site, False)
    assert error.message.endswith(message)
    assert results(run)[1] == ("x",)
    assert find_crash_loop(run.evidence) is None


@pytest.mark.parametrize("service", ["GO", "GO_EXECUTABLE"])
@pytest.mark.parametrize(
    ("scripts", "is_withheld"),
    [
        pytest.param(["panic"], True, id="panic"),
        pytest.param(["fatal"], False, id="exit"),
        pytest.param(["must-dial n2:1"], False, id="refused connection of another goroutine"),
        pytest.param(["dial a tcp n2:1", "panic"], True, id="error of an earlier request"),
    ],
)
def test_a_panic_withholds_the_pass_unless_a_network_error_explains_it(
    scripted, request, service, scripts, is_withheld
):
    if service == "GO_EXECUTABLE":
        if not STUB.exists():
            pytest.skip("upheld was installed without the stub")
        request.getfixturevalue("prebuilt")
    run = scripted.run(*scripts, "hostname", service=service, nodes=2)  # a deferred call ends the request early
    assert run.errors
    assert find_violation(run.evidence) is None
    assert any(survived_assertions(run.evidence)) == is_withheld


def test_a_panic_that_the_library_passes_on_stays_deliberate(scripted):
    [error] = scripted.run("once").errors
    assert (error.location, error.is_failure) == (line_of("once"), False)


@pytest.mark.parametrize("step", ["once-again", "lines-again", "error-again"])
def test_a_panic_that_the_library_repeats_stays_deliberate(scripted, step):
    [error] = scripted.run(step).errors
    assert error.message.startswith("giving up")
    assert not error.is_failure


def test_a_crash_loop_is_recognized_despite_timestamps(scripted):
    phases = Phases(10 * SECOND, 15 * SECOND, 20 * SECOND, 30 * SECOND)
    evidence = scripted.run("save at-start fatal; fatal", "hostname", phases=phases).evidence
    assert len({error.message for _, error in evidence.raised}) > 1
    assert f"keeps crashing with ProcessExit at {line_of('fatal')}" in find_crash_loop(evidence).explanation[0]


def test_a_deadlock_lists_the_blocked_goroutines(scripted):
    evidence = scripted.run("serve-https; deadlock").evidence
    [waiting] = (note.facts for note in evidence.diagnostics if (note.kind, note.node) == (WAITING, "n1"))
    lock, receive, _main, accept = waiting  # and not the goroutine of net/http
    assert lock == f"{line_of('lock')} [sync.Mutex.Lock]"
    assert receive == f"{line_of('receive')} [chan receive]"
    assert accept == f"{line_of('accept')} [IO wait]"
    assert lock in " ".join(describe_waiting(evidence.history.operations[0], evidence))


@pytest.mark.parametrize("script", ["loop", "notify; ignore; loop"])
def test_an_endless_loop_is_refused_with_its_line(scripted, script, monkeypatch):
    scripted.check("hostname -> n1")  # the fork server needs the usual patience
    monkeypatch.setattr(watchdog, "PATIENCE_S", 2)
    with pytest.raises(UsageError, match=f"{line_of('loop')}: the program computed for too long"):
        scripted.run(script)
