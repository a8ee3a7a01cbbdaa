"""The axioms of consistency models, and the anomalies that violate them.

An abstract execution of a history (Burckhardt, "Principles of Eventual Consistency", 2014, chapter 3; Viotti and Vukolic,
"Consistency in Non-Transactional Distributed Storage Systems", 2016) adds two relations to what clients saw: *visibility*,
which operations observe which, and *arbitration*, a total order that resolves conflicts. A model is a set of axioms on them.
In formulas `so` is session order, `rb` is returned-before, `vis` visibility, `ar` arbitration, `;` composition, and
`|w->r` keeps the pairs from a write to a read. `hb` is the transitive closure of so and vis.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import msgspec


class Axiom(msgspec.Struct, frozen=True):
    """One axiom of a consistency model.

    Attributes:
        name: The name, in kebab case.
        formula: The axiom as a formula over so, rb, vis, ar and hb.
        description: The axiom as a sentence.
    """

    name: str
    formula: str
    description: str


AXIOMS: Final[Mapping[str, Axiom]] = {
    axiom.name: axiom
    for axiom in (
        Axiom(
            "return-value",
            "r returns the ar-last write in vis^-1(r)",
            "a read returns the last visible write in arbitration order, or else the initial value",
        ),
        Axiom("eventual-visibility", "finitely many r with not (w vis r)", "every write is seen by all but finitely many reads"),
        Axiom("no-circular-causality", "hb is acyclic", "nothing is its own cause"),
        Axiom("strong-convergence", "same vis^-1 of updates => same state", "replicas that have the same updates have the same state"),
        Axiom("read-your-writes", "so|w->r in vis", "a read sees every earlier write of its session, and returns whichever visible write is arbitrated last"),
        Axiom("monotonic-reads", "vis ; so|r->r in vis", "a write that a session has seen stays visible to it"),
        Axiom("monotonic-writes-weak", "so|w->w in ar", "a session's writes are arbitrated in its order"),
        Axiom(
            "monotonic-writes",
            "so|w->w in ar, and so|w->w ; vis in vis",
            "a session's writes are arbitrated in its order, and a read that sees one also sees the earlier ones",
        ),
        Axiom("writes-follow-reads-weak", "vis ; so|r->w in ar", "a write is arbitrated after every write that its session had seen"),
        Axiom(
            "writes-follow-reads",
            "vis ; so|r->w in ar, and vis ; so|r->w ; vis in vis",
            "a write is arbitrated after every write that its session had seen, and a read that sees it also sees those",
        ),
        Axiom("causal-visibility", "hb in vis", "an operation that sees another also sees its causes"),
        Axiom("causal-arbitration", "hb in ar", "causes are arbitrated before their effects"),
        Axiom("session-views", "for each session a legal order of all writes and its own reads, respecting so", "each session has one legal order of all writes and its own reads"),
        Axiom("key-views", "session-views, for each key by itself", "each session has, for each key, one legal order of all writes and its own reads"),
        Axiom("causal-views", "for each session a legal order of its causal past, respecting hb", "each session has one legal order of its causal past that respects causality"),
        Axiom("causal-past", "for each r a legal order of its causal past, in which only r returns anything", "the past of each read, taken by itself, explains what it returned"),
        Axiom("timed-visibility", "a returned d before b began => a vis b", "an operation that completed long enough ago is visible"),
        Axiom("real-time", "rb in ar", "an operation that completed before another was invoked is ordered first"),
        Axiom("single-order", "vis = ar", "there is one order, and each operation sees all earlier ones"),
        Axiom("prefix", "ar ; vis in vis", "a transaction that sees another also sees all that are arbitrated before it"),
        Axiom("no-conflict", "two writers of a key are ordered by vis", "of two transactions that write the same key, one saw the other"),
        Axiom("external-reads", "return-value, for transactions", "a transaction reads from one snapshot: all of another transaction, or nothing of it"),
        Axiom("session-order", "so in vis", "a transaction sees what its session did before"),
        Axiom("committed-reads", "no read from an aborted or intermediate write", "only final writes of committed transactions are read"),
    )
}  # fmt: skip
"""The axioms by name."""


# --- anomalies; checkers use these names


class AnomalyKind(msgspec.Struct, frozen=True):
    """A kind of anomaly.

    Attributes:
        name: The name that checkers report.
        shape: The pattern in a history. `wr` is reads-from, `ww` is version order, and `rw` leads from a read to the write
            that overwrote the value read.
        description: The pattern as a sentence.
    """

    name: str
    shape: str
    description: str


ANOMALIES: Final[Mapping[str, AnomalyKind]] = {
    kind.name: kind
    for kind in (
        # causality (Bouajjani, Enea, Guerraoui and Hamza, "On verifying causal consistency", 2017, section 4)
        AnomalyKind("cyclic-causality", "so U wr has a cycle", "an operation is its own cause"),
        AnomalyKind("thin-air-read", "r returns a value that was never written", "a read returns a value that was never written"),
        AnomalyKind("internal-read", "t writes or reads x, then reads another value of x", "a transaction does not read what it had written or read itself"),
        AnomalyKind("own-future-read", "t reads a value of x that only t writes, later", "a transaction reads what it has not yet written"),
        AnomalyKind(
            "overwritten-initial-read",
            "w(x) hb r(x, initial)",
            "a read returns the initial value although a write is in its causal past",
        ),
        AnomalyKind("overwritten-read", "w hb w'(x) hb r(x) reading w", "a read returns a value that was overwritten in its causal past"),
        AnomalyKind("cyclic-past", "hb U { w' -> w : w' hb r reading w }, for one r, has a cycle", "no order of a transaction's causal past explains all of its reads"),
        AnomalyKind("cyclic-arbitration", "hb U { w' -> w : w' hb r reading w } has a cycle", "no single order of the writes explains all reads"),
        AnomalyKind("cyclic-time", "hb U rb U { w' -> w : w' hb r reading w } has a cycle", "no single order that respects real time explains all reads"),
        AnomalyKind("no-single-order", "so, reads-from and overwrites have a cycle for every order of writes", "no one order of the writes explains the reads of all sessions"),
        AnomalyKind("cyclic-view", "the view of one session has a cycle", "no order of the writes explains the reads of one session"),
        AnomalyKind("view-initial-read", "w(x) comes before r(x, initial) in the view of its session", "the initial value is read in a session whose reads imply an earlier write"),
        # sessions
        AnomalyKind("session-guarantee-cycle", "the writes that some guarantees order have a cycle", "the guarantees, taken together, contradict what was read"),
        AnomalyKind("unexplained-read", "no choice of visible updates gives every read its result", "no updates that the reads may have seen produce their results"),
        # staleness
        AnomalyKind("stale-read", "w rb w'(x) rb r(x) reading w", "a read returns a value that was overwritten before the read was invoked"),
        AnomalyKind("future-read", "r reads w, and r rb w", "a read returns a value that was written after the read completed"),
        AnomalyKind("zone-overlap", "two clusters of operations on x each end before the other can begin", "operations on a register fit into no order of its values"),
        # convergence
        AnomalyKind("missing-update", "a final read does not show an acknowledged update", "an update does not reach every replica"),
        AnomalyKind("divergent-finals", "two final reads differ", "replicas disagree at the end"),
        AnomalyKind("phantom", "r shows an element that no earlier invocation adds", "a read returns an element that was never added"),
        AnomalyKind("duplicate", "r shows an element more often than it was added", "an update takes effect twice"),
        AnomalyKind("lost-initial", "r lacks an initial element that no invocation removes", "an initial element disappears"),
        AnomalyKind("impossible-sum", "no subset of the additions invoked before r has its sum", "a counter has a value that its additions cannot produce"),
        AnomalyKind("divergent-states", "the same updates, and another state", "replicas that have the same updates differ"),
        # isolation (Adya, "Weak Consistency", 1999, chapter 3, and later work)
        AnomalyKind("G0", "ww cycle", "two transactions overwrite each other"),
        AnomalyKind("G1a", "r reads an aborted write", "a transaction reads what was never committed"),
        AnomalyKind("G1b", "r reads a write that its transaction overwrote", "a transaction reads an intermediate value"),
        AnomalyKind("G1c", "cycle of ww and wr", "two transactions see each other's effects"),
        AnomalyKind("non-monotonic-read", "t reads from u, then reads a key as it was before u", "a transaction goes back in time"),
        AnomalyKind("fractured-read", "t reads from u, and reads another key of u as it was before", "a transaction sees half of another"),
        AnomalyKind("lost-update", "two transactions read the same version of x, and both write x", "an update is overwritten by one that had not seen it"),
        AnomalyKind("G-single", "a dependency cycle with exactly one anti-dependency (rw) edge", "a transaction sees some of another's effects but misses others (read skew)"),
        AnomalyKind("long-fork", "two readers order two writers in opposite ways", "two observers disagree about what came first"),
        AnomalyKind("G-nonadjacent", "cycle whose rw edges are never adjacent", "no assignment of snapshots explains the reads"),
        AnomalyKind("G2-item", "cycle with rw edges", "transactions miss each other's effects"),
        AnomalyKind("G-nonadjacent-session", "G-nonadjacent with session order", "no assignment of snapshots explains the reads and respects session order"),
        AnomalyKind("G-single-session", "G-single with session order", "a session's own past is missed"),
        AnomalyKind("G2-session", "cycle with rw and session order", "transactions fit into no order that respects session order"),
        AnomalyKind("duplicate-element", "a list has one append twice", "an append takes effect twice"),
        AnomalyKind("incompatible-order", "two reads of a list, neither a prefix of the other", "reads disagree about the order of a list, with each other or with the transaction that appended"),
        AnomalyKind("non-repeatable-read", "t reads two versions of x", "a key changes between two reads of one transaction"),
        AnomalyKind("causality-violation", "cycle of one rw edge, wr and session order", "a transaction misses a write in its causal past"),
        AnomalyKind("write-skew", "t rw u rw t", "two transactions each miss the other's write"),
        AnomalyKind("read-only-anomaly", "t rw u wr r rw t, where r is read-only", "a read-only transaction sees a state that no serial order of the updates has"),
        AnomalyKind("PMP", "t rw u wr t between queries, where the rw edge is from an absent row", "a transaction's queries see a change by another, and also miss a row that it added"),
        AnomalyKind("G2", "cycle with rw edges, some from absent rows", "transactions miss rows that the others add"),
        AnomalyKind("lost-commit", "a final read lacks a committed write that nothing overwrote", "a committed write is gone at the end"),
        AnomalyKind("surviving-abort", "a final read shows a write of a failed transaction", "a write that was rolled back is there at the end"),
        AnomalyKind("no-version-order", "a forbidden cycle for every version order", "no order of the writes satisfies the level"),
        AnomalyKind("G0-session", "G0 with session order", "writes take effect against session order"),
        AnomalyKind("G1c-session", "G1c with session order", "a transaction depends on a later one of its session"),
        AnomalyKind("G0-realtime", "G0 with real time", "writes take effect against real-time order"),
        AnomalyKind("G1c-realtime", "G1c with real time", "a transaction depends on one that was invoked after it completed"),
        AnomalyKind("G-single-realtime", "G-single with real time", "a transaction misses a write that real time puts before it"),
        AnomalyKind("G-nonadjacent-realtime", "G-nonadjacent with real time", "no assignment of snapshots explains the reads and respects real time"),
        AnomalyKind("G2-realtime", "cycle with rw and real time", "transactions fit into no order that respects real time"),
    )
}  # fmt: skip
"""The kinds of anomaly by name."""
