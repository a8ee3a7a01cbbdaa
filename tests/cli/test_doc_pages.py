"""The regeneration of the outputs that the manual shows."""

import pytest
from doc_pages import Step, read_steps, render_output, replace_outputs, select_lines


@pytest.mark.parametrize(
    ("selection", "expected"),
    [
        pytest.param("..", "a b c a", id="everything"),
        pytest.param("b", "[...] b [...]", id="one line"),
        pytest.param(".. c", "a b [...]", id="head"),
        pytest.param("c ..", "[...] c a", id="tail"),
        pytest.param("a; b .. a", "a b c [...]", id="adjacent parts"),
        pytest.param("a; a", "a [...] a", id="each part follows the last"),
    ],
)
def test_every_cut_is_marked(selection: str, expected: str) -> None:
    assert select_lines(list("abca"), selection) == expected.split()


def test_a_second_rewrite_changes_nothing() -> None:
    template = "```sh\nupheld a\n```\n\n{}\nProse.\n\n```sh\nupheld b\nupheld c\n```\n\n<!-- show: two -->\n\n{}"
    page = template.format("    old\n", "    old\n")
    for _ in range(2):
        blocks = {step: render_output(step, "one \n\n  two\n") for step in read_steps(page) if step.shown}
        page = replace_outputs(page, blocks)
        assert page == template.format("    one\n\n      two\n", "    [...]\n      two\n")


@pytest.mark.parametrize(
    ("step", "message"),
    [
        pytest.param(Step(shown="    ✗ refuted\n"), "no longer prints", id="another verdict"),
        pytest.param(Step(selection="^failure"), "matches nothing", id="selected line is gone"),
    ],
)
def test_an_example_that_lost_its_point_is_not_rewritten(step: Step, message: str) -> None:
    with pytest.raises(AssertionError, match=message):
        render_output(step, "✓ upheld\n")
