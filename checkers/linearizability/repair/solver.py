"""The main loop of order repair: replay the order, fix the first failure, and learn a clause from each conflict."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

from ..facts import Facts
from ..result import Order, StrategyResult
from ..subhistory import Subhistory
from .cache import CacheReplay
from .cells import CellsReplay
from .clause import HIGH_COST, Clause, Constraint
from .deque import DequeReplay
from .order import NONE, CandidateOrder
from .precedences import PrecedenceId, Precedences

FORGET_INTERVAL: Final = 1 << 12
"""After this many operations, all precedences and learned clauses are discarded. The order is unchanged."""

WORK_PER_STEP: Final = 1 << 8
"""Number of operations replayed or visited that count as one step."""

STALL_DIVISOR: Final = 16
"""One position may use the step limit divided by this. Each completion passed adds this many steps to the allowance."""

CHEAP_CONFLICTS_MAX: Final = 100
"""Up to this many conflicts at one completion, high-cost constraints are a last resort: later operations may need them."""

NEAR_CONFLICTS_MAX: Final = 1_000
FAR_COST: Final = 8 * HIGH_COST
"""Up to `NEAR_CONFLICTS_MAX` conflicts, constraints that cost this much more than the cheapest are also a last resort.

They would disturb a long valid part of the order, and a nearby decision is more likely to be the mistake.
"""

RESTART_CONFLICTS: Final = 40
"""Number of conflicts between restarts, which undo all decisions."""

REUSE_PENALTY: Final = 8
"""Cost added to a constraint for each time that it was chosen."""


def to_result(order: Order, steps: int, stuck_at: int | None, proof: Sequence[int]) -> StrategyResult:
    """Convert the output of either solver to a result. `order` is only a prefix if the solver got stuck."""
    if stuck_at is None:
        return StrategyResult(outcome="upheld", steps=steps, order=order)
    return StrategyResult(
        outcome="refuted" if proof else "undecided", steps=steps, stuck_at=stuck_at, proof=proof, prefix=order
    )


def repair(subhistory: Subhistory, facts: Facts, steps_max: int) -> StrategyResult:
    """Run order repair on a subhistory, in roughly `steps_max` steps."""
    signatures = subhistory.signature.tolist()
    operation_facts, spans = (
        [*map(facts.of, signatures)],
        [*zip(subhistory.began.tolist(), subhistory.ended.clip(max=NONE).tolist(), strict=True)],
    )
    replay: CellsReplay | DequeReplay
    if facts.kind == "row":
        replay = DequeReplay(operation_facts, spans, facts.capacity, facts.reach)
    elif facts.capacity:
        replay = CacheReplay(operation_facts, spans, facts.start, facts.capacity)
    else:
        replay = CellsReplay(operation_facts, spans, facts.start, facts.joins)
    return _Solver(replay, CandidateOrder(spans, facts.optional[subhistory.signature].tolist())).run(steps_max)


class _Solver:
    def __init__(self, replay: CellsReplay | DequeReplay, candidate: CandidateOrder) -> None:
        self.object, self.candidate, self.precedences = replay, candidate, Precedences(candidate)
        self.applied = self.conflicts = 0
        self.watched: dict[int, list[Clause]] = defaultdict(list)
        """For each operation, the learned clauses that may become violated when it moves forward."""
        self.unchecked: list[Clause] = []
        self.chosen = Counter[tuple[int, int]]()

    @property
    def steps(self) -> int:
        return self.precedences.work // WORK_PER_STEP

    def run(self, steps_max: int) -> StrategyResult:
        candidate, last_reset, stuck, limit = self.candidate, 0, None, steps_max // STALL_DIVISOR
        while True:
            if clause := self.violated_clause() or self.apply():
                proof = self.fix(clause) if self.steps < limit else ()
                if proof is not None:
                    return self.build_result(stuck, proof)
            elif candidate.passed < len(candidate.by_completion):
                if self.applied >= last_reset + FORGET_INTERVAL:
                    last_reset = self.applied
                    self.precedences.retract(0)
                    self.watched.clear()
                    self.chosen.clear()
                limit = min(steps_max, limit + STALL_DIVISOR, self.steps + steps_max // STALL_DIVISOR)
                stuck, self.conflicts = candidate.by_completion[candidate.passed], 0
                candidate.advance()
            else:
                return self.build_result(None, ())

    def build_result(self, stuck: int | None, proof: Iterable[int]) -> StrategyResult:
        order = self.object.witness([*filter(self.candidate.takes_effect, self.candidate.order[: self.applied])])
        operations = [self.object.original_of(each % self.candidate.count) for each in sorted(proof) if each != NONE]
        return to_result(order, self.steps, stuck, operations)

    def apply(self) -> Clause | None:
        """Replay the rest of the order, and return the clause of the first impossible operation, if any."""
        clause = Clause(self.candidate)
        for each in self.candidate.order[self.applied :]:
            self.precedences.work += 1
            if self.candidate.takes_effect(each) and not self.object.apply(each, clause):
                clause.proof.add(each)
                clause.add_no_effect(each)
                constraints = {
                    (cost + REUSE_PENALTY * self.chosen[one, other], one, other)
                    for cost, one, other in clause.constraints
                }
                return Clause(self.candidate, sorted(constraints), clause.proof)
            self.applied += 1
        return None

    def violated_clause(self) -> Clause | None:
        while self.unchecked:
            self.precedences.work += 1 + len(self.unchecked[-1].constraints) // 8
            if (satisfied := self.unchecked[-1].first_satisfied()) is None:
                return self.unchecked[-1]
            self.watched[satisfied[2]].append(self.unchecked.pop())
        return None

    def fix(self, clause: Clause) -> set[int] | None:
        """Apply the cheapest feasible constraint, or learn a clause. Return a proof if the conflict needs no decision."""
        constraints, must_precede, reasons = clause.constraints, self.precedences.must_precede, list[PrecedenceId]()
        self.precedences.work += WORK_PER_STEP // 8 + len(constraints)
        tried = self.count_affordable(constraints)
        untried, deferred = iter(constraints[:tried]), Clause(self.candidate, constraints[tried:], clause.proof)
        constraint = next(
            ((first, second) for _, first, second in untried if not must_precede(second, first, reasons)), None
        )
        if constraint is None:
            return self.learn(reasons, deferred)
        if any(cost >= HIGH_COST or not must_precede(second, first, reasons) for cost, first, second in untried):
            self.precedences.decide(*constraint)
            self.chosen[constraint] += 1
        else:
            self.precedences.imply(*constraint, reasons, deferred)
        while self.applied > self.candidate.positions[constraint[1]]:
            self.applied -= 1
            if self.candidate.takes_effect(each := self.candidate.order[self.applied]):
                self.object.undo(each)
        self.candidate.admit(constraint[0])
        for each in self.precedences.bring_forward(*constraint):
            self.unchecked += self.watched.pop(each, ())
        return None

    def count_affordable(self, constraints: Sequence[Constraint]) -> int:
        """Return how many of these constraints to try. The rest are deferred until all of those fail."""
        if not constraints or self.conflicts >= NEAR_CONFLICTS_MAX:
            return len(constraints)
        lowest_cost = constraints[0][0]
        bound = (
            HIGH_COST if lowest_cost < HIGH_COST and self.conflicts < CHEAP_CONFLICTS_MAX else lowest_cost + FAR_COST
        )
        return sum(cost < bound for cost, _, _ in constraints)

    def learn(self, reasons: Sequence[PrecedenceId], deferred: Clause) -> set[int] | None:
        learned = self.precedences.learn(reasons, deferred)
        if not learned.constraints:
            return learned.proof
        self.conflicts += 1
        if learned.first_satisfied() or self.conflicts in {CHEAP_CONFLICTS_MAX, NEAR_CONFLICTS_MAX}:
            self.precedences.retract(0)  # implications that ignored the high-cost constraints no longer hold
        elif self.conflicts % RESTART_CONFLICTS == 0:
            self.precedences.retract(1)
        self.unchecked.append(learned)
        return None
