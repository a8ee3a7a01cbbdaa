"""What is asked about a history, and what was found."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal

from ..histories.errors import UsageError, no_such
from ..specs.consistency.lattice import family
from ..specs.model import Model
from ..specs.objects.registry import model_named
from .consistency import LINEARIZABLE, ConsistencyCheck, ModelVerdict
from .inference import Recognised
from .linearizability.conditions import CONDITIONS
from .reads_from.traced import Outside
from .verdict import Refuted, Undecided, Verdict, describe, undecided_on


@dataclass(frozen=True, kw_only=True)
class Question:
    """What is asked about a history.

    Attributes:
        model: what the history is about, or the name of a shipped model; None for what it tells by itself.
        consistency: ids or families of consistency models, joined by commas; None for whether it is right: linearizable,
            or what the checker for such a workload says.
        steps_max: the budget of a search; None for the checker's own.
        memory_max: the bytes that a search for a linearization may take; None for its own limit.
        condition: a variant of linearizability to ask for in its place: `strict`, `durable`, `local` or `set`.
        engine: of the search, `native` or `pure`; None for whichever serves.
        timeout_s: a limit in wall time; None for none.
        assumed_initial: whether the initial value was given by the one who asks, and not by the file.
        outside: what values may be that nobody wrote; see `checkers.reads_from`.
        frontier: whether what follows for all consistency models is asked, too.
    """

    model: Model[Any] | str | None = None
    consistency: str | None = None
    steps_max: int | None = None
    memory_max: int | None = None
    condition: str | None = None
    engine: Literal["native", "pure"] | None = None
    timeout_s: float | None = None
    assumed_initial: bool = False
    outside: Outside = "nothing"
    frontier: bool = False

    def __post_init__(self) -> None:
        _ = self.ids
        if self.condition is not None and self.condition not in CONDITIONS:
            raise no_such("condition", self.condition, CONDITIONS)
        if self.condition is not None and self.consistency is not None:
            raise UsageError("--condition is about linearizability; ask for --consistency in a command of its own")
        if isinstance(self.model, str):
            model_named(self.model)

    @property
    def ids(self) -> tuple[str, ...]:
        """The consistency models that are asked about, each once."""
        names = (LINEARIZABLE if self.consistency is None else self.consistency).split(",")
        return tuple(dict.fromkeys(model for name in names for model in family(name.strip())))


@dataclass(kw_only=True)
class Assessment:
    """What was found about one history.

    Attributes:
        question: what was asked.
        about: what the history is about, and its events as the checkers want them.
        models: the verdicts on consistency models.
        own: the verdict of the checker for such a workload, where it was asked.
        contradiction: what two checkers say that cannot both be; "" where all agree.
        interrupted: whether somebody stopped it after all that was asked about had been decided.
    """

    question: Question
    about: Recognised
    models: ConsistencyCheck
    own: Verdict | None = None
    contradiction: str = ""
    interrupted: bool = False

    @property
    def answers(self) -> list[ModelVerdict]:
        """One for each model that was asked about; that of the checker for such a workload stands for itself."""
        if self.contradiction:
            return [ModelVerdict(self._contradicted(name), "") for name in self.question.ids]
        if self.own is not None:
            return [ModelVerdict(self.own, "")]
        return [self.models.verdict_on(name) for name in self.question.ids]

    @property
    def verdicts(self) -> list[Verdict]:
        """The verdict on each model that was asked about."""
        return [answer.verdict for answer in self.answers]

    @property
    def verdict(self) -> Verdict:
        """The verdict on all that was asked: of several the first that is refuted, or else open, or else the last."""
        grave = [verdict for kind in (Refuted, Undecided) for verdict in self.verdicts if isinstance(verdict, kind)]
        return (grave or self.verdicts[-1:])[0]

    @property
    def tells_frontier(self) -> bool:
        """Whether what follows for other consistency models belongs to the answer."""
        return self.question.frontier and self.own is None and not self.contradiction

    def told(self) -> dict[str, Any]:
        """The answer as JSON."""
        verdicts = [{**describe(answer.verdict), "implied_by": answer.implied_by} for answer in self.answers]
        return {"verdicts": verdicts, "frontier": self._frontier() if self.tells_frontier else None}

    def _frontier(self) -> dict[str, Any]:
        """The frontier as JSON, with the notes on its verdicts that no verdict of the answer has, too."""
        found, decided = self.models.frontier(), self.models.found
        beyond = [decided[name] for name in (*found.refuted, *found.upheld) if name not in self.question.ids]
        notes = dict.fromkeys(note for verdict in beyond for note in verdict.notes)
        told = {note for verdict in self.verdicts for note in verdict.notes}
        return {
            "refuted": list(found.refuted),
            "upheld": list(found.upheld),
            "bounds": self.models.bounds(),
            "undecided": self.models.undecided(),
            "notes": [note for note in notes if note not in told],
        }

    def _contradicted(self, name: str) -> Verdict:
        where = f" {self.models.history.path}" if self.models.history.path else ""
        told = f"two checkers contradict each other: {self.contradiction}. Please report this, with the history{where}"
        return undecided_on(self.models.history, told, checker="consistency", consistency=name)
