"""A node that prints 300 jobs, of which job 100 appears twice, and properties that this violates."""

# ruff: noqa: T201

import os
import time
from collections import defaultdict
from itertools import pairwise

from upheld import Service


def work(_):
    for number in range(300):
        print(f"job {number} done")
        if number == 100:
            time.sleep(0.001)
            print("job 100 done")
        time.sleep(0.01)
    print("token", os.environ.get("JOB_LOG_TOKEN"), end="")
    time.sleep(1000)


def names_a_pair(run):
    for earlier, later in pairwise(run.printed("job")):
        assert earlier.text != later.text


def loops_over_pairs(run):
    for pair in pairwise(run.printed("job")):
        assert len({line.text for line in pair}) == 2


def names_items(run):
    lines = run.printed("job")
    for index in range(len(lines) - 1):
        assert lines[index].text != lines[index + 1].text


def computes_a_gap(run):
    previous = 0
    for seconds, _, _ in run.printed("job"):
        gap = abs(seconds - previous)
        if previous and gap < 0.005:
            raise AssertionError("two jobs at once")
        previous = seconds


def remembers_texts(run):
    seen = set()
    for line in run.printed("job"):
        assert line.text not in seen
        seen.add(line.text)


def remembers_lines(run):
    seen = {}
    for line in run.printed("job"):
        job = int(line.text.split()[1])
        assert job not in seen
        seen[job] = line


def groups_lines(run):
    by_text = defaultdict(list)
    for line in run.printed("job"):
        by_text[line.text].append(line)
    repeated = {text: lines for text, lines in by_text.items() if len(lines) > 1}
    assert not repeated


def searches_each_job(run):
    for number in range(300):
        assert len(run.printed(f"job {number}")) <= 1


def counts_first(run):
    for number in range(300):
        count = len(run.printed(f"job {number}"))
        assert count <= 1


def asserts_all(run):
    lines = run.printed("job")
    assert all(earlier.text != later.text for earlier, later in pairwise(lines))


def returns_any(run):
    return not any(earlier.text == later.text for earlier, later in pairwise(run.output))


def differ(first, second):
    assert first != second


def calls_a_helper(run):
    for earlier, later in pairwise(run.printed("job")):
        differ(earlier.text.split(), later.text.split())


def misses_a_job(run):
    assert run.printed("job 7")
    assert run.printed("job 300")


def counts_all(run):
    assert len(run.printed("job")) == 300


def prints_no_token(run):
    assert not run.printed("token")


def describe(**options):
    return Service(work, nodes=1, faults="delay", time_scale=1, **options)


ALWAYS = describe(always=names_a_pair)
EVENTUALLY = describe(eventually=returns_any, settings={"recovery_bound_ns": 5 * 10**9})
COUNTED = describe(always=counts_all)
TOKEN = describe(always=prints_no_token)
