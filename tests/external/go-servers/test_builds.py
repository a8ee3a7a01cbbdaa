"""How servers are built and cached, and which builds are refused."""

import shutil

import pytest

from upheld import UsageError
from upheld.harness.programs.go import build, overlay, servers
from upheld.harness.programs.go.package import GoPackage

pytestmark = [pytest.mark.long, pytest.mark.linux("builds for the simulator")]

EM_AARCH64 = 183


@pytest.fixture
def package(tmp_path, monkeypatch):
    monkeypatch.setattr(servers, "cache_folder", lambda _: tmp_path / "cache")
    folder = tmp_path / "server"
    (folder / "lib").mkdir(parents=True)
    (folder / "go.mod").write_text("module server\n\ngo 1.27\n")
    (folder / "main.go").write_text(
        'package main\nimport ("os"; "server/lib")\nfunc main() { os.Exit(lib.Status()) }\n'
    )
    (folder / "lib/lib.go").write_text("package lib\nfunc Status() int { return 1 }\n")
    return GoPackage(folder, (".",))


def files_in(folder):
    return {str(path): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_a_build_is_reused_until_an_imported_file_changes(package, tmp_path, capsys):
    before = files_in(package.folder)
    first = servers.build_server(package)
    assert "Building" in capsys.readouterr().err
    assert first.sources == before == files_in(package.folder)

    moved = package._replace(folder=shutil.copytree(package.folder, tmp_path / "moved"))
    assert servers.build_server(moved).executable == first.executable
    assert "Building" not in capsys.readouterr().err

    (moved.folder / "lib/lib.go").write_text("package lib\nfunc Status() int { return 2 }\n")
    assert servers.build_server(moved).executable.read_bytes() != first.executable.read_bytes()


@pytest.mark.parametrize(
    ("file", "text", "message"),
    [
        pytest.param(
            "lib/lib.go", 'package lib\nimport "C"\nfunc Status() int { return 1 }\n', "use cgo: server/lib", id="cgo"
        ),
        pytest.param(
            "lib/lib.go", "package lib\nfunc Status() int { return x }\n", "lib.go:2.*undefined: x", id="mistake"
        ),
        pytest.param("main.go", "package server\n", "not a main package", id="library"),
    ],
)
def test_a_package_is_refused(package, file, text, message):
    (package.folder / file).write_text(text)
    with pytest.raises(UsageError, match=message):
        servers.build_server(package)


def test_a_toolchain_that_a_patch_does_not_fit_is_refused(package, monkeypatch):
    patches = (*overlay.SERVER.patches, overlay.Patch("runtime/proc.go", "func absent() {", ""))
    monkeypatch.setattr(servers, "SERVER", overlay.SERVER._replace(patches=patches))
    with pytest.raises(UsageError, match=r"cannot patch the runtime of go1.*proc.go differs"):
        servers.build_server(package)


def test_an_older_toolchain_is_refused(package, monkeypatch):
    monkeypatch.setattr(build, "GO_RELEASE", 999)
    with pytest.raises(UsageError, match=r"needs Go 1\.999 or later, but found go1\.\d+.*; upgrade Go"):
        servers.build_server(package)


def test_a_server_builds_for_arm64(package, monkeypatch):
    monkeypatch.setenv("GOARCH", "arm64")
    built = servers.build_server(package)
    assert built.executable.read_bytes()[18] == EM_AARCH64
    assert built.system_calls[56] == "openat"
