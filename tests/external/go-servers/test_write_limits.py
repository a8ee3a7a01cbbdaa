"""A server that writes or prints without end is refused, in each runtime."""

import pytest
from step_scripts import results

from upheld import Service, UsageError

pytestmark = pytest.mark.linux("runs simulated services")

MIB = 1 << 20
FILE = "open f a O_WRONLY|O_CREAT"
OUTPUT = "open f /dev/stdout O_WRONLY"


@pytest.mark.parametrize(
    ("script", "limit"),
    [
        pytest.param(f"{OUTPUT}; write-forever f {MIB}", "printing more than 128 MiB", id="output"),
        pytest.param(f"{FILE}; write-forever f {MIB}", "storing more than 1,024 MiB", id="file"),
        pytest.param(f"{FILE}; unlink a; write-forever f {MIB}", "storing more than 1,024 MiB", id="removed file"),
        pytest.param(f"{OUTPUT}; write-forever f 1", "more than 100,000 times without sending", id="short lines"),
    ],
)
def test_endless_writes_meet_a_limit(run_in_each_runtime, script, limit):
    with pytest.raises(UsageError, match=limit):
        run_in_each_runtime(script)


def test_holes_and_overwritten_data_do_not_count(run_in_each_runtime):
    overwrites = "; ".join([f"seek f 0; flood f {32 * MIB}"] * 36)
    run = run_in_each_runtime(f"{FILE}; ftruncate f {4096 * MIB}; {overwrites}; size a")
    assert results(run)[0][-1] == str(4096 * MIB)


def test_the_message_names_a_setting_that_allows_more_writes(run_in_each_runtime):
    script = f"{FILE}; {'write f x; ' * 30}size a"
    with pytest.raises(UsageError, match=r"more than 20 times .*settings=dict\(writes_max=200\)"):
        run_in_each_runtime(script, settings={"writes_max": 20})
    assert results(run_in_each_runtime(script, settings={"writes_max": 200}))[0][-1] == "30"


def test_writes_through_a_map_count(run_in_each_runtime):
    pokes = "; ".join(f"poke {4096 * page} x" for page in range(300))
    script = (
        f"open f a O_RDWR|O_CREAT; ftruncate f {64 * MIB}; mmap f {64 * MIB} PROT_READ|PROT_WRITE MAP_SHARED; {pokes}"
    )
    with pytest.raises(UsageError, match=r"storing more than 1 MiB .*settings=dict\(disk_mib_max=2\)"):
        run_in_each_runtime(script, settings={"disk_mib_max": 1})
    run_in_each_runtime(script, settings={"disk_mib_max": 2})


@pytest.mark.parametrize("limit", [0, "many", True])
def test_an_invalid_limit_is_rejected(limit):
    with pytest.raises(UsageError, match="`writes_max` is a positive integer"):
        Service(lambda _: None, lambda _, __: None, settings={"writes_max": limit})
