"""The two isolation checkers agree on histories that are too large for brute force and need backtracking."""

from __future__ import annotations

from itertools import product
from random import Random

import pytest
from definitions.isolation import Transaction
from definitions.isolation_histories import to_history
from sampling import until

from upheld import native
from upheld.checkers.isolation.encoding import encode
from upheld.checkers.isolation.levels import LEVELS
from upheld.checkers.isolation.solver import Solver
from upheld.checkers.isolation.witness import find_witness_error


def from_formula(variables, clauses):
    """Return transactions that are serializable only if the formula is satisfiable.

    A variable is the order of two writes of one key. For each literal, a reader of one write must precede the other write if
    the literal is false. The literals of a clause are linked by reads, so that they form a cycle if all are false.
    """
    writers = {
        (name, sign): [("w", f"v{name}", sign), ("w", f"m{name}.{sign}", 1)]
        for name in range(variables)
        for sign in (0, 1)
    }
    readers = [
        [("r", f"v{name}", 1 - sign), ("r", "m{}.{}".format(*clause[at - 1]), 1)]
        for clause in clauses
        for at, (name, sign) in enumerate(clause)
    ]
    programs = [*writers.values(), *readers]
    return [Transaction(tuple(steps), "ok", at, at, at + len(programs)) for at, steps in enumerate(programs)]


@pytest.mark.skipif(native.core is None, reason="compares with the Rust core")
@pytest.mark.slow
def test_backends_agree_and_prove_their_results(seeds):
    outcomes = set()
    for seed in until(seeds(4, 300), lambda: outcomes >= {*product(("serial", "snapshot"), (True, False))}):
        random = Random(seed)
        variables = random.randint(4, 10)
        clauses = [
            [(name, random.randrange(2)) for name in random.sample(range(variables), 3)]
            for _ in range(random.randint(3 * variables, 6 * variables))
        ]
        table = encode(to_history(from_formula(variables, clauses))).table
        for level in dict.fromkeys(LEVELS.values()):
            fast, plain = (Solver(table, uses_core).solve(level, 10**8) for uses_core in (True, False))
            assert bool(fast.core) == bool(plain.core), (seed, level)
            for result in (fast, plain):
                if result.core:
                    assert Solver(table.only(result.core), uses_core=True).solve(level, 10**8).core, (seed, level)
                else:
                    assert find_witness_error(result.witness, table, level) is None, (seed, level)
            outcomes.add((level.rule, bool(fast.core)))
