"""Fuzz the readers of all formats: a damaged file is a history or is refused, the same in both engines, and soon.

    python tests/differential/readers.py --minutes 60 --seed 1

It goes on after a finding, keeps the input and the traceback of the first few of each kind, and ends with status 1.
"""

from __future__ import annotations

import argparse
import faulthandler
import signal
import sys
import time
import traceback
import warnings
from collections import Counter
from itertools import count
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from definitions.readers import case, judged  # found by the line above

from upheld import native
from upheld.histories.formats.registry import CODECS

PATIENCE_S = 10
KEPT = 3


class Hang(BaseException):
    """A file of a few kilobytes took more processor time than anybody would wait."""


def hang(*_: object) -> None:
    raise Hang


def outcome(text: bytes, options: dict, path: Path, kinds: Counter[str]) -> str:
    """What came of a file; it is kept at this path where it breaks the law."""
    signal.setitimer(signal.ITIMER_PROF, PATIENCE_S)
    try:
        return judged(text, options)
    except KeyboardInterrupt:
        raise
    except BaseException as error:  # noqa: BLE001  # a panic of the core is no Exception
        signal.setitimer(signal.ITIMER_PROF, 0)
        place = traceback.extract_tb(error.__traceback__)[-2 if isinstance(error, Hang) else -1]
        kind = f"{path.stem}: {type(error).__name__} at {Path(place.filename).name}:{place.lineno}"
        kinds[kind] += 1
        if kinds[kind] <= KEPT:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text)
            Path(f"{path}.txt").write_text(f"{options}\n{traceback.format_exc()}", errors="backslashreplace")
            sys.stderr.write(f"{kind}: {path}\n")
        return "findings"
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=1, help="by the wall")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--keep", type=Path, default=Path(".tox/findings"), help="where findings are kept")
    asked = parser.parse_args()
    warnings.simplefilter("error")
    signal.signal(signal.SIGPROF, hang)
    counts, kinds = {codec.NAME: Counter() for codec in CODECS}, Counter()
    end = time.monotonic() + 60 * asked.minutes
    for number in count():
        faulthandler.dump_traceback_later(60 * PATIENCE_S, exit=True)  # no signal reaches a loop in the core
        for name, counted in counts.items():
            counted[outcome(*case(name, asked.seed, number), asked.keep / f"{name}.{asked.seed}-{number}", kinds)] += 1
        if time.monotonic() >= end:
            break
    lines = [
        f"{name:12}" + "".join(f"{counted[word]:11,} {word}" for word in ("read", "refused", "findings"))
        for name, counted in {**counts, "all": sum(counts.values(), Counter())}.items()
    ]
    lines += [f"{often:,} times {kind}" for kind, often in kinds.most_common()]
    lines += [f"seed {asked.seed}, {native.ENGINE} engine, {time.process_time():.0f} s of processor time", ""]
    sys.stdout.write("\n".join(lines))
    return int(bool(kinds))


if __name__ == "__main__":
    sys.exit(main())
