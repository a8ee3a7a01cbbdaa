"""Whatever Clojure's printer writes into a field of an event, the history can be read."""

from __future__ import annotations

import io

import pytest

from upheld import History, MalformedHistory
from upheld.histories.formats.parsing.edn import parse_edn, split_edn
from upheld.histories.loading.options import ReadingOptions
from upheld.histories.values import Value

FORMS: dict[str, Value] = {
    r'#"leader\s+\d+"': r'#"leader\s+\d+"',
    r'#"[^\"\]]*({"': r'#"[^\"\]]*({"',
    "#'my.client/invoke!": "#'my.client/invoke!",
    "#<Atom@1f: {:a [1}>": "#<Atom@1f: {:a [1}>",
    "#<Fn a->b <c>>": "#<Fn a->b <c>>",
    '#object[java.net.Socket 0x1f "Socket[addr=/n1]"]': '#object ["java.net.Socket","0x1f","Socket[addr=/n1]"]',
    '#object[[B 0x1f "[B@1f"]': '#object ["[B","0x1f","[B@1f"]',
    "[Ljava.lang.String;": "[Ljava.lang.String;",
    '#error {:cause "x", :via [{:at [a.B c "B.java" 1]}]}': '#error {"cause":"x","via":[{"at":["a.B","c","B.java",1]}]}',
    "^{:line 1} [1]": (1,),
    "^String ^:const name": "name",
    "#=(find-ns a)": '#= ["find-ns","a"]',
    "#(inc %)": ("inc", "%"),
    "'(1 2)": "' [1,2]",
    "[# 1 ...]": ("#", 1, "..."),
    "-22/7": "-22/7",
    "##-Inf": "##-Inf",
    r"[\" \\ \( \; \space]": ('"', "\\", "(", ";", " "),
}
ONLY_IN_ERRORS = ["{:two words 1}", "{:a 1, ...}", '{:a 1, "a" 2}', r'"\d"', r'"\ud800"', "1e999"]
LAYOUTS = {
    "edn error": "{:index 0 :process 0 :type :invoke :f :write :value 1}\n{:error {:in FORM, :n 1} :index 1 :process 0 :type :info :f :write}\n",
    "edn value": "{:value FORM :index 0 :process 0 :type :invoke :f :write}\n{:index 1 :process 0 :type :info :f :write}\n",
    "log error": "INFO jepsen.util - 0\t:invoke\t:write\t1\nINFO jepsen.util - 0\t:info\t:write\t1\t[:in FORM]\n",
    "log value": "INFO jepsen.util - 0 :invoke :write FORM\nINFO jepsen.util - 0 :info :write FORM :timeout\n",
}


def read(text: str) -> History:
    return ReadingOptions().read_stream(io.BytesIO(text.encode()), "file")


@pytest.mark.parametrize("form", FORMS)
def test_a_printed_form_is_one_value(form: str) -> None:
    assert parse_edn(form, depth_max=9) == FORMS[form]
    assert split_edn(f"{form} rest") == (form, " rest")
    for name, layout in LAYOUTS.items():
        first, _ = read(layout.replace("FORM", form))
        assert first.value == (FORMS[form] if name.endswith("value") else 1), name


@pytest.mark.parametrize("form", ONLY_IN_ERRORS)
def test_an_invalid_form_is_accepted_only_inside_an_error(form: str) -> None:
    assert len(read(LAYOUTS["edn error"].replace("FORM", form))) == 2
    with pytest.raises(MalformedHistory):
        read(LAYOUTS["edn value"].replace("FORM", form))


@pytest.mark.parametrize("form", ['#error {\n :cause "x"\n :via\n [{:type a.B}]}', '#"a\n\\d"'])
def test_a_form_may_span_lines(form: str) -> None:
    assert len(read(LAYOUTS["edn error"].replace("FORM", form))) == 2
    assert len(read(LAYOUTS["log error"].replace("FORM", form))) == 2


def test_a_fault_in_a_log_may_return_an_exception() -> None:
    assert (
        len(read(LAYOUTS["log value"].replace("FORM", "1") + ':nemesis\t:info\t:kill\t{"n1" #error {\n :cause "x"}}\n'))
        == 3
    )
