"""The check of linearizability: it selects the model, runs the portfolio and notes the verdict's assumptions."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Any

from msgspec import structs

from ...histories.event import Missing
from ...histories.history import History
from ...histories.values import to_json
from ...specs.model import Model, get_with_initial, model_name
from ...specs.objects.cas_register import CasRegister
from ...specs.objects.kv import KeyValue
from ...specs.objects.register import Register
from ...specs.objects.registry import guess_model, model_named
from ..advice import Advice
from ..evidence import require_evidence
from ..minimal import on_keys_of
from ..reads_from.session_order import confirm_session_order
from ..verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous, verdict_name
from .observed import effects_of
from .portfolio import Options, check_history, quick_step_limit
from .prepare import without_unknown_reads


class LinearizabilityCheck:
    """Checks operations that already have the form that the model expects. `assess` interprets a history for it.

    Args:
        model: A model, or the name of a built-in model. If None, use the model that the history's header names, or else
            infer one from the actions and say so in a note.
        options: The fields of `Options`.
    """

    def __init__(self, model: Model[Any] | str | None = None, **options: Any) -> None:
        self.model: Model[Any] | None = model_named(model) if isinstance(model, str) else model
        self.options = Options(**options)

    def check(self, history: History, /) -> Verdict:
        """Return the verdict of `decide`, under the rule for evidence. It is deterministic, on every platform.

        Raises:
            UsageError: The model lacks an action, the model does not exist, or the backend is unavailable.
            MalformedHistory: The history is invalid, or an operation lacks a required value.
        """
        return self.require_evidence(self.decide(history), history)

    def require_evidence(self, verdict: Verdict, history: History) -> Verdict:
        """Return the verdict of `decide`, or an undecided one if no result could have reflected an update."""
        if not isinstance(verdict, Upheld):
            return verdict
        return require_evidence(verdict, history, effects_of(self._model_for(history)[0], history))

    def decide(self, history: History, /) -> Verdict:
        """Return the verdict on the operations alone, for a caller that accounts for the rest of the input."""
        if not history.header.has_real_time:
            return Undecided(
                "not applicable: the times come from several clocks of unknown error, so the order of events is unknown. "
                "Set clock_error_ns in the header to the maximum clock skew"
                if history.header.real_time
                else "not applicable: the history has no real-time order. Record the invocation of every operation",
                checker="linearizability",
                operations=len(history.pairing),
                notes=history.remarks,
            )
        model, notes = self._model_for(history)
        checked = without_unknown_reads(history)
        decide = partial(check_history, model=model, options=self.options, notes=(*history.remarks, *notes))
        verdict = confirm_session_order(checked, decide(checked), decide)
        advice = () if self.options.is_summary else self._null_read_advice(history, model, verdict)
        notes = (*verdict.notes, *(each.text for each in advice))
        return replace(verdict, notes=notes, advice=(*verdict.advice, *advice))

    def _null_read_advice(self, history: History, model: Model[Any], verdict: Verdict) -> tuple[Advice, ...]:
        """Return a note if the opposite interpretation of null reads would change the verdict."""
        unknown = history.header.nil_read == "unknown"
        options = self.options
        if not options.explains or (not is_vacuous(verdict) and isinstance(verdict, Undecided if unknown else Upheld)):
            return ()
        quick = options._replace(steps_max=quick_step_limit(history, options.steps_max), explains=False)
        decide = partial(check_history, model=model, options=quick, notes=())
        if isinstance(verdict, Refuted) and not unknown and type(model) in {Register, CasRegister, KeyValue}:
            part = on_keys_of(history, verdict.anomaly.operations)  # each key is an object, so one refutes the whole
            if part is not history and isinstance(decide(part.without(part.nil_reads)), Refuted):
                return ()
        nil_reads = history.nil_reads
        if not nil_reads:
            return ()
        as_absent = type(history)(history.columns, header=structs.replace(history.header, nil_read="absent"))
        reinterpreted = as_absent if unknown else history.without(nil_reads)
        other = confirm_session_order(reinterpreted, decide(reinterpreted), decide)
        if type(other) is type(verdict) or (isinstance(other, Undecided) and not other.is_vacuous):
            return ()
        consequence = f"the verdict is {'undecided, because no other result reveals the state' if is_vacuous(other) else verdict_name(other)}"
        if unknown:
            return (Advice(f'a null read is treated as "unknown"; if it means "absent", {consequence}'),)
        note = f'a null read is treated as "absent"; with `upheld check --nil-read unknown` {consequence}'
        return (Advice(note, "nil-read"),)

    def _model_for(self, history: History) -> tuple[Model[Any], tuple[str, ...]]:
        header_model, initial = history.header.model, history.header.initial
        if self.model is None and header_model is None:
            guess = guess_model(history)
            return guess.model, (guess.note,)
        model = model_named(header_model or "") if self.model is None else self.model
        notes = []
        if header_model is not None and header_model != model_name(model):
            notes.append(
                f"the header names the model {header_model}, but the history was checked against {model_name(model)}"
            )
        if not isinstance(initial, Missing) and get_with_initial(model) is None:
            notes.append(f"the header's initial value {to_json(initial)} is ignored; the model defines its own")
        return model, tuple(notes)
