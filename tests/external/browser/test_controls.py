"""The zoom, the filters and the keys of a history's page."""

import json
import shutil
from pathlib import Path

import pytest
from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select


def find(browser, selector):
    return browser.find_element(By.CSS_SELECTOR, selector)


def selection(browser):
    """Return the status line without the number of the step, which depends on the filters."""
    return find(browser, "output.step").text.partition(", ")[2]


@pytest.mark.parametrize("width", [375, 1280])
def test_the_zoom_and_the_filters_keep_the_selection_in_view(long, visit, assert_in_view, width):
    browser = visit(long, width=width)
    selected = selection(browser)
    assert 'get("k79") completes: 3951' in selected
    find(browser, ".range [type=checkbox]").click()
    assert selection(browser) == selected
    assert_in_view(".sheet .now")
    find(browser, ".range [type=search]").send_keys(Keys.CONTROL, "a", Keys.NULL, Keys.DELETE)
    assert find(browser, ".range output").text.endswith("of 5,001")
    for control in ["[title='Zoom in']"] * 2 + ["[title='Zoom out']"] * 4 + ["[aria-pressed]"]:
        find(browser, f".zooms {control}").click()
        assert selection(browser) == selected
        assert_in_view(".sheet .now")


def test_the_arrow_keys_step_without_the_focus_but_not_in_a_text_field(long, visit):
    browser = visit(long)
    selected = selection(browser)
    webdriver.ActionChains(browser).send_keys(Keys.LEFT).perform()
    assert selection(browser) != selected
    webdriver.ActionChains(browser).send_keys(Keys.RIGHT).perform()
    assert selection(browser) == selected
    find(browser, ".range [type=search]").send_keys(Keys.LEFT)
    assert selection(browser) == selected


def test_a_key_without_operations_has_no_steps(long, visit, assert_in_view):
    browser = visit(long)
    key = find(browser, ".range [type=search]")
    key.send_keys("x")
    assert not any(each.is_enabled() for each in browser.find_elements(By.CSS_SELECTOR, ".stepper > *"))
    find(browser, "h1:not(#title)").click()
    webdriver.ActionChains(browser).send_keys(Keys.RIGHT).perform()
    assert find(browser, "output.step").text == "There are no operations or notes to draw."
    key.send_keys(Keys.END, Keys.BACKSPACE)
    find(browser, "[title='Go to the next step of the anomaly']").click()
    assert_in_view(".sheet .marked.now")


def test_a_fault_on_several_nodes_is_listed_for_each(service, upheld, report, visit):
    plan = json.loads(service.with_name("plan.json").read_text(encoding="utf-8"))
    plan["faults"][0]["nodes"] = ["n1", "n2"]
    Path("plan.json").write_text(json.dumps(plan), encoding="utf-8")
    shutil.copy(service.with_name("forgetful.py"), ".")
    assert upheld("replay", "plan.json").status == 1
    browser = visit(report("latest"))
    for node in ("n1", "n2"):
        Select(find(browser, ".events select")).select_by_visible_text(node)
        events = find(browser, ".account").text
        assert "crash: " in events
        assert "restarts (also on n2)" in events
