"""A server that writes or prints without end is refused, in each runtime."""

import pytest
from step_scripts import results

from upheld import UsageError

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
