"""A server that accepts a letter and posts it a little later, and properties of it.

`python mailer.py PORT` keeps the letters in memory, and with `spool` in files. With `twice` it posts each again after a
restart. With `late` it posts them 45 s after a restart, with `mixed` it then drops all but one, and with `copies` it
posts two copies of that one.
`python mailer.py PORT tick` only prints ticks, and with `once` it stops that after its first restart.
"""

# ruff: noqa: ASYNC240, BLE001, T201

import asyncio
import json
import os
import socket
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from functools import partial, wraps
from pathlib import Path

from upheld import Service
from upheld.services import DEFAULT_FAULTS

TASKS = set()
VALUES = {}
FIRST_CALLS = {}


async def post(number, delay=0.3):
    await asyncio.sleep(delay)
    print("posted", number)
    if "twice" not in sys.argv:
        Path(f"{number}.letter").unlink(missing_ok=True)


async def serve(reader, writer):
    if line := await reader.readline():
        action, key, value = json.loads(line)
        if action == "put":
            VALUES[key] = value
        if action in {"call", "put"}:
            if "spool" in sys.argv:
                Path(f"{value}.letter").touch()
            TASKS.add(asyncio.create_task(post(value)))
        result = len(list(Path().glob("*.letter"))) if action == "count" else VALUES.get(key)
        writer.write(json.dumps(result).encode() + b"\n")
    writer.close()


async def main():
    letters = sorted(Path().glob("*.letter"))
    if "mixed" in sys.argv:
        letters = letters[:1]
    if "copies" in sys.argv:
        letters *= 2
    delay = 45 if "late" in sys.argv else 0.3
    TASKS.update(asyncio.create_task(post(each.stem, delay)) for each in letters)
    await (await asyncio.start_server(serve, "0.0.0.0", int(sys.argv[1]))).serve_forever()


def tick():
    is_stuck = "once" in sys.argv and Path("started").exists()
    Path("started").touch()
    while True:
        time.sleep(0.25)
        if not is_stuck:
            print("tick")


def send(server, *request):
    with socket.create_connection((server.host, server.port)) as connection:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(connection.makefile().readline())


def ask(call, server):
    return send(server, call.action, call.key, call.argument)


def ask_with_token(call, server):
    return send(server, call.action, os.environ["MAIL_TOKEN"], call.argument)


def is_posted_with_token(run):
    letters = [call.argument for call in run.calls if call.ok]
    assert all(run.printed(f"posted {each}") for each in letters), f"a letter of {os.environ['MAIL_TOKEN']} is lost"


def is_posted(run):
    for call in run.calls:
        if call.ok and call.action != "get":
            assert run.printed(f"posted {call.argument}"), f"letter {call.argument} is lost"  # lost


def has_posted_two(run):
    assert len(run.printed("posted")) >= 2


def is_posted_with_another(run):
    for call in run.calls:
        if call.ok:
            assert run.printed(f"posted {call.argument}") and len(run.calls) >= 2  # noqa: PT018  # one condition


def is_posted_once(run):
    for call in run.calls:
        assert len(run.printed(f"posted {call.argument}")) <= 1


def names_no_call(run):
    for call in run.calls:
        letter = call.argument
        assert not run.printed(f"posted {letter}")


def has_empty_spool(run):
    return send(run.servers["n1"], "count", None, None) == 0


async def posts_a_new_letter(run):
    assert not run.printed("posted 1000")
    send(run.servers["n1"], "call", None, 1000)
    await asyncio.sleep(0.5)
    assert run.printed("posted 1000")


def has_numbered_calls(run):
    assert len({call.argument for call in run.calls}) == len(run.calls)
    assert all(call.start <= call.end and call.node == "n1" for call in run.calls)
    assert run.calls[-1].ok
    assert run.calls[-1].start > run.faults_ended


def has_a_typo_in_its_pattern(run):
    for call in run.calls:
        assert len(run.printed(f"psoted {call.argument}")) <= 1
    return bool(run.printed(r"posted \d+"))


def skips_every_call(run):
    for call in run.calls:
        if call.action == "send":
            assert call.ok


def has_an_undefined_name(run):
    return letters  # noqa: F821


def raises_without_a_query(run):
    raise ValueError("no such letter")


def queries_a_wrong_port(run):
    socket.create_connection(("n1", 9))


def never_returns(run):
    time.sleep(10**6)


def queries_only_after_faults(run):
    """Stands for a query to a server that a fault has left down."""
    if not all(call.ok for call in run.calls):
        socket.create_connection(("n1", 9))


def in_thread(function, run):
    thread = threading.Thread(target=function, args=[run])
    thread.start()
    thread.join()


async def fails_in_a_task_group(run):
    async def check():
        assert not run.calls, "there are calls"

    async with asyncio.TaskGroup() as group:
        group.create_task(check())


def checks_action(action, run):
    for call in run.calls:
        if call.action == action:
            assert call.node


def decorate(function):
    @wraps(function)
    def wrapper(run):
        return function(run)

    return wrapper


def ticks_again(run):
    assert any(line.time > run.faults_ended for line in run.printed("tick")), "the ticks have stopped"


def forgets_to_assert(run):
    for call in run.calls:
        run.printed(f"posted {call.argument}")


def skips_its_second_assertion(run):
    assert run.calls
    if not run.calls: assert run.output  # noqa: E701  # fmt: skip


def uses_a_helper(run):
    uuid.uuid1()  # it depends on the machine's name
    is_posted(run)


def waits_for_a_backlog(run):
    """Stands for jobs that are done one after another, for longer than the recovery deadline."""
    FIRST_CALLS.setdefault("backlog", time.monotonic())
    done = int(time.monotonic() - FIRST_CALLS["backlog"]) // 3
    assert done >= 8, f"job {done} is not done"


def print_without_newline():
    print("token 0x7f0000001000", end="")


def asserts_in_an_unread_future(run):
    with ThreadPoolExecutor() as pool:
        pool.submit(names_no_call, run)


def asserts_in_a_future(run):
    with ThreadPoolExecutor() as pool:
        pool.submit(is_posted_once, run).result()


def asserts_a_coroutine(run):
    assert posts_a_new_letter(run)


def asserts_a_generator(run):
    assert (call.ok for call in run.calls)


def asserts_a_list(run):
    assert [not run.calls, "a message"]


def fails_like_a_test(run):
    import pytest

    if run.printed("posted 1000|posted 2"):
        pytest.fail("letter 2 was posted")


def raises_for_action(action, run):
    for call in run.calls:
        if call.action != action:
            continue
        if not call.node:
            raise AssertionError("the call has no node")


def checks_in_another_file(name, action, run):
    import mailer_checks

    return getattr(mailer_checks, name)([call for call in run.calls if call.action == action])


def calls_the_application(run):
    import mailer_checks

    mailer_checks.asserts([])
    assert run.calls


def forgets_to_assert_after_validating(run):
    import mailer_checks

    mailer_checks.validates(run.calls)


def expects_an_assertion_in_a_future(run):
    with ThreadPoolExecutor() as pool:
        try:
            pool.submit(names_no_call, run).result()
        except AssertionError:
            return True
    return False


def in_unread_future(function, run):
    assert run.calls
    with ThreadPoolExecutor() as pool:
        pool.submit(function, run)


def swallows(function, run):
    try:
        function(run)
    except Exception:
        print("the node is down")


def reads_a_future(run):
    with ThreadPoolExecutor() as pool:
        pool.submit(names_no_call, run).result()


def expects_an_assertion(run):
    try:
        names_no_call(run)
    except AssertionError:
        return True
    except Exception:
        print("the node is down")
    return False


def forgets_to_assert_after_a_query(run):
    if send(run.servers["n1"], "count", None, None) is None:
        raise ConnectionError


class Failed(Exception):
    """An application's exception that has the name of pytest's."""


def raises_failed(run):
    raise Failed


def print_in_two_parts():
    while True:
        print("saving... ", end="")
        time.sleep(0.2)
        print("done")


def describe(arguments="spool", client=ask, **options):
    options = {"nodes": 1, "faults": "crash", "time_scale": 1, **options}
    return Service.from_command(f"python mailer.py {{port}} {arguments}", client, **options)


VOLATILE = describe("", eventually=is_posted)
LATE = describe("spool late", eventually=is_posted)
LATE_PAIR = describe("spool late", eventually=has_posted_two)
LATE_WITH_ANOTHER = describe("spool late", eventually=is_posted_with_another)
LATE_AND_UNSYNCED = describe("spool late", eventually=is_posted, faults=DEFAULT_FAULTS)
LATE_OR_LOST = describe("spool late mixed", eventually=is_posted)
COPIED_OR_LOST = describe("spool late mixed copies", eventually=is_posted, always=is_posted_once)
WITH_TOKEN = describe("", ask_with_token, eventually=is_posted_with_token)
LATER_THAN_STATED = describe("spool late", eventually=is_posted, settings={"recovery_bound_ns": 20 * 10**9})
EXECUTABLE = describe(as_executable=True, eventually=is_posted)
TWICE = describe("spool twice", eventually=is_posted, always=is_posted_once)
SPOOLED = describe(eventually=[is_posted, has_empty_spool], always=[is_posted_once, has_numbered_calls])
WAITS = describe(always=posts_a_new_letter)
FULL_SPOOL = describe("spool twice", eventually=partial(has_empty_spool))
STORE = describe(model="kv", actions="get,put", faults="delay", eventually=is_posted)
FORGETFUL_STORE = describe(model="kv", actions="get,put", eventually=is_posted)
UNMODELED_STORE = describe(actions="get,put", faults="delay", eventually=is_posted)
INDIRECT = describe(always=names_no_call)
MISSPELLED = describe(eventually=lambda run: run.printed("psoted"))
RETURNS_NUMBERS = describe(always=lambda run: [call.argument for call in run.calls])
FORGETS_ASSERT = describe(always=forgets_to_assert)
SECOND_SKIPPED = describe(always=skips_its_second_assertion)
ALL_OF_NONE = describe(always=lambda run: all(call.ok for call in run.calls if call.action == "send"))
HELPED = describe(eventually=uses_a_helper)
BACKLOG = describe(eventually=waits_for_a_backlog)
RAW_OUTPUT = Service(
    lambda _: print_without_newline(),
    nodes=1,
    faults="crash",
    always=lambda run: run.output[-1].time > 0 and run.output[-1].text == "token 0x7f0000001000",
)
UNREAD_FUTURE = describe(always=asserts_in_an_unread_future)
FUTURE = describe(always=asserts_in_a_future)
COROUTINE = describe(always=asserts_a_coroutine)
GENERATOR = describe(always=asserts_a_generator)
ANY_OF_NONE = describe(always=lambda run: not any(call.ok for call in run.calls if call.action == "send"))
RETURNS_LINES = describe(always=lambda run: run.printed("posted"))
PYTEST_FAIL = describe(always=fails_like_a_test)
RAISE_REACHED = describe(always=partial(raises_for_action, "call"))
RAISE_SKIPPED = describe(always=partial(raises_for_action, "send"))
OTHER_FILE = describe(always=[partial(checks_in_another_file, name, "call") for name in ("asserts", "returns")])
OTHER_FILE_SKIPPED = describe(always=partial(checks_in_another_file, "asserts", "send"))
OTHER_FILE_EMPTY = describe(always=partial(checks_in_another_file, "returns", "send"))
APPLICATION = describe(always=calls_the_application)
VALIDATES = describe(always=forgets_to_assert_after_validating)
EXPECTED_IN_FUTURE = describe(always=expects_an_assertion_in_a_future)
UNDEFINED_IN_FUTURE = describe(always=partial(in_unread_future, has_an_undefined_name))
PYTEST_FAIL_IN_FUTURE = describe(always=partial(in_unread_future, fails_like_a_test))
SWALLOWED = describe(always=partial(swallows, names_no_call))
SWALLOWED_FROM_FUTURE = describe(always=partial(swallows, reads_a_future))
EXPECTED = describe(always=expects_an_assertion)
ONLY_QUERIES = describe(always=forgets_to_assert_after_a_query)
SUBCLASS = describe(always=partial(checks_in_another_file, "raises_a_subclass", "call"))
SUBCLASS_SKIPPED = describe(always=partial(checks_in_another_file, "raises_a_subclass", "send"))
RAISE_IN_HANDLER = describe(always=partial(checks_in_another_file, "parses", "call"))
OWN_FAILED = describe(always=raises_failed)
LITERAL = describe(always=asserts_a_list)
STRING_IN_OUTPUT = describe(always=lambda run: "posted 1" not in run.output)
STRING_UNEQUAL = describe(always=lambda run: all(line != "posted 1" for line in run.output))
LINE_IN_OUTPUT = describe(always=lambda run: run.output[-1] in set(run.output) and run.output[-1] in run.output)
HALF_LINE = Service(
    lambda _: print_in_two_parts(),
    nodes=1,
    faults="pause",
    always=lambda run: all(line.text.endswith("done") for line in run.printed("saving")),
)
TYPO = describe(always=has_a_typo_in_its_pattern)
SKIPS = describe(always=skips_every_call)
UNDEFINED = describe(always=has_an_undefined_name)
RAISES = describe(eventually=raises_without_a_query)
WRONG_PORT = describe(eventually=queries_a_wrong_port)
HANGS = describe(always=never_returns)
ITERATES = describe(always=lambda run: (call.ok for call in run.calls))
THREAD = describe(always=partial(in_thread, names_no_call))
UNDEFINED_IN_THREAD = describe(always=partial(in_thread, has_an_undefined_name))
GROUP = describe(always=fails_in_a_task_group)
LISTS = describe(always=lambda run: [run.printed(f"lost {call.argument}") for call in run.calls])
PAIRS = describe(always=lambda run: (not run.calls, "a message"))
DECORATED = describe(always=decorate(skips_every_call))
PARTIALS = describe(always=[partial(checks_action, "call"), partial(checks_action, "send")])
DOWN = describe(always=queries_only_after_faults)
TICKS = describe("tick", None, eventually=ticks_again)
STOPS_TICKING = describe("tick once", None, eventually=ticks_again)
SILENT = describe("", None, always=lambda run: all("error" not in line.text for line in run.output))
BROKEN = Service.from_command("python mailer.py no-port", nodes=1, eventually=ticks_again)
STARTED = Service(lambda _: tick(), nodes=1, faults="crash", eventually=ticks_again)

if __name__ == "__main__":
    if "tick" in sys.argv:
        tick()
    asyncio.run(main())
