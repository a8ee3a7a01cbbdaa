"""Builds the adapter for etcd's Raft with a release of the library: 3.1 to 3.3, or 3.5 and later.

    python tests/external/libraries/etcd_releases.py v3.1.0 FOLDER

The example is written for the current release. For an older one, a copy is rewritten to its API.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

from library_runs import copy_example, edit, run

CURRENT = "v3.7.0"
MODULE = "go.etcd.io/raft/v3"

PRIVATE_RANDOM = """package main

import (
    "crypto/rand"
    "encoding/binary"
    old "math/rand"
    "sync"
    _ "unsafe"
)

//go:linkname shared {package}.globalRand
var shared *struct {{
    lock sync.Mutex
    rng  *old.Rand
}}

type source struct{{}}

func (source) Seed(int64) {{}}

func (source) Int63() int64 {{
    var bits uint64
    binary.Read(rand.Reader, binary.BigEndian, &bits)
    return int64(bits >> 1)
}}

func init() {{ shared.rng = old.New(source{{}}) }}
"""
"""Before 3.6, election timeouts come from a private generator that is seeded from the clock."""

REWRITES: dict[tuple[int, int], list[tuple[str, str]]] = {
    (3, 7): [
        # Messages are values without getters.
        (r'\t"google.golang.org/protobuf/proto"\n', ""),
        (r"proto\.Unmarshal\((\S+), (\w+)\)", r"\2.Unmarshal(\1)"),
        (r"\.Get([A-Z]\w*)\(\)", r".\1"),
        (r"\bnew\(", "("),
        (r"[*&]pb\.", "pb."),
        (r"CreateSnapshot\(index, ", r"\g<0>&"),
        (r"n\.raw\.ApplyConfChange", r"*\g<0>"),
        ("NodeId:", "NodeID:"),
        # The first snapshot cannot have the index 0.
        (r"SnapshotMetadata\{", r"\g<0>Index: 1, Term: 1, "),
        (r"}, pb.HardState\{", r"\g<0>Term: 1, Commit: 1"),
    ],
    (3, 6): [
        # There is no StepDownOnRemoval.
        (r".*&config\.StepDownOnRemoval.*\n", ""),
    ],
    (3, 4): [
        ("Voters", "Nodes"),
        (r"NewRawNode\(config", r"\g<0>, nil"),
        # Messages are sent in the order of a map.
        (
            r"ready := n\.raw\.Ready\(\)\n",
            r"\g<0>slices.SortStableFunc(ready.Messages, func(a, b pb.Message) int { return int(a.To) - int(b.To) })\n",
        ),
    ],
    (3, 2): [
        (r"\tapplied uint64\n", r"\g<0>\thard pb.HardState\n"),
        (r"\thasSnapshot :=", r"\tbefore := n.hard\n\tn.hard = n.raw.Status().HardState\n\g<0>"),
        (r"ready\.MustSync", "len(ready.Entries) > 0 || n.hard.Term != before.Term || n.hard.Vote != before.Vote"),
    ],
}
"""The patterns and replacements for the releases before each one."""


def copy_adapter(folder: Path, release: str = CURRENT) -> Path:
    """Copy the adapter and its host into the folder, for this release of the library. Return the adapter's directory."""
    copy_example("hosts/go", folder)
    adapter = copy_example("libraries/etcd", folder)
    if release == CURRENT:
        return adapter
    version = tuple(map(int, release[1:].split(".")[:2]))
    module = package = MODULE if version >= (3, 6) else "go.etcd.io/etcd/raft/v3"
    if version < (3, 4):
        module, package, release = "github.com/coreos/etcd", "github.com/coreos/etcd/raft", f"{release}+incompatible"
    rewrites = [rewrite for before, each in REWRITES.items() if version < before for rewrite in each]
    for path in adapter.glob("*.go"):
        text = path.read_text(encoding="utf-8").replace(MODULE, package)
        for pattern, replacement in rewrites:
            text = re.sub(pattern, replacement, text)
        path.write_text(text, encoding="utf-8")
    if version < (3, 6):
        (adapter / "random.go").write_text(PRIVATE_RANDOM.format(package=package), encoding="utf-8")
    requirements = (f"-require={module}@{release}", "-require=github.com/golang/protobuf@v1.5.4")
    run(adapter, "go", "mod", "edit", f"-droprequire={MODULE}", *requirements)
    return adapter


def fix_reads_with_one_voter(adapter: Path) -> None:
    """Give the adapter a copy of the current release, with the conditions that etcd-io/raft#535 and #536 add.

    A leader may then confirm a read alone only if it is the one voter, and has committed an entry in its term.
    """
    run(adapter, "go", "mod", "vendor")
    condition = "r.trk.IsSingleton() && r.trk.Progress[r.id] != nil && r.committedEntryInCurrentTerm()"
    edit(adapter / "vendor" / MODULE / "raft.go", "r.trk.IsSingleton()", condition)


def build(adapter: Path) -> str:
    """Download the library, compile the adapter, and return the command."""
    source = "vendor" if (adapter / "vendor").exists() else "mod"
    run(adapter, "go", "build", f"-mod={source}", "-buildvcs=false", "-o", "node")
    return str(adapter / "node")


if __name__ == "__main__":
    sys.stdout.write(build(copy_adapter(Path(sys.argv[2]).resolve(), sys.argv[1])) + "\n")
