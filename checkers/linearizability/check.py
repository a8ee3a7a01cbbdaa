"""The question and its verdict: is this history linearizable?"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final, Literal

from msgspec import structs

from ... import native
from ...histories.event import Missing
from ...histories.history import History
from ...histories.values import to_json
from ...specs.consistency.lattice import Contradiction
from ...specs.model import Model, is_shipped, model_name, started
from ...specs.objects.registry import guess_model, model_named
from ..reads_from.own_order import in_own_order
from ..reads_from.traced import Outside
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, is_vacuous, word
from .bounds import out_of_bounds
from .certificates import must_have_no_order
from .engine import Searcher, engine_for
from .judgement import Judgement, by_bounds, by_rule
from .lines import LINES_MAX
from .monitors import Settled, settled
from .monitors.settled import HANDFUL
from .outside import Beyond, Wider
from .prepare import Prepared, judged, prepare
from .search import Found
from .shortcuts import refuted_near, searched
from .shortcuts.attempts import FEW
from .witness import fault_in


def glance(history: History, steps_max: int | None = None) -> int:
    """How many configurations a search looks at before cheaper ways are tried; no more than it may."""
    steps = 100_000 + 2 * len(history.pairing)
    return min(steps, steps_max or steps)


SOON: Final = 20_000
"""How many configurations a search looks at to say why something is refuted."""

REFUTED: Final = Refuted(Anomaly("not-linearizable", ()), checker="linearizability")
"""The verdict that does not say why."""


class Linearizable:
    """Whether all clients could have used one object, one operation at a time, each at some moment while it was open.

    Args:
        model: what the object does: a model, the name of a shipped one, or None for the one that the header of the
            history names, or else for one that is guessed from its actions (the verdict says so).
        steps_max: how many configurations may be looked at for each shard; by default ten million, or eight times the
            number of its operations where that is more.
        memory_max: the bytes that a search may take, by its own count; by default the steps limit its configurations, and it keeps
            4 GiB of states.
        engine: `native` or `pure`; None for whichever serves.
        outside: what the history does not hold: `nothing`; the `start` of each object; or `anything`, so that others may
            have written besides. It is upheld where that explains it, and refuted only where nothing does.
        explains: whether a refutation says why; that takes longer than to find out.

    The verdict is Upheld with a `Witness`; Refuted with the smallest part that cannot be, the first impossible event, and
    a story; or Undecided, saying how far the history is verified.
    """

    def __init__(
        self,
        model: Model[Any] | str | None = None,
        *,
        steps_max: int | None = None,
        memory_max: int | None = None,
        engine: Literal["native", "pure"] | None = None,
        outside: Outside = "nothing",
        explains: bool = True,
    ) -> None:
        self.model: Model[Any] | None = model_named(model) if isinstance(model, str) else model
        self.steps_max, self.engine, self.outside, self.explains = steps_max, engine, outside, explains
        self.memory_max = memory_max

    def check(self, history: History, /) -> Verdict:
        """The verdict; the same for the same history, everywhere.

        Raises:
            UsageError: an action that the model does not have, a model that does not exist, an engine that is not there.
            MalformedHistory: it is no history, or an operation of it says nothing where it must.
        """
        if not history.header.tells_real_time:
            return Undecided(
                "not applicable: the times come from several clocks of unknown error, so nobody knows what came first. "
                "Say in the header how far the clocks may be apart (clock_error_ns)",
                checker="linearizability",
                operations=len(history.pairing),
                notes=history.remarks,
            )
        model, notes = self._model_for(history)
        verdict = self._judge(judged(history), model, (*history.remarks, *notes))
        return replace(verdict, notes=(*verdict.notes, *self._other_reading(history, model, verdict)))

    def _judge(self, history: History, model: Model[Any], notes: tuple[str, ...]) -> Verdict:
        verdict = self._decided(history, model, notes)
        return in_own_order(history, verdict, lambda timed: self._decided(timed, model, notes))

    def _decided(self, history: History, model: Model[Any], notes: tuple[str, ...]) -> Verdict:
        """The verdict, when its counter-example is refuted once more."""
        model = started(model, history)
        verdict = self._by_first_way(history, model, notes)
        if isinstance(verdict, Refuted) and verdict.anomaly.history is not None:
            must_have_no_order(verdict.anomaly.history, model, verdict.method)
        return verdict

    def _by_first_way(self, history: History, model: Model[Any], notes: tuple[str, ...]) -> Verdict:
        """By what the answers tell, and a search where they do not."""
        known = settled(history, model, self.engine)
        if known is not None and known.refuted is not None and self.outside == "nothing":
            return self._refuted(model, notes, known) if self.explains else REFUTED
        left = history if known is None else known.left
        verdict = self._bounded(left, prepare(left, model), notes, known)
        if known is not None and isinstance(verdict, Upheld) and self._must_replay(model):
            fault = fault_in(verdict.witness, history, model)
            if fault is not None:
                raise Contradiction(f"{known.method} gave an order that the model does not follow: {fault}")
        return verdict

    def _bounded(self, history: History, case: Prepared, notes: tuple[str, ...], known: Settled | None) -> Verdict:
        """By a search; a sum that is out of bounds refutes without one, but a short one may tell a shorter story."""
        wrong = out_of_bounds(case) if self.outside == "nothing" else None
        if wrong is None:
            return self._searched(history, case, notes, self.steps_max, known)
        if not self.explains:
            return REFUTED
        verdict = by_bounds(history, case, notes, wrong, known)
        if len(verdict.anomaly.operations) <= HANDFUL:
            return verdict
        other = self._searched(history, case, notes, glance(history, self.steps_max), known, wrong.read)
        if isinstance(other, Upheld):
            raise Contradiction("a sum is out of its bounds, and the search found an order")
        is_shorter = isinstance(other, Refuted) and len(other.anomaly.operations) < len(verdict.anomaly.operations)
        return other if is_shorter else verdict

    def _must_replay(self, model: Model[Any]) -> bool:
        """Whether nobody has replayed an order yet: the native core does, by its own objects, which are the shipped models."""
        return self.engine == "pure" or native.core is None or not is_shipped(model)

    def _refuted(self, model: Model[Any], notes: tuple[str, ...], known: Settled) -> Verdict:
        """The search refutes a part of the object that has no order, and tells why, unless that takes too long.

        Raises:
            Contradiction: there is an order.
        """
        whole, core = known.refuted_object, known.core(with_writers=True)
        for part in (core,) if whole is None else (whole, core):
            suspect = known.suspect if part is whole and len(part.pairing) > FEW else None
            case = prepare(part, model)
            verdict = self._searched(part, case, notes, SOON + 2 * len(part), known, suspect)
            if isinstance(verdict, Upheld) or is_vacuous(verdict):
                raise Contradiction(
                    f"by {known.method} it is not linearizable, and there is an order of what proves it"
                )
            is_short = isinstance(verdict, Refuted) and len(verdict.anomaly.operations) <= LINES_MAX
            if part is whole and not is_short and (wrong := out_of_bounds(case)) is not None:
                return by_bounds(part, case, notes, wrong, known)
            if isinstance(verdict, Refuted) and (part is whole or known.rule is None):
                return verdict
        return by_rule(core, model, notes, known)

    def _searched(
        self,
        history: History,
        case: Prepared,
        notes: tuple[str, ...],
        steps_max: int | None,
        known: Settled | None = None,
        suspect: int | None = None,
    ) -> Verdict:
        """By a search of these events; `known` is what is known about others, or about these.

        `suspect` is the invocation of an operation by whose end there is known to be no order; the search begins near it.
        """
        engine = engine_for(case, self.engine, self.memory_max)
        near = None if suspect is None else refuted_near(case, engine, steps_max, suspect)
        found, beyond = (near, Beyond()) if near else self._found(case, engine, steps_max)
        if not self.explains and any(each.refuted for each in found):
            return REFUTED

        def refutes(part: History) -> bool:
            again = prepare(part, case.model)
            return any(each.refuted for each in self._found(again, engine_for(again, self.engine), self.steps_max)[0])

        return Judgement(history, case, found, beyond, notes, refutes, known=known).verdict(engine, steps_max)

    def _found(self, case: Prepared, engine: Searcher, steps_max: int | None) -> tuple[list[Found], Beyond]:
        """What is found for each shard, and what of it rests on what the history does not hold."""
        found = searched(case, engine, steps_max, one_refutes=self.outside == "nothing")
        if self.outside == "nothing" or not any(each.refuted for each in found):
            return found, Beyond()
        wider = Wider(case.forms, engine, self.outside, steps_max)
        pairs = zip(case.shards, found, strict=True)
        again = [wider.search(at, shard, each) if each.refuted else each for at, (shard, each) in enumerate(pairs)]
        return again, wider.beyond

    def _other_reading(self, history: History, model: Model[Any], verdict: Verdict) -> tuple[str, ...]:
        """What the verdict would be if reads of null were understood the other way, where it would be another."""
        unknown = history.header.nil_read == "unknown"
        if not self.explains or (not is_vacuous(verdict) and isinstance(verdict, Undecided if unknown else Upheld)):
            return ()
        nil_reads = history.nil_reads
        if not nil_reads:
            return ()
        told = type(history)(history.columns, header=structs.replace(history.header, nil_read="absent"))
        steps = glance(history, self.steps_max)
        quick = Linearizable(
            steps_max=steps, memory_max=self.memory_max, engine=self.engine, outside=self.outside, explains=False
        )
        other = quick._judge(told if unknown else history.without(nil_reads), model, ())
        if type(other) is type(verdict) or (isinstance(other, Undecided) and not other.is_vacuous):
            return ()
        then = "nothing is proven" if is_vacuous(other) else f"the verdict is {word(other)}"
        if unknown:
            return (f"a read of null is taken to say nothing; if it says that nothing was there, {then}",)
        return (f"a read of null is taken to say that nothing was there; with --nil-read unknown {then}",)

    def _model_for(self, history: History) -> tuple[Model[Any], tuple[str, ...]]:
        named, initial = history.header.model, history.header.initial
        if self.model is None and named is None:
            guess = guess_model(history)
            return guess.model, (guess.note,)
        model = model_named(named or "") if self.model is None else self.model
        notes = []
        if named is not None and named != model_name(model):
            notes.append(f"the header names the model {named}, and it was held against {model_name(model)}")
        if not isinstance(initial, Missing) and not hasattr(model, "starting"):
            notes.append(f"the header says that objects start as {to_json(initial)}; the model says how they do")
        return model, tuple(notes)
