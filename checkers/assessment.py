"""The input (`Question`) and the output (`Assessment`) of `assess`."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final, Literal, cast

lazy import networkx as nx

from ..histories.coverage import Coverage
from ..histories.errors import UsageError, no_such
from ..histories.header import REQUIRED_CONSISTENCY, Header
from ..specs.consistency.causal_name import CAUSAL, required_models, upgrade_names
from ..specs.consistency.lattice import family
from ..specs.model import Model
from ..specs.objects import CasRegister, KeyValue, Register
from ..specs.objects.registry import model_named
from .causal_rule import decide_causal
from .consistency import LINEARIZABLE, ConsistencyCheck, ModelVerdict
from .coverage import with_coverage
from .inference import InferenceResult
from .inference.named_checkers import NAMED_CHECKERS, SET_CHECKERS
from .reads_from.relation import Outside
from .verdict import Refuted, Undecided, Verdict, describe, undecided_on
lazy from .linearizability.conditions import CONDITIONS
lazy from .register_graph import build_graph

if TYPE_CHECKING:  # `dataclass` would resolve a lazy name that begins the type of a field
    from .weakest import ViolatedModel

TWO_READINGS: Final = ("eventual.visibility", "session.read-your-writes", "session.monotonic-reads")
"""The models whose common names have a stronger reading. See `reordered_writes.py` and `convergence/overwrites.py`."""


@dataclass(frozen=True, kw_only=True)
class Question:
    """The options for checking a history.

    Attributes:
        model: A model, the name of a built-in model or of a Jepsen checker, or None to infer it from the history.
        consistency: Comma-separated ids or families of consistency models. If None, check linearizability, or strict
            serializability for transactions, or use the checker of the inferred workload.
        steps_max: The step limit of a search, or None for the checker's default.
        memory_max: The memory limit of the linearizability search in bytes, or None for the default.
        condition: A variant of linearizability to check instead: `strict`, `durable`, `local` or `set`.
        engine: The backend, `native` (Rust core) or `pure` (Python fallback), or None for the active one.
        timeout_s: The wall-clock limit in seconds, or None for no limit.
        assumed_initial: Whether the initial value came from the user and not from the file.
        outside: What may explain values that no recorded operation wrote: `nothing`, `start` (an unknown initial
            state) or `anything` (also clients that were not recorded).
        frontier: Whether to also find the weakest violated and the strongest satisfied consistency models.
        is_frontier_brief: Whether the isolation levels that only `frontier` needs get a small share of the steps.
        weakest: Whether to name one weak consistency model that a refuted history also violates. This is much cheaper
            than `frontier`.
        is_summary: Whether the caller needs only each verdict and the first line of its explanation or reason.
        has_closing: Whether an explanation ends with the faults and the totals of the history.
        actions: The standard name of each recorded action, where it is not detected: `{"addFirst": "push-front"}`.
        accept: The names of the unchecked coverage entries that must not make the verdict undecided, or `["all"]`.
        settle_ns: The time that the system needs to converge. Reads that begin this long after the last heal and the
            last write count as final.
        prefers_isolation: Whether transactions go to the isolation checker if `consistency` is None and `model` is not
            `multi-register`. Otherwise they go to the linearizability search, which can follow a growing file.
        keeps_partial: Whether Ctrl-C returns the verdicts so far, if there are any, instead of raising.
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
    is_frontier_brief: bool = False
    weakest: bool = False
    is_summary: bool = False
    has_closing: bool = True
    actions: Mapping[str, str] = field(default_factory=dict, hash=False)
    accept: Collection[str] = ()
    settle_ns: int | None = None
    prefers_isolation: bool = True
    keeps_partial: bool = False

    def __post_init__(self) -> None:
        _ = self.ids
        if self.condition is not None and self.condition not in CONDITIONS:
            raise no_such("condition", self.condition, CONDITIONS)
        if self.condition is not None and self.consistency is not None:
            raise UsageError("--condition applies only to linearizability; check --consistency in a separate command")
        if isinstance(self.model, str) and self.model not in NAMED_CHECKERS:
            model_named(self.model)

    @property
    def required(self) -> tuple[str, ...]:
        """The consistency models that must hold: ids, or `causal`."""
        return required_models(LINEARIZABLE if self.consistency is None else self.consistency)

    @property
    def ids(self) -> tuple[str, ...]:
        """The ids of the consistency models to check, without duplicates. For `causal`, these are all its variants."""
        return tuple(dict.fromkeys(model for name in self.required for model in family(name)))

    @property
    def names(self) -> list[str]:
        """The requested models and families, as the user spelled them."""
        return [name.strip() for name in (self.consistency or LINEARIZABLE).split(",")]

    @property
    def loose_ids(self) -> list[str]:
        """The models that have a stronger usual reading, and that were not requested by their id or with `.*`."""
        exact = {each for name in self.names if "." in name for each in family(name)}
        loose = {family(name)[0] for name in self.names if name.lower() != "session"}  # it has its own stronger models
        return [each for each in TWO_READINGS if each in loose - exact]


def with_required_consistency(question: Question, header: Header) -> Question:
    """Return the question with the consistency model that the header requires, unless it names a model or a condition."""
    required = header.extra.get(REQUIRED_CONSISTENCY)
    if required is None or question.consistency or question.condition:
        return question
    names = str(required) if header.extra.get("causal_revision") else upgrade_names(str(required))
    return replace(question, consistency=names)


def required_entries(report: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the verdicts in `Assessment.to_json` that decide the result, without the variants of `causal`."""
    return [each for each in report["verdicts"] if "variant_of" not in each]


def is_eventual(question: Question) -> bool:
    """Return whether the question requires the replicas to have converged by the final reads."""
    return question.model in SET_CHECKERS or any(name.startswith("eventual.") for name in question.ids)


@dataclass(kw_only=True)
class Assessment:
    """The result of checking one history.

    Attributes:
        question: The options of the check.
        about: The inferred model and the normalized history.
        models: The verdicts on consistency models.
        own: The verdict of the workload's checker or of a linearizability variant, if one decided the question.
        contradiction: A description of two verdicts that contradict each other, or "" if all agree.
        interrupted: Whether the user interrupted the check after all requested models were decided.
        coverage: How each part of the input was treated before it reached a checker.
        also_violated: A weakest violated model that was not requested, if `question.weakest` is set and one was found.
        frontier_checks: The sources of the frontier's violated and satisfied models, or None if both are `models`.
    """

    question: Question
    about: InferenceResult
    models: ConsistencyCheck
    own: Verdict | None = None
    contradiction: str = ""
    interrupted: bool = False
    coverage: Coverage = field(default_factory=Coverage)
    also_violated: ViolatedModel | None = None
    frontier_checks: tuple[ConsistencyCheck, ConsistencyCheck] | None = None

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)

    @property
    def model_verdicts(self) -> list[ModelVerdict]:
        """The verdict on each requested model with its source, or only `own` if that is set."""
        return self._required_verdicts(self._with_coverage)

    def _with_coverage(self, verdict: Verdict) -> Verdict:
        return with_coverage(verdict, self.coverage, accept=self.question.accept)

    def _required_verdicts(self, adjust: Callable[[Verdict], Verdict]) -> list[ModelVerdict]:
        if self.own is not None and not self.contradiction:
            return [ModelVerdict(adjust(self.own), "")]
        return [self._verdict_on(name, adjust) for name in self.question.required]

    def _verdict_on(self, name: str, adjust: Callable[[Verdict], Verdict]) -> ModelVerdict:
        """Return the verdict on a model, after applying `adjust` to each checker's verdict that it rests on."""
        if self.contradiction:
            return ModelVerdict(adjust(self._contradicted(name)), "")
        if name == CAUSAL:
            return decide_causal({each: self._verdict_on(each, adjust).verdict for each in family(name)}, self.models)
        verdict, implied_by = self.models.verdict_on(name)
        return ModelVerdict(adjust(verdict), implied_by)

    @property
    def verdicts(self) -> list[Verdict]:
        """The verdict on each requested model."""
        return [each.verdict for each in self.model_verdicts]

    @property
    def verdict(self) -> Verdict:
        """The overall verdict: the first refuted one, else the first undecided one, else the last."""
        failures = [verdict for kind in (Refuted, Undecided) for verdict in self.verdicts if isinstance(verdict, kind)]
        return (failures or self.verdicts[-1:])[0]

    @property
    def has_violation(self) -> bool:
        """Whether a checker refuted a requested model, even if unchecked input may explain that."""
        return any(isinstance(each.verdict, Refuted) for each in self._required_verdicts(lambda verdict: verdict))

    @property
    def includes_frontier(self) -> bool:
        """Whether the output includes the weakest violated and the strongest satisfied models."""
        return self.question.frontier and self.own is None and not self.contradiction

    @property
    def is_in_doubt(self) -> bool:
        """Whether part of the input is unchecked, so that nothing may be said about models that were not requested."""
        return self.about.is_ambiguous or bool(self.coverage.accepting(self.question.accept).unchecked)

    def dependency_graph(self) -> nx.MultiDiGraph[int]:
        """Return the graph that `upheld.dependency_graph` describes, or raise `UsageError` if the history has none."""
        if self.models.isolation is not None:
            return self.models.isolation.graph()
        model = self.about.model
        if self.about.problem:
            raise UsageError(f"there is no dependency graph; {self.about.problem}")
        if not isinstance(model, KeyValue) and type(model) not in {Register, CasRegister}:
            raise UsageError(
                "a dependency graph needs transactions or the model register, cas-register or kv, "
                f"but the model of this history is {self.about.name or 'unknown'}; if that is wrong, name the model"
            )
        graph = build_graph(self.about.history, cast("Register | KeyValue", model))
        graph.graph["unchecked"] = ", ".join(entry.name for entry in self.coverage.unchecked)
        return graph

    def to_json(self) -> dict[str, Any]:
        """Return the assessment as a JSON object."""
        verdicts = [{**describe(each.verdict), "implied_by": each.implied_by} for each in self.model_verdicts]
        for name in self.question.ids:
            if self.own is None and name not in self.question.required:
                verdict, implied_by = self._verdict_on(name, self._with_coverage)
                verdicts.append({**describe(verdict), "implied_by": implied_by, "variant_of": CAUSAL})
        return {
            "verdicts": verdicts,
            "frontier": self._frontier() if self.includes_frontier else None,
            "also_violated": None if self.also_violated is None else self.also_violated._asdict(),
        }

    def _frontier(self) -> dict[str, Any]:
        """Return the frontier as JSON, with those of its notes that the requested verdicts do not already have."""
        if self.is_in_doubt:
            return {"refuted": [], "upheld": [], "bounds": {}, "undecided": {}, "notes": []}
        refuting, upholding = self.frontier_checks or (self.models, self.models)
        refuted = refuting.frontier().refuted
        upheld = upholding.frontier().upheld
        others = [refuting.found[name] for name in refuted if name not in self.question.ids]
        others += [upholding.found[name] for name in upheld if name not in self.question.ids]
        notes = dict.fromkeys(note for verdict in others for note in verdict.notes)
        reported = {note for verdict in self.verdicts for note in verdict.notes}
        return {
            "refuted": list(refuted),
            "upheld": list(upheld),
            "bounds": upholding.bounds(),
            "undecided": upholding.undecided(),
            "notes": [note for note in notes if note not in reported],
        }

    def _contradicted(self, name: str) -> Verdict:
        where = f" {self.models.history.path}" if self.models.history.path else ""
        reason = (
            f"two checkers contradict each other: {self.contradiction}. Please report this, with the history{where}"
        )
        return undecided_on(self.models.history, reason, checker="consistency", consistency=name)
