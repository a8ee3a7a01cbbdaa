"""The suite `partitioning` upholds two packages from PyPI, and refutes one of them if it has too few points."""

from __future__ import annotations

import json
import sys

import pytest
from library_runs import UPHELD, copy_example, edit, run

PACKAGES = ("uhashring==2.5", "clandestined==1.1.0")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    copy = copy_example("libraries/hash-rings", tmp_path_factory.mktemp("rings"))
    run(copy, sys.executable, "-m", "pip", "install", "--quiet", "--target", ".", *PACKAGES)
    return copy


def verdicts(folder, source, *options):
    arguments = ("conform", "partitioning", source, "--json", "--jobs", "1", *options)
    return {claim["verdict"] for claim in json.loads(run(folder, *UPHELD, *arguments, statuses=(0, 1)))["claims"]}


@pytest.mark.parametrize("adapter", ["Uhashring", "Clandestined"])
def test_a_current_release_is_upheld(folder, adapter):
    assert verdicts(folder, f"adapters.py:{adapter}") == {"upheld"}


def test_a_ring_with_one_point_per_node_is_unbalanced(folder):
    sparse = folder / "sparse.py"
    sparse.write_bytes((folder / "adapters.py").read_bytes())
    edit(sparse, "HashRing()", "HashRing(vnodes=1)")
    assert verdicts(folder, "sparse.py:Uhashring", "--claim", "balanced") == {"refuted"}
