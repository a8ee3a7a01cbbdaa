"""A counter whose actions have no standard names. Its workloads and claims omit `estimate`, which is broken."""

from upheld import Anomaly, Budget, Claim, Refuted, System, Trials, Upheld, Variant
from upheld.harness.plan import PlannedOperation


class Idle:
    def __init__(self, context):
        self.count = 0

    def on_start(self, out):
        pass

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        pass


class Tally(Idle):
    """A client that keeps the count itself."""

    def on_invoke(self, invocation, out):
        if invocation.action == "bump":
            self.count += 1
        out.complete("ok", {"bump": None, "tally": self.count, "estimate": -1}[invocation.action])


class Counting:
    @property
    def minimum(self):
        return {}

    def operations(self, stage, rng):
        return [PlannedOperation(0, stage.begin_ns, "bump"), PlannedOperation(0, stage.final_ns, "tally")]


class NoCalls(Counting):
    def operations(self, stage, rng):
        return []


def check_nonnegative(evidence):
    if any(each.result < 0 for each in evidence.history.operations if each.action == "tally"):
        return Refuted(Anomaly("negative", ("The count is negative.",)))
    return Upheld()


SYSTEM = System(
    name="tally",
    variants={"reference": Variant(nodes=Idle, client=Tally, workloads={"counting": Counting(), "idle": NoCalls()})},
    budget=Budget(faults=frozenset({"partition"})),
)
CLAIMS = [
    Claim(
        id="tally.nonnegative",
        statement="No call returns a negative count.",
        by=Trials(check_nonnegative, system="tally", workload="counting", faults="storm"),
    ),
    Claim(
        id="tally.notes",
        statement="This stands for a claim about notes, which ignores the calls.",
        by=Trials(lambda _: Upheld(), system="tally", workload="idle", faults="storm"),
    ),
]
