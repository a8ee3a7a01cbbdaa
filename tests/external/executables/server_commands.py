"""Helpers that test a service in the current folder through new processes."""

import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

REPEAT = Path(__file__).resolve().with_name("repeat.py")


def command(*arguments, status, module="upheld"):
    """Run a command in a new process, with its default budgets, and assert its exit status."""
    words = [sys.executable, "-m", module, *map(str, arguments)]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done


def run(service, *options, status):
    """Return the result for the claim of a service."""
    return json.loads(command("run", service, "--json", *options, status=status).stdout)["claims"][0]


def assert_repeats(service, plan, digest, *, processes=4, repeats=5):
    """Assert that a plan has the same trace and system calls in several processes and folders."""

    def repeat(number):
        copy = shutil.copytree(".", Path.cwd().with_name("copy" * (number + 1)))
        words = [sys.executable, REPEAT, copy / service, plan, str(repeats)]
        return subprocess.check_output(words, text=True).split()

    with ThreadPoolExecutor(processes) as pool:  # together they keep the processors busy
        lines = [line for each in pool.map(repeat, range(processes)) for line in each]
    assert lines == lines[:1] * processes * repeats
    assert lines[0].startswith(digest)
