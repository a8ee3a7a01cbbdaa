"""The calls that the plans of a service make for models other than a key-value store."""

from upheld.harness.randomness import SeededRng, stream
from upheld.harness.services.plans.operations import draw_operations
from upheld.harness.services.plans.turns import Request
from upheld.harness.system import Stage
from upheld.impl.node import MS, SECOND
from upheld.specs.objects.registry import MODELS

STAGE = Stage(
    nodes=("n1",),
    clients=2,
    begin_ns=0,
    heal_ns=SECOND,
    quiet_ns=2 * SECOND,
    final_ns=3 * SECOND,
    settings={},
    intensity=20,
)


class Members:
    actions = frozenset({"join", "has", "size"})

    def initial(self):
        return frozenset()

    def step(self, state, call):
        if call.action == "join":
            yield state | {call.argument}, None
        elif call.action == "has":
            yield state, call.argument in state
        else:
            yield state, len(state)


def draw(model, **options):
    return draw_operations(model, model.actions, STAGE, SeededRng(stream(0, "calls")), (), **options)


def test_a_size_does_not_replace_the_final_lookups():
    operations = draw(Members())
    joined = {each.argument for each in operations if each.action == "join"}
    assert joined
    assert joined == {each.argument for each in operations if each.action == "has" and each.at_ns == STAGE.final_ns}


def test_a_read_of_a_whole_set_replaces_the_final_lookups():
    assert {each.action for each in draw(MODELS["set"]()) if each.at_ns == STAGE.final_ns} == {"read"}


def test_a_holder_does_not_acquire_again_in_a_turn():
    requests = [Request(at_ms * MS, 0, "n1", is_write=False, subject=0, timeout_ns=10 * MS) for at_ms in (0, 0, 1, 20)]
    early = [each for each in draw(MODELS["mutex"](), requests=requests) if each.at_ns < STAGE.heal_ns]
    early.sort(key=lambda each: each.at_ns)
    assert [each.action for each in early] == ["acquire", "release"] * 2


def test_the_timed_reads_of_a_log_stay_near_its_end():
    requests = [Request(at * MS, 0, "n1", is_write=at < 3, subject=0, timeout_ns=MS) for at in range(30)]
    assert max(each.argument for each in draw(MODELS["log"](), requests=requests) if each.action == "read") == 3
