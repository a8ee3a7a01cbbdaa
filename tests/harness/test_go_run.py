"""The forms of `go run` in the command of a service."""

import pytest

from upheld import UsageError
from upheld.harness.commands.go_run import read_go_run


@pytest.fixture
def here(tmp_path):
    (tmp_path / "cmd").mkdir()
    (tmp_path / "cmd/a.go").touch()
    return tmp_path.resolve()


def test_each_form_is_read(here):
    def read(text):
        return read_go_run(f"go run {text}".split(), here)

    assert read("./cmd -tags x") == (here / "cmd", (".",), (), ["-tags", "x"])
    assert read("cmd/a.go 1 b.go") == (here / "cmd", (str(here / "cmd/a.go"),), (), ["1", "b.go"])
    assert read("-C cmd -tags=a,b example.com/db") == (here / "cmd", ("example.com/db",), ("a", "b"), [])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "needs a package"),
        ("-C", "needs a package"),
        ("-race .", "remove -race"),
        ("./missing", "does not exist"),
        ("example.com/db@v1", "go get -tool example.com/db@v1"),
    ],
)
def test_a_mistake_is_explained(here, text, message):
    with pytest.raises(UsageError, match=message):
        read_go_run(f"go run {text}".split(), here)
