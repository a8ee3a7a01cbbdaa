"""Compare the wall time of `pip install .` for two commits. Run it on an idle machine.

    python benchmarks/install.py OLD [NEW] [--repeat 1] [--pure] [--keep FOLDER]

Each install starts from a fresh copy of its commit, a new virtual environment and no compiled crates. Crates and
Python dependencies are downloaded beforehand, so that both commits find them in the caches. The time includes the
installation of the dependencies. Each figure is the least of the repeated installs, which alternate.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path
from time import perf_counter

REPOSITORY = Path(__file__).resolve().parent.parent


def run(*command: str | Path, folder: Path, engine: str = "native") -> None:
    """Run a command without the caller's build settings, and exit with its output if it fails."""
    settings = ("CARGO_PROFILE_", "CARGO_TARGET_DIR", "RUSTC_WRAPPER", "RUSTFLAGS")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(settings)}
    environment["UPHELD_ENGINE"] = engine
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))} failed:\n{done.stdout}{done.stderr}")


def measure(commit: str, engine: str, folder: Path) -> float:
    """Install a commit into `folder/venv`, and return the seconds that pip took."""
    source, python = folder / "source", folder / "venv" / ("Scripts" if os.name == "nt" else "bin") / "python"
    source.mkdir(parents=True)
    run("git", "archive", "--output", folder / "source.tar", commit, folder=REPOSITORY)
    shutil.unpack_archive(folder / "source.tar", source)
    run(sys.executable, "-m", "venv", "venv", folder=folder)
    project = tomllib.loads((source / "pyproject.toml").read_text())
    requirements = (*project["build-system"]["requires"], *project["project"]["dependencies"])
    run(python, "-m", "pip", "download", "--dest", "downloads", *requirements, folder=folder)
    run("cargo", "fetch", folder=source / "native")
    start = perf_counter()
    run(python, "-m", "pip", "install", ".", folder=source, engine=engine)
    seconds = perf_counter() - start
    run(python, "-c", "import upheld.native", folder=folder, engine=engine)  # pip hides a failed build of the core
    return seconds


def main() -> None:
    """Print the time of each install, and its ratio to that of the old commit."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="the commit to compare with")
    parser.add_argument("new", nargs="?", default="HEAD", help="the commit to measure; default: HEAD")
    parser.add_argument("--repeat", type=int, default=1, help="the number of installs of each commit")
    parser.add_argument("--pure", action="store_true", help="also install the new commit without Rust")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the environments, for other benchmarks")
    options = parser.parse_args()
    if options.repeat < 1:
        parser.error(f"--repeat must be at least 1, got {options.repeat}")
    if options.keep and options.keep.exists():
        parser.error(f"{options.keep} exists; name a new folder")
    if shutil.which("cargo") is None:
        parser.error("cargo is not on the PATH; install a Rust toolchain")
    for commit in (options.old, options.new):
        run("git", "rev-parse", "--verify", commit, folder=REPOSITORY)
    installs = {"old": (options.old, "native"), "new": (options.new, "native")}
    if options.pure:
        installs["pure"] = options.new, "pure"
    times: dict[str, list[float]] = {name: [] for name in installs}
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(options.keep or temporary).resolve()
        for number in range(1, options.repeat + 1):
            for name, (commit, engine) in installs.items():
                times[name].append(measure(commit, engine, root / f"{name}-{number}"))
    for name, (commit, engine) in installs.items():
        print(f"{commit:12} {engine:7}{min(times[name]):7.1f} s{min(times[name]) / min(times['old']):7.2f}x")


if __name__ == "__main__":
    main()
