"""What the help of each command shows below its options: lines to try, and what they do."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

EXAMPLES: Final[Mapping[str, Mapping[str, str]]] = {
    "verify": {
        "upheld verify": "the whole guide, in two minutes",
        "upheld verify raft-kv chat": "two systems, with their stories",
        "upheld verify my_system.py": "your own, from a file",
    },
    "run": {
        "upheld run raft-kv --mutant votes-twice": "break Raft",
        "upheld run raft-kv --faults crash,loss --runs 20": "faults of your choice",
    },
    "exhaust": {
        "upheld exhaust raft-kv --mutant votes-twice": "its shortest failure",
        "upheld exhaust my_system.py --bounds timers=0": "your own, from a file",
    },
    "replay": {"upheld replay runs/latest/plan.json": "the newest failure once more"},
    "check": {
        "upheld check history.jsonl": "one history",
        "upheld check store/ --consistency causal,session": "every history there",
    },
    "stress": {"upheld stress queue:Queue --model queue": "three threads share it"},
    "live": {"upheld live --start 'python3 kv.py {port} {peers}' --client kv:ask": "3 nodes"},
    "spec": {
        "upheld spec list": "what is specified",
        "upheld spec explore raft --bounds nodes=2": "all of its states",
        "upheld spec explore paxos --variant ignores-votes": "see it fail",
        "upheld spec show my_protocol.py": "your own, from a file",
        "upheld spec trace node.jsonl --map my_map.py": "is this log a run of it?",
    },
    "show": {
        "upheld show latest": "the newest failure",
        "upheld show history.edn --key x --time 1s..2s": "one key, for one second",
    },
    "report": {
        "upheld report latest": "the newest failure, in a browser",
        "upheld report history.edn -o report.html": "a history of your own",
    },
    "maelstrom": {"upheld maelstrom -w lin-kv --bin 'upheld node raft-kv'": "five processes"},
    "node": {"upheld node raft-kv --mutant votes-twice": "a broken Raft, for Maelstrom"},
    "list": {
        "upheld list systems": "what can be put to the test",
        "upheld list mutants --matrix": "which claims catch which broken systems",
    },
    "explain": {
        "upheld explain causal.convergence": "a consistency model",
        "upheld explain G-single": "an anomaly",
    },
    "examples": {"upheld examples": "into the folder examples"},
    "runs": {"upheld runs --store runs": "what the store holds"},
    "convert": {
        "upheld convert history.edn history.jsonl.gz": "one event a line, compressed",
        "upheld convert history.jsonl history.edn": "for Knossos and Elle",
    },
    "generate": {
        "upheld generate right.jsonl --model kv --keys 9": "1,000 operations",
        "upheld generate --anomaly stale-read | upheld check -": "a wrong one, judged",
    },
}
"""By command, each line with its meaning."""


def epilog(command: str) -> str:
    """The examples of a command, as its help prints them; the sign for a backspace keeps the lines apart."""
    examples = EXAMPLES.get(command, {})
    width = max(map(len, examples), default=0)
    return "\n".join(["\b", "Examples:", *(f"  {line:<{width}}  {does}" for line, does in examples.items())])
