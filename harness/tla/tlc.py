"""Finds Java and TLC, runs them on a model, and reads the messages that TLC prints with `-tool`."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple, Self

from ...histories.errors import UsageError
from ...platforms.process_groups import process_group
from .configuration import Configuration

JAR: Final = "tla2tools.jar"
RELEASES: Final = "https://github.com/tlaplus/tlaplus/releases"

# From `MP.java` and `EC.java` in TLC.
ERROR, BUG, WARNING = 1, 2, 3
SUCCESS, STATISTICS, PROGRESS = 2193, 2199, 2200

STOPPED: Final = 'the model stopped TLC before it had visited all states; remove TLCSet("exit", ...) or stopAfter'

SHOWN_LINES_MAX: Final = 25

_START: Final = re.compile(r"@!@!@STARTMSG (\d+):(\d+) @!@!@")
_END: Final = re.compile(r"@!@!@ENDMSG \d+ @!@!@")
_COUNTS: Final = re.compile(r"(\d[\d,.\s]*) states generated.*?(\d[\d,.\s]*) distinct states found")
_PARSER_PROGRESS: Final = re.compile(r"(Parsing file|Semantic processing of module|Linting of module) |$")


@dataclass(frozen=True)
class TlaModel:
    """A TLA+ module with the configuration to check it with."""

    path: Path
    configuration: Configuration

    @classmethod
    def load(cls, path: Path, config: Path | None = None, bounds: Mapping[str, int] | None = None) -> Self:
        """Read the configuration, which by default has the module's name. Raise `UsageError` if a file is missing."""
        if not path.is_file():
            raise UsageError(f"{path}: no such file")
        config = config or path.with_suffix(".cfg")
        try:
            return cls(path, Configuration.read(config).with_bounds(bounds or {}))
        except OSError as error:
            raise UsageError(
                f"{config}: {error.strerror}; TLC needs a configuration for {path.name}. Write one, with lines such as "
                "`SPECIFICATION Spec` and `INVARIANT TypeOK`, or name another with --config"
            ) from error

    @property
    def next_state_names(self) -> set[str]:
        """The names that the next-state relation may have. TLC labels an edge so if it does not know its action."""
        in_module = re.findall(r"\[\]\s*\[\s*(\w+)\s*\]_", self.path.read_text("utf-8", errors="replace"))
        return {"Next", *self.configuration.text_of("NEXT").split(), *in_module}


class Message(NamedTuple):
    """A message of TLC. Other output, such as that of its parser and of `Print`, has the code 0."""

    code: int
    severity: int
    text: str


@dataclass
class TlcOutput:
    """What TLC has printed so far, with its latest counts of generated and of distinct states."""

    messages: list[Message] = field(default_factory=list)
    generated: int = 0
    states: int = 0

    def texts(self, *codes: int) -> list[str]:
        return [each.text for each in self.messages if each.code in codes]

    @property
    def errors(self) -> list[Message]:
        return [each for each in self.messages if each.severity in {ERROR, BUG}]

    @property
    def is_complete(self) -> bool:
        """Whether TLC has visited all states without an error."""
        return bool(self.texts(SUCCESS)) and bool(self.texts(STATISTICS)) and not (self.errors or self.was_stopped)

    @property
    def was_stopped(self) -> bool:
        """Whether TLC reports success although states are left, as after `TLCSet("exit", TRUE)`."""
        return bool(self.texts(SUCCESS)) and any(" 0 states left" not in text for text in self.texts(STATISTICS))

    def failure(self, model: TlaModel) -> UsageError:
        """Return the error to raise if TLC could not check the model."""
        if self.was_stopped:
            return UsageError(f"{model.path}: {STOPPED}")
        other = [] if self.states else [text for text in self.texts(0) if not _PARSER_PROGRESS.match(text)]
        lines = [line for text in (*other, *(each.text for each in self.errors)) for line in text.splitlines() if line]
        shown = "".join(f"\n  {line}" for line in lines[:SHOWN_LINES_MAX]) or " it ended without a result"
        if "Cannot find source file for module" in shown:
            shown += (
                "\nModules such as TLAPS.tla and CommunityModules.jar go beside the specification or on the CLASSPATH"
            )
        return UsageError(f"{model.path}: TLC cannot check it with {model.configuration.path}:{shown}")


def run_tlc(model: TlaModel, options: Sequence[str], output: TlcOutput, should_stop: Callable[[], bool]) -> None:
    """Run TLC and add to `output`, until it ends or `should_stop` returns true after a report of its progress.

    TLC runs in the module's directory and leaves no file there. It is killed if this function is interrupted.

    Raises:
        UsageError: Java or TLC is not installed.
    """
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(TemporaryDirectory(prefix="upheld-tlc-", ignore_cleanup_errors=True)))
        config = scratch / f"{model.path.stem}.cfg"
        config.write_text(str(model.configuration), "utf-8")
        arguments = [f"-Djava.io.tmpdir={scratch}", "-Dtlc2.TLC.progressInterval=1"]
        arguments += ["tlc2.TLC", "-tool", "-fp", "0", "-metadir", str(scratch / "states")]
        arguments += ["-config", str(config), *options, model.path.name]
        lines = stack.enter_context(run_java(model, arguments, folder=model.path.absolute().parent))
        for message in read_messages(lines):
            output.messages.append(message)
            if message.code in {PROGRESS, STATISTICS} and (counts := _COUNTS.search(message.text)):
                output.generated, output.states = (int(re.sub(r"\D", "", each)) for each in counts.groups())
                if should_stop():
                    return


@contextmanager
def run_java(model: TlaModel, arguments: Sequence[str], *, folder: Path) -> Iterator[Iterator[str]]:
    """Run a program of the model's TLA+ tools until the block ends, and yield its output. Raise `UsageError` if it cannot start."""
    java, classpath = _java_and_classpath(model.path.absolute().parent)
    command = [java, "-XX:+UseParallelGC", "-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8"]
    command += ["-cp", classpath, *arguments]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with ExitStack() as stack:
        try:
            process = stack.enter_context(process_group(command, folder=folder, environment=os.environ, **streams))  # type: ignore[arg-type]  # they are three keywords
        except OSError as error:
            raise UsageError(f"{java} cannot be started: {error.strerror}") from error
        assert process.stdout is not None
        yield (line.decode(errors="replace") for line in stack.enter_context(process.stdout))


def read_messages(lines: Iterable[str]) -> Iterator[Message]:
    """Yield the messages in TLC's output, each when it is complete. One within another has that one's severity."""
    unfinished: list[tuple[int, int, list[str]]] = []
    for line in map(str.rstrip, lines):
        if start := _START.search(line):
            unfinished.append((int(start[1]), unfinished[-1][1] if unfinished else int(start[2]), []))
        elif not unfinished:
            yield Message(0, 0, line)
        elif _END.search(line):
            code, severity, text = unfinished.pop()
            yield Message(code, severity, "\n".join(text).strip())
        else:
            unfinished[-1][2].append(line)


def _java_and_classpath(folder: Path) -> tuple[str, str]:
    """Return the Java executable, and a class path with TLC and then the user's `CLASSPATH`."""
    named, inherited = os.environ.get("TLA2TOOLS"), os.environ.get("CLASSPATH", "")
    if named and not Path(named).is_file():
        raise UsageError(f"TLA2TOOLS is {named}, which is not a file; set it to the path of {JAR}")
    listed = [Path(each).absolute() for each in inherited.split(os.pathsep) if each]
    candidates = [Path(named)] if named else [folder / JAR, Path(JAR), *(each for each in listed if each.name == JAR)]
    jar = next((each.absolute() for each in candidates if each.is_file()), None)
    home = os.environ.get("JAVA_HOME")
    java = (home and shutil.which("java", path=Path(home, "bin"))) or shutil.which("java")
    if not (java and jar):
        steps = ["install Java 11 or later, and put it on the PATH or set JAVA_HOME"] * (not java)
        steps += [f"download {JAR} from {RELEASES}, and keep it beside the specification or set TLA2TOOLS"] * (not jar)
        raise UsageError(f"a TLA+ specification is run by TLC; {'; '.join(steps)}")
    return java, os.pathsep.join(map(str, (jar, *listed, *sorted(folder.glob("CommunityModules*.jar")))))
