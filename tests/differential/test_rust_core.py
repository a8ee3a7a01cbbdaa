"""The monitors and the search of the Rust core agree with brute force; `native/difftest` compares them."""

import subprocess
from pathlib import Path

import pytest
from sampling import BASE_SEED, PROFILE, scale

MANIFEST = Path(__file__).parents[2] / "native" / "difftest" / "Cargo.toml"


@pytest.mark.skipif(PROFILE != "long", reason="compiles a crate; `tox -e differential` runs it")
def test_the_rust_core_agrees_with_brute_force():
    histories = scale(10_000, 1_000_000)
    arguments = ["--seed", str(BASE_SEED), str(histories)]
    subprocess.run(["cargo", "run", "--release", "--manifest-path", MANIFEST, "--", *arguments], check=True)
