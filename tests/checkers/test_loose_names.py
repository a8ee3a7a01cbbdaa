"""A loose name is not upheld by its weaker reading alone, and an id keeps its meaning."""

import pytest

from upheld import History, Refuted, Undecided, Upheld, check_consistency, parse

OWN, MONOTONIC = "read-your-writes", "monotonic-reads"
OVERWRITE = "0 put x 1; 0 put x 2; "


def history(text: str) -> History:
    """Parse sequential steps such as `0 put x 1 node=n1`, `1 get x 1` and `nemesis clock-step`."""
    lines = []
    for step in text.split(";"):
        process, action, *rest = step.split()
        if not rest:
            lines += [f"{process} info {action}"]
            continue
        key, value, *node = rest
        argument, result = (value, "") if action == "put" else ("", value)
        lines += [f"{process} invoke {action} {key}: {argument} {''.join(node)}"]
        lines += [f"{process} ok {action} {key}: {result * (action != 'delete')}"]
    return parse("\n".join(lines))


@pytest.mark.parametrize(
    ("text", "name", "stronger"),
    [
        pytest.param(OVERWRITE + "0 get x 1", OWN, "session.three.global", id="an own write is undone"),
        pytest.param(OVERWRITE + "1 get x 2; 1 get x 1", MONOTONIC, "session.three.global", id="reads go back"),
        pytest.param("1 put x 1; 0 get x 1; 0 put x 2; 0 get x 1", OWN, "causal.convergence", id="a write is ignored"),
        pytest.param("0 put x 1; " + OVERWRITE + "0 get x 1", OWN, "session.three.global", id="repeated values"),
        pytest.param(
            "0 put x 1; 0 delete x -; 0 get x null; 0 put x 2; 0 get x null", OWN, "session.three.global", id="deletes"
        ),
    ],
)
def test_a_session_guarantee_with_writes_out_of_order(text: str, name: str, stronger: str) -> None:
    recorded = history(text)
    verdict = check_consistency(recorded, name)
    assert isinstance(verdict, Undecided)
    assert f"session.{name} to allow that, or pass --consistency {stronger} to forbid it" in verdict.reason
    assert isinstance(check_consistency(recorded, f"session.{name}"), Upheld)
    assert isinstance(check_consistency(recorded, stronger), Refuted)


@pytest.mark.parametrize(
    ("text", "name"),
    [
        pytest.param(OVERWRITE + "0 get x 2", OWN, id="the last write"),
        pytest.param("1 put x 1; 0 put x 2; 0 get x 1", OWN, id="another client's clock is ahead"),
        pytest.param("0 put x 1; 1 put x 2; 2 get x 2; 2 get x 1", MONOTONIC, id="two writers"),
        pytest.param("0 put x 1; 0 put y 1; 1 put y 2; 1 put x 2; 0 get y 2; 1 get x 1", OWN, id="an order per key"),
    ],
)
def test_a_session_guarantee_that_holds_in_both_readings(text: str, name: str) -> None:
    assert isinstance(check_consistency(history(text), name), Upheld)


def finished(text: str, value: str) -> History:
    reads = (f"{at} get {read} node=n{at}" for at in (1, 2) for read in (f"x {value}", "y null"))
    return history(f"{text}; phases heal; phases quiet; phases final; {';'.join(reads)}")


@pytest.mark.parametrize("names", ["eventual", "eventual,causal.no-circularity"])
@pytest.mark.parametrize(
    ("text", "final", "expected"),
    [
        pytest.param("0 put x 1; 0 put x 2", "1", Undecided, id="by one client"),
        pytest.param("0 put x 1 node=n1; 1 put x 2 node=n1", "1", Undecided, id="at one node"),
        pytest.param("0 put x 1; 0 put x 2; 1 delete y -", "1", Undecided, id="in a map"),
        pytest.param("0 put x 1; 0 put x 2", "[1]", Undecided, id="among siblings"),
        pytest.param("0 put x 1; 0 put x 2; nemesis clock-step", "1", Undecided, id="before a clock fault"),
        pytest.param("0 put x 1; 0 put x 2", "2", Upheld, id="the overwrite is kept"),
        pytest.param("0 put x 1; 0 put x 2", "[1,2]", Upheld, id="both are kept"),
        pytest.param("0 put x 1 node=n1; 0 put x 2 node=n2", "1", Upheld, id="skewed clocks"),
        pytest.param("0 put x 1; nemesis clock-step; 0 put x 2", "1", Upheld, id="a clock steps back"),
    ],
)
def test_eventual_with_a_lost_overwrite(text: str, final: str, expected: type, names: str) -> None:
    recorded = finished(text, final)
    verdict = check_consistency(recorded, names)
    assert isinstance(verdict, expected), verdict
    assert isinstance(verdict, Upheld) or "--consistency eventual.visibility to allow that" in verdict.reason
    assert isinstance(check_consistency(recorded, names.replace("eventual", "eventual.visibility")), Upheld)


def test_a_loose_name_stays_loose_beside_a_model_of_convergence() -> None:
    recorded = finished(OVERWRITE + "0 get x 1", "2")
    assert isinstance(check_consistency(recorded, f"{OWN},eventual"), Undecided)
    assert isinstance(check_consistency(recorded, f"session.{OWN},eventual"), Upheld)
