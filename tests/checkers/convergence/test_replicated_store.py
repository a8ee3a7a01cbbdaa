"""Runs of a model of a replicated store get the verdict that its hidden state and the documented rules require."""

from __future__ import annotations

import pytest
import replicated_store as stores
import visibility_rules as rules

from upheld import Refuted, Undecided, Upheld
from upheld.checkers.convergence.decision import decide
from upheld.checkers.convergence.final_reads import with_final_actions

RULES = {
    stores.Counter: rules.counter_anomalies,
    stores.Register: rules.register_anomalies,
    stores.Set: rules.set_anomalies,
    stores.GrowOnlySet: rules.set_anomalies,
    stores.Map: rules.map_anomalies,
    stores.Siblings: rules.map_anomalies,
    stores.WholeMap: rules.map_anomalies,
    stores.Membership: rules.map_anomalies,
    stores.List: rules.list_anomalies,
}

each_data_type = pytest.mark.parametrize("data_type", RULES, ids=lambda each: each.__name__)


def keys_of(store, *, trusts_header=True):
    return [rules.Key(store, key, is_initial_known=trusts_header and store.is_initial_known) for key in store.all_keys]


def anomalies_of(store):
    find = RULES[type(store)]
    kinds = {kind for key in keys_of(store) for kind in find(key)}
    if "phantom" in kinds:  # upheld prefers a violation that holds for any initial state
        kinds.update(kind for key in keys_of(store, trusts_header=False) for kind in find(key))
    return kinds


def assert_passes(store, verdict):
    """Assert the verdict on a run that shows no violation."""
    keys = keys_of(store)
    writes = [each for key in keys for each in key.updates if each.action not in {"delete", "remove"}]
    is_observed = any(each.result != key.initial for key in keys for each in key.reads)
    is_acknowledged = any(each.is_ok for key in keys for each in key.updates)
    assert not isinstance(verdict, Refuted), f"{store}\n{verdict}"
    if not is_observed and not is_acknowledged and not store.initial:
        assert isinstance(verdict, Undecided), str(store)
    elif any(each.is_ok for each in writes) and not any(key.late for key in keys):
        if any(map(rules.has_lost_overwrite, keys)) and not isinstance(store, stores.Membership):
            assert [each.name for each in verdict.coverage.unchecked] == ["weaker-reading"], str(store)
        else:
            assert isinstance(verdict, Upheld), f"{store}\n{verdict}"


@each_data_type
def test_a_correct_store_is_never_refuted_and_its_ordinary_runs_are_upheld(data_type, seeds):
    for seed in seeds(50):
        store = data_type(seed)
        assert not anomalies_of(store), str(store)
        assert_passes(store, store.check(store.history()))


@each_data_type
def test_a_broken_store_is_refuted_if_its_history_shows_the_bug(data_type, seeds):
    bugs = (*stores.BUGS, *data_type.wrong_semantics)
    for seed in seeds(170):
        # Most runs hide their bug, and those are much like the runs of a correct store.
        for attempt in range(1 if seed % 4 == 0 else 5):
            store = data_type(f"{seed} {attempt}", bugs[seed % len(bugs)])
            if anomalies := anomalies_of(store):
                break
        verdict = store.check(store.history())
        if isinstance(verdict, Refuted) and data_type is stores.List:
            # The rules for lists are lower bounds, and the checker may know more about what a delete removed.
            assert verdict.anomaly.kind in anomalies or store.has_lost_updates, f"{store}\n{verdict}"
        elif isinstance(verdict, Refuted):
            assert verdict.anomaly.kind in anomalies, f"{store}\n{verdict}"
        elif anomalies:
            assert isinstance(verdict, Undecided), f"{anomalies}\n{store}"
            assert "unless some reached past the end of the list" in verdict.reason, f"{anomalies}\n{store}\n{verdict}"
        else:
            assert_passes(store, verdict)


@pytest.mark.parametrize("data_type", [stores.Register, stores.Set, stores.Siblings], ids=lambda each: each.__name__)
def test_a_witness_is_valid_and_a_counterexample_is_refuted_by_itself(data_type, seeds):
    """`check_consistency` would hide a wrong counterexample, because it adds operations until the rest is refuted."""
    for seed in seeds(60):
        store = data_type(seed, stores.BUGS[seed % len(stores.BUGS)])
        history = store.history()
        outside = "nothing" if store.is_initial_known else "start"
        (verdict,) = decide(history, ["eventual.visibility"], outside=outside).values()
        if isinstance(verdict, Upheld) and store.is_initial_known:
            verdict.witness.recheck(with_final_actions(history))
        if isinstance(verdict, Refuted) and data_type is not stores.Siblings:
            (alone,) = decide(verdict.anomaly.history, ["eventual.visibility"], outside=outside).values()
            has_type = any(each.action != "read" for each in verdict.anomaly.operations)
            assert isinstance(alone, Refuted) or not has_type, str(store)
