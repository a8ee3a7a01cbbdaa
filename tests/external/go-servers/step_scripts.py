"""Runs scripts on the servers in scripted/, with hand-written plans.

A script has steps, separated by semicolons or lines. A step is the name of a function of the server and its arguments,
such as `open f log O_RDWR|O_CREAT`. It may end with `->` and the expected observation; otherwise it must succeed without
one. Zero bytes are observed as dots. `start STEP` runs a step in the background, and `join` waits for its observation.
"""

import errno
import fcntl
import mmap
import os
import re
import socket
from functools import cache
from pathlib import Path

from upheld import Budget, Plan, System, Variant, run_plan
from upheld.harness.plan import Phases, PlannedOperation
from upheld.harness.services.machines.host import ServiceHost
from upheld.harness.services.machines.programs import Programs
from upheld.harness.services.plans.planner import RESTART_DELAYS_NS
from upheld.usercode.loading import load_object

SECOND = 10**9
SOURCES = Path(__file__).parent / "scripted"
CONSTANTS = {**vars(os), **vars(socket), **vars(fcntl), **vars(mmap), "MS_ASYNC": 1, "MS_SYNC": 4}
CONSTANTS |= {"RWF_DSYNC": 2, "RWF_SYNC": 4}  # a Python that was built for an old glibc lacks them


def split(script):
    return [each.strip() for each in re.split(r"[;\n]", script) if each.strip()]


def encode(script):
    """Return the steps for a server: without observations, and with numbers for constants."""

    def evaluate(match):
        return str(sum(CONSTANTS[name] for name in match[0].split("|")))

    return [re.sub(r"(?<= )[A-Z]+_[A-Z_|]+", evaluate, step.partition(" -> ")[0]) for step in split(script)]


def assert_observed(script, observations):
    assert not isinstance(observations, str), observations
    actual = []
    for step, observation in zip(split(script), observations, strict=True):
        named = re.sub(r"errno (\d+)", lambda match: errno.errorcode[int(match[1])], observation)
        actual.append(f"{step.partition(' -> ')[0]} -> {named}".removesuffix(" -> "))
    assert actual == split(script), [each for each in actual if each not in split(script)]


def results(run):
    """Return the observations or the error of each script."""
    return [each.error or each.result for each in run.evidence.history.operations]


def line_of(label):
    """Return the location of the Go line with the comment `line: LABEL`."""
    [location] = (
        f"{file.name}:{number}"
        for file in SOURCES.glob("*.go")
        for number, line in enumerate(file.read_text().splitlines(), 1)
        if line.endswith(f"// line: {label}")
    )
    return location


class Runner:
    """The services of scripted_services.py in the folder `here`. They share one build, and need no warm-up."""

    def __init__(self, here):
        self.here = here
        programs = Programs()
        self._system_of = cache(lambda name: self._load(name, programs))

    def _load(self, name, programs):
        reference = f"{self.here / 'scripted_services.py'}:{name}"
        host = ServiceHost(reference=reference, warm_up=id, described=load_object(reference), programs=programs)
        variant = Variant(
            nodes=host.node,
            client=host.client,
            workloads={},
            host=host,
            keeps_clients=True,
            restart_delays_ns=RESTART_DELAYS_NS,
        )
        return System(name="scripted", variants={"reference": variant}, budget=Budget())

    def run(self, *scripts, service="GO", trace="notes", **fields):
        """Send the scripts to n1, after 10 s, 20 s and so on. Faults end when the last one is sent."""
        operations = tuple(
            PlannedOperation(0, 10 * number * SECOND, "perform", argument=tuple(encode(script)), node="n1")
            for number, script in enumerate(scripts, 1)
        )
        last_ns = operations[-1].at_ns
        phases = Phases(last_ns, last_ns, last_ns, last_ns + 10 * SECOND)
        fields = {"nodes": 1, "phases": phases, **fields}
        plan = Plan(system="scripted", operations=operations, client_timeout_ns=9 * SECOND, **fields)
        return run_plan(plan, self._system_of(service), trace=trace)

    def check(self, *scripts, **options):
        """Run the scripts, and assert that each step has its expected observation and that nothing is raised."""
        run = self.run(*scripts, **options)
        assert not run.errors, run.errors
        for script, observations in zip(scripts, results(run), strict=True):
            assert_observed(script, observations)
        return run
