"""The examples find on real servers what they say, and leave nothing behind."""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import psutil
import pytest
from probing import EXAMPLES, die_with_parent, eventually, has_recorded, signal_and_see_all_end

from upheld import Kind, read_history
from upheld.harness.servers.namespaces import is_permitted

LOST = r"Refuted.*\d+ of \d+ acknowledged writes (was|were) lost"
needs_namespaces = pytest.mark.skipif(not is_permitted(), reason="network namespaces need root or a user namespace")


@pytest.fixture
def folder():
    """One that the user postgres can reach."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)


def start(example, folder, *arguments):
    """An example, which dies with these tests."""
    return subprocess.Popen(
        [sys.executable, EXAMPLES / example, *arguments],
        env=os.environ | {"TMPDIR": str(folder)},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
        preexec_fn=die_with_parent,  # noqa: PLW1509
    )


def finding(example, folder, *arguments):
    assert len((EXAMPLES / example).read_text().splitlines()) <= 60
    with start(example, folder, *arguments) as child:
        try:
            told = child.stdout.read()
        except KeyboardInterrupt:
            child.send_signal(signal.SIGINT)
            child.wait()
            raise
    sys.stdout.write(f"\n{example}: {told}")
    assert not [each for each in psutil.process_iter(["cwd"]) if (each.info["cwd"] or "").startswith(str(folder))]
    return told


def test_redis_loses_writes_that_its_primary_acknowledged_while_it_was_cut_off(folder):
    assert re.match(r"(?s)Refuted.*partition n1 \| n2 n3", finding("redis_sentinel.py", folder))
    done = [each for each in read_history(next(folder.glob("*/history.jsonl"))) if each.kind is Kind.OK]
    written = {each.key for each in done if each.action == "put"}
    lost = written - {each.key for each in done if each.action == "get" and each.value}
    sys.stdout.write(f"    {len(lost)} of {len(written)} acknowledged writes are on no node\n")
    assert 0 < len(lost) < len(written)


def test_etcd_loses_none(folder):
    assert re.match(r"(?s)Upheld.*faults: 1 partition, 1 pause, 1 crash", finding("etcd.py", folder))


def test_a_standby_of_postgresql_reads_stale(folder):
    assert re.match(r"(?s)Refuted.*get\(.* must return", finding("postgres.py", folder))


@needs_namespaces
@pytest.mark.parametrize(
    ("argument", "pattern"), [("plain", r"Refuted.*get\(.* (must|cannot) return"), ("write", "Upheld")]
)
def test_zookeeper_reads_are_stale_without_a_write(folder, argument, pattern):
    assert re.match(rf"(?s){pattern}.*faults: \d partition", finding("zookeeper.py", folder, argument))


@needs_namespaces
@pytest.mark.parametrize(("argument", "pattern"), [("cut", LOST), ("calm", r"Upheld.*put: \d+ ok, 0 fail, 0 info")])
def test_redis_cluster_loses_writes_only_in_a_partition(folder, argument, pattern):
    assert re.match(f"(?s){pattern}", finding("redis_cluster.py", folder, argument))


@needs_namespaces
@pytest.mark.skipif(not shutil.which("mongod"), reason="mongod is not on the PATH")
@pytest.mark.parametrize(("argument", "pattern"), [("w1", LOST), ("majority", "Upheld: sessions")])
def test_mongodb_loses_writes_without_majority_concerns(folder, argument, pattern):
    output = finding("mongodb.py", folder, argument)
    assert re.match(rf"(?s){pattern}.*faults: 1 partition", output)
    assert "final reads did not succeed" not in output


@pytest.mark.parametrize(("example", "number"), [("redis_sentinel.py", signal.SIGKILL), ("etcd.py", signal.SIGINT)])
def test_no_process_or_port_outlives_an_example_that_is_stopped(folder, example, number, capfd):
    with start(example, folder) as child:
        eventually(lambda: has_recorded(folder, '"partition"'))
        assert min(signal_and_see_all_end(child, number)) >= 7
    capfd.readouterr()  # Python tells where it was interrupted
