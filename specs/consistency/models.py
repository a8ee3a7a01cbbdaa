"""The consistency models as data, from weak to strong: their guarantees, axioms, implications and anomalies.

IDs are qualified because a short name such as "causal" has several meanings. The implications are the published ones,
except for those that have a small counterexample:

- Causal convergence does not imply PRAM defined by views (Bouajjani et al. 2017, figure 3b).
- Weak causal consistency does not imply the conjunction of the session guarantees.
- Plain snapshot isolation and serializability ignore sessions, so they imply no model that respects sessions, including
  read atomicity and causality.
- Repeatable read does not imply monotonic atomic view, because it lets a query miss any inserted row.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

import msgspec

UNIQUE: Final = "unique writes: each write to a key has a distinct value, other than the initial one"
MATCHED: Final = (
    "registers, maps, sets or counters; a read that may have seen several writes needs a search, which has a step limit"
)
QUIET: Final = "a declared and verified quiescent period"
STATES: Final = "recorded replica states"
CLOCK: Final = "one clock, or a known bound on clock error"
TRANSACTIONS: Final = (
    "transactions on lists or registers; values that are written twice to a key may leave it undecided"
)
POLYNOMIAL: Final = "polynomial; near-linear while reads are stale by a bounded number of transactions"

BURCKHARDT: Final = "Burckhardt, Principles of Eventual Consistency, 2014"
BOUAJJANI: Final = "Bouajjani, Enea, Guerraoui and Hamza, On Verifying Causal Consistency, 2017"
TERRY: Final = "Terry et al., Session Guarantees for Weakly Consistent Replicated Data, 1994"
VIOTTI: Final = "Viotti and Vukolic, Consistency in Non-Transactional Distributed Storage Systems, 2016"
LIPTON: Final = "Lipton and Sandberg, PRAM: A Scalable Shared Memory, 1988"
LAMPORT: Final = "Lamport, On Interprocess Communication, 1986"
ADYA: Final = "Adya, Weak Consistency, 1999"
BISWAS: Final = "Biswas and Enea, On the Complexity of Checking Transactional Consistency, 2019"
CERONE: Final = "Cerone, Bernardi and Gotsman, A Framework for Transactional Consistency Models, 2015"


class Consistency(msgspec.Struct, frozen=True, kw_only=True):
    """A consistency model.

    Attributes:
        id: The qualified name that the command line accepts.
        description: The guarantee, in one sentence.
        axioms: The names of its axioms, excluding those of the models that it implies.
        implies: The next weaker models.
        refuted_by: The anomalies that refute this model but no weaker one.
        checker: The module of `checkers` that checks it, or "" if there is none.
        cost: The time complexity of the check.
        assumes: The preconditions on a history.
        source: The publication that defines it.
    """

    id: str
    description: str
    axioms: tuple[str, ...] = ()
    implies: tuple[str, ...] = ()
    refuted_by: tuple[str, ...] = ()
    checker: str = ""
    cost: str = ""
    assumes: tuple[str, ...] = ()
    source: str


_session: Final = partial(
    Consistency,
    refuted_by=("session-guarantee-cycle", "unexplained-read"),
    checker="sessions.decision",
    cost="O(n k log n) for n operations in k sessions with unique writes, otherwise exponential at worst",
    assumes=(MATCHED,),
)
_by_views: Final = partial(
    Consistency,
    checker="sequential.views",
    cost="O(n k) while views agree, O(n² k²) at worst, for n operations in k sessions",
    assumes=(UNIQUE,),
)
_causal: Final = partial(
    Consistency,
    checker="causality.decision",
    cost="O(n k) for n operations in k sessions with unique writes, otherwise exponential at worst",
    assumes=(MATCHED,),
)
_register: Final = partial(
    Consistency, checker="staleness", cost="O(n log n) for n operations", assumes=(UNIQUE, CLOCK)
)
_isolation: Final = partial(
    Consistency,
    checker="isolation.decision",
    cost="near-linear while the version order is known or close to completion order, exponential at worst",
    assumes=(TRANSACTIONS,),
)
"""Constructors with the defaults of each family of models."""

CONVERGENCE: Final = (
    Consistency(
        id="eventual.visibility",
        description="every acknowledged update eventually reaches every replica, and all replicas read the same written value",
        axioms=("eventual-visibility",),
        refuted_by=("missing-update", "divergent-finals", "phantom", "duplicate", "lost-initial", "impossible-sum"),
        checker="convergence.decision",
        cost="O(n), for n operations and elements read",
        assumes=(QUIET,),
        source=f"{BURCKHARDT}, 5.1",
    ),
    Consistency(
        id="eventual.strong",
        description="replicas that have the same updates have the same state, and every update reaches every replica",
        axioms=("strong-convergence",),
        implies=("eventual.visibility",),
        refuted_by=("divergent-states",),
        checker="convergence.decision",
        cost="O(n) for n operations",
        assumes=(QUIET, STATES),
        source="Shapiro, Preguica, Baquero and Zawirski, Conflict-Free Replicated Data Types, 2011",
    ),
)

SESSIONS: Final = (
    _session(
        id="session.read-your-writes",
        description="a read sees its session's earlier writes, which may take effect in any order unless monotonic writes also holds",
        axioms=("return-value", "read-your-writes"),
        source=f"{TERRY}; {VIOTTI}, 3.3",
    ),
    _session(
        id="session.monotonic-reads",
        description="a session never reads anything older than its earlier reads",
        axioms=("return-value", "monotonic-reads"),
        source=f"{TERRY}; {VIOTTI}, 3.3",
    ),
    _session(
        id="session.monotonic-writes.weak",
        description="the global write order respects each session's order",
        axioms=("return-value", "monotonic-writes-weak"),
        source=f"{VIOTTI}, 3.3",
    ),
    _session(
        id="session.monotonic-writes",
        description="a session's writes take effect in session order at every replica",
        axioms=("monotonic-writes",),
        implies=("session.monotonic-writes.weak",),
        source=f"{TERRY}; {VIOTTI}, 3.3",
    ),
    _session(
        id="session.writes-follow-reads.weak",
        description="a write is ordered after every write that its session had read",
        axioms=("return-value", "writes-follow-reads-weak"),
        source=f"{VIOTTI}, 3.3",
    ),
    _session(
        id="session.writes-follow-reads",
        description="a write takes effect after every write that its session had read, at every replica",
        axioms=("writes-follow-reads",),
        implies=("session.writes-follow-reads.weak",),
        source=f"{TERRY}; {VIOTTI}, 3.3",
    ),
    _session(
        id="session.three.local",
        description="three session guarantees (read-your-writes, monotonic reads and monotonic writes), for each session separately",
        source=VIOTTI,
    ),
    _session(
        id="session.three.global",
        description="three session guarantees (read-your-writes, monotonic reads and monotonic writes), with one write order for all sessions",
        implies=(
            "session.three.local",
            "session.read-your-writes",
            "session.monotonic-reads",
            "session.monotonic-writes",
        ),
        source=VIOTTI,
    ),
    _session(
        id="session.four.local",
        description="all four session guarantees (read-your-writes, monotonic reads, monotonic writes and writes-follow-reads), for each session separately",
        implies=("session.three.local", "causal.weak"),
        source=VIOTTI,
    ),
    Consistency(
        id="fifo.slow",
        description="for each session and key, one order of all writes explains the session's reads",
        axioms=("key-views",),
        refuted_by=(
            "cyclic-view",
            "view-initial-read",
            "thin-air-read",
            "own-future-read",
            "G1a",
            "internal-read",
            "G1b",
        ),
        checker="sequential.views",
        cost="O(n k) while views agree, O(n² k²) at worst, for n operations in k sessions",
        assumes=(UNIQUE,),
        source="Hutto and Ahamad, Slow Memory, 1990",
    ),
    _by_views(
        id="fifo.pram",
        description="for each session, one order of all writes that respects session order explains its reads",
        axioms=("session-views",),
        implies=("fifo.slow", "session.three.local"),
        refuted_by=("cyclic-view", "view-initial-read"),
        source=LIPTON,
    ),
)

CAUSALITY: Final = (
    _causal(
        id="causal.no-circularity",
        description="every value read was written, and not as a consequence of that read",
        axioms=("no-circular-causality",),
        refuted_by=("cyclic-causality", "thin-air-read", "own-future-read", "G1a", "unexplained-read"),
        cost="O(n) for n operations with unique writes, otherwise exponential at worst",
        source=f"{BURCKHARDT}, 5.1",
    ),
    _causal(
        id="causal.weak",
        description="each read is explained by its causal past",
        axioms=("causal-past",),
        implies=("causal.no-circularity",),
        refuted_by=("overwritten-initial-read", "overwritten-read", "cyclic-past", "internal-read", "G1b"),
        source=f"{BOUAJJANI}, CC",
    ),
    _by_views(
        id="causal.memory",
        description="all reads of a session are explained by one order of its causal past",
        axioms=("causal-views",),
        implies=("fifo.pram", "session.four.local"),
        refuted_by=("cyclic-view", "view-initial-read"),
        cost="with unique writes, O(n k) to O(n² k²) for n operations in k sessions; otherwise exponential at worst",
        assumes=("registers or maps; a read that may have seen several writes needs a search, which has a step limit",),
        source=f"Ahamad et al., Causal Memory, 1995; {BOUAJJANI}, CM",
    ),
    _causal(
        id="causal.convergence",
        description="reads are explained by their causal past and one order of all writes",
        axioms=("causal-visibility", "causal-arbitration"),
        implies=("causal.weak", "session.three.global", "session.writes-follow-reads"),
        refuted_by=("cyclic-arbitration",),
        source=f"{BOUAJJANI}, CCv; {BURCKHARDT}, 5.2; equal to all four session guarantees with one order of writes",
    ),
    _causal(
        id="causal.real-time",
        description="causal convergence, and the arbitration order respects real time",
        axioms=("real-time",),
        implies=("causal.convergence",),
        refuted_by=("cyclic-time",),
        assumes=(MATCHED, CLOCK),
        source="Mahajan, Alvisi and Dahlin, Consistency, Availability, and Convergence, 2011",
    ),
)

ODD_READS: Final = ("thin-air-read", "own-future-read", "G1a", "internal-read", "G1b")
"""The anomalies of reads that no other operation's write explains."""

REGISTERS: Final = (
    _register(
        id="register.safe",
        description="a read that overlaps no write returns the last write",
        refuted_by=("stale-read", "future-read", *ODD_READS),
        source=LAMPORT,
    ),
    _register(
        id="register.regular",
        description="a read returns the last write before it, or one that overlaps it",
        implies=("register.safe",),
        source=LAMPORT,
    ),
    _register(
        id="register.t-visible",
        description="a read returns the latest write that it sees, and sees every write that completed a bounded time earlier",
        axioms=("return-value", "timed-visibility", "real-time"),
        refuted_by=("overwritten-initial-read", "overwritten-read", "cyclic-arbitration", "future-read", *ODD_READS),
        cost="O(n log n) for n operations, for each of at most 62 bounds tried",
        source="Torres-Rojas, Ahamad and Raynal, Timed Consistency for Shared Distributed Objects, 1999",
    ),
    _register(
        id="register.k-atomic",
        description="a read returns one of the last k writes, in one order that respects real time",
        refuted_by=("zone-overlap", "future-read", *ODD_READS),
        cost="for n operations, O(n log n) for k = 1, O(n c) for k = 2 and c concurrent writes, exponential at worst for more",
        source="Aiyer, Alvisi and Bazzi, On the Availability of Non-strict Quorum Systems, 2005",
    ),
    _register(
        id="register.delta-atomic",
        description="reads are those of a linearizable register a bounded time ago",
        refuted_by=("zone-overlap", "future-read", *ODD_READS),
        cost="O(n log n) for n operations, for each of at most 62 bounds tried",
        source="Golab, Li and Shah, Analyzing Consistency Properties for Fun and Profit, 2011",
    ),
    Consistency(
        id="sequential.per-key",
        description="for each key there is one order of all operations that respects session order",
        implies=("fifo.slow",),
        refuted_by=("no-single-order",),
        checker="sequential.decision",
        cost="near-linear while the write order is close to real-time order",
        assumes=(UNIQUE,),
        source="Goodman, Cache Consistency and Sequential Consistency, 1989",
    ),
    Consistency(
        id="sequential",
        description="there is one order of all operations that respects session order",
        axioms=("session-order", "single-order"),
        implies=("sequential.per-key", "causal.memory", "causal.convergence"),
        checker="sequential.decision",
        cost="NP-complete; near-linear while the write order is close to real-time order",
        assumes=(UNIQUE,),
        source="Lamport, How to Make a Multiprocessor Computer That Correctly Executes Multiprocess Programs, 1979",
    ),
    Consistency(
        id="linearizable",
        description="there is one order of all operations that respects real time",
        axioms=("real-time", "single-order"),
        implies=(
            "sequential",
            "causal.real-time",
            "register.regular",
            "register.t-visible",
            "register.k-atomic",
            "register.delta-atomic",
        ),
        refuted_by=("zone-overlap",),
        checker="linearizability",
        cost="near-linear for registers with unique writes, exponential at worst",
        assumes=(CLOCK,),
        source="Herlihy and Wing, Linearizability: A Correctness Condition for Concurrent Objects, 1990",
    ),
)

ISOLATION: Final = (
    _isolation(
        id="isolation.read-uncommitted",
        description="reads return only written values, and transactions do not overwrite each other in a cycle",
        refuted_by=("G0", "thin-air-read", "duplicate-element", "incompatible-order", "lost-commit", "surviving-abort"),
        cost="O(n log n) for n operations and elements read",
        source=f"{ADYA}, PL-1",
    ),
    _isolation(
        id="isolation.read-committed",
        description="transactions read only committed values",
        axioms=("committed-reads",),
        implies=("isolation.read-uncommitted",),
        refuted_by=("G1a", "G1b", "G1c", "internal-read", "own-future-read"),
        cost="O(n log n) for n operations and elements read",
        source=f"{ADYA}, PL-2",
    ),
    _isolation(
        id="isolation.read-committed.monotonic",
        description="once a transaction has read from another, that one's writes stay visible to it, unless the read locked or followed an own append; no transaction depends on a later one of its session",
        implies=("isolation.read-committed",),
        refuted_by=("non-monotonic-read", "G0-session", "G1c-session"),
        cost=POLYNOMIAL,
        source=f"{BISWAS}, RC; {ADYA}, PL-2L",
    ),
    _isolation(
        id="isolation.cursor-stability",
        description="no other write comes between a transaction's read of a key and its write to that key",
        implies=("isolation.read-committed",),
        refuted_by=("lost-update",),
        source=f"{ADYA}, PL-CS",
    ),
    _isolation(
        id="isolation.monotonic-atomic-view",
        description="once a transaction has seen any write of another, its later reads see all of that one's writes",
        implies=("isolation.read-committed",),
        refuted_by=("non-monotonic-read",),
        cost=POLYNOMIAL,
        source="Bailis et al., Highly Available Transactions: Virtues and Limitations, 2013",
    ),
    _isolation(
        id="isolation.read-atomic",
        description="a transaction sees all or none of another's writes, and all of its own session's earlier ones",
        axioms=("external-reads",),
        implies=("isolation.read-committed.monotonic", "isolation.monotonic-atomic-view"),
        refuted_by=("fractured-read", "non-repeatable-read"),
        cost=POLYNOMIAL,
        source="Bailis et al., Scalable Atomic Visibility with RAMP Transactions, 2014",
    ),
    _isolation(
        id="isolation.update-atomic",
        description="read atomic, and no update is lost",
        axioms=("no-conflict",),
        implies=("isolation.read-atomic", "isolation.cursor-stability"),
        refuted_by=("lost-update",),
        source=CERONE,
    ),
    _isolation(
        id="isolation.causal",
        description="causal convergence of transactions: a transaction sees whole transactions, and all of its causes",
        axioms=("causal-visibility", "causal-arbitration"),
        implies=("isolation.read-atomic", "causal.convergence"),
        refuted_by=("causality-violation",),
        cost=POLYNOMIAL,
        source=f"{BISWAS}, CC; {CERONE}",
    ),
    _isolation(
        id="isolation.consistent-view",
        description="a transaction that sees another also sees everything that the other depends on",
        implies=("isolation.cursor-stability", "isolation.monotonic-atomic-view"),
        refuted_by=("G-single", "fractured-read", "non-repeatable-read", "PMP"),
        source=f"{ADYA}, PL-2+",
    ),
    _isolation(
        id="isolation.snapshot.parallel",
        description="causal, and if two transactions write the same key, one sees the other",
        axioms=("no-conflict",),
        implies=("isolation.causal", "isolation.update-atomic", "isolation.consistent-view"),
        refuted_by=("G-single-session",),
        source=f"Sovran et al., Transactional Storage for Geo-Replicated Systems, 2011; {CERONE}",
    ),
    _isolation(
        id="isolation.prefix",
        description="a transaction sees a prefix of one order of all transactions, with its own session's earlier ones",
        axioms=("prefix",),
        implies=("isolation.causal",),
        refuted_by=("long-fork",),
        source=f"{BISWAS}, PC; {CERONE}",
    ),
    _isolation(
        id="isolation.snapshot",
        description="a transaction reads from a snapshot, and if two concurrent ones write the same key, one aborts",
        axioms=("prefix", "no-conflict"),
        implies=("isolation.consistent-view",),
        refuted_by=("G-nonadjacent", "long-fork"),
        source="Berenson et al., A Critique of ANSI SQL Isolation Levels, 1995",
    ),
    _isolation(
        id="isolation.snapshot.strong-session",
        description="snapshot isolation in which a snapshot includes the session's earlier transactions",
        axioms=("session-order",),
        implies=("isolation.snapshot", "isolation.snapshot.parallel", "isolation.prefix"),
        refuted_by=("G-nonadjacent-session",),
        source="Daudjee and Salem, Lazy Database Replication with Snapshot Isolation, 2006",
    ),
    _isolation(
        id="isolation.snapshot.strong",
        description="snapshot isolation in which a snapshot includes all earlier commits",
        axioms=("real-time",),
        implies=("isolation.snapshot.strong-session",),
        refuted_by=("G0-realtime", "G1c-realtime", "G-single-realtime", "G-nonadjacent-realtime"),
        assumes=(TRANSACTIONS, CLOCK),
        source="Daudjee and Salem, Lazy Database Replication with Snapshot Isolation, 2006",
    ),
    _isolation(
        id="isolation.repeatable-read",
        description="serializable, except for predicate reads",
        implies=("isolation.cursor-stability",),
        refuted_by=("G2-item", "write-skew"),
        source=f"{ADYA}, PL-2.99",
    ),
    _isolation(
        id="isolation.update-serializable",
        description="the update transactions are serializable together with any one read-only transaction",
        implies=("isolation.consistent-view",),
        refuted_by=("write-skew", "read-only-anomaly"),
        source=f"{ADYA}, PL-3U",
    ),
    _isolation(
        id="isolation.serializable",
        description="there is one order of all transactions, which need not respect session order",
        axioms=("single-order",),
        implies=("isolation.snapshot", "isolation.repeatable-read", "isolation.update-serializable"),
        refuted_by=("G2-item", "G2", "no-version-order"),
        source=f"Papadimitriou, The Serializability of Concurrent Database Updates, 1979; {ADYA}, PL-3",
    ),
    _isolation(
        id="isolation.serializable.strong-session",
        description="there is one order of all transactions that respects session order",
        axioms=("session-order",),
        implies=("isolation.serializable", "isolation.snapshot.strong-session", "sequential"),
        refuted_by=("G2-session",),
        source="Daudjee and Salem, Lazy Database Replication with Ordering Guarantees, 2004",
    ),
    _isolation(
        id="isolation.serializable.strict",
        description="there is one order of all transactions that respects real time",
        axioms=("real-time",),
        implies=("isolation.serializable.strong-session", "isolation.snapshot.strong", "linearizable"),
        refuted_by=("G2-realtime",),
        assumes=(TRANSACTIONS, CLOCK),
        source="Papadimitriou, The Serializability of Concurrent Database Updates, 1979",
    ),
)

MODELS: Final[Mapping[str, Consistency]] = {
    model.id: model for model in (*CONVERGENCE, *SESSIONS, *CAUSALITY, *REGISTERS, *ISOLATION)
}
"""The consistency models by ID, with the weaker ones first in each family."""
