"""What the guide says where, and what testing finds in it.

The guide is *Distributed Systems - Detailed Theory & Examples*, the text from which the built-in systems come. This
module is the one source of the words with which `verify`, `explain` and the manual speak of it:

- `SECTIONS` leads from the guide's headings and terms to the systems, and back.
- `FINDINGS` has a sentence for each claim that the guide's code or its wording breaks.
- `OVERSTATEMENTS` quotes the statements that do not hold even for correct code.

No verdict depends on this data. `verify` prints a sentence only after it has refuted the claim.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True)
class Section:
    """A chapter of the guide, or a part of one.

    Attributes:
        chapter: The number of the chapter.
        title: The guide's heading.
        terms: The names under which `upheld explain` finds it, besides its title. The first is the usual one.
        summary: Its subject, in one sentence.
        selects: The arguments with which `upheld verify` tests it: a chapter, systems or claims.
    """

    chapter: int
    title: str
    terms: tuple[str, ...]
    summary: str
    selects: tuple[str, ...]

    @property
    def place(self) -> str:
        """For example, `chapter 5, Vector Clocks`."""
        return f"chapter {self.chapter}, {self.title}"


SECTIONS: Final = (
    Section(
        1,
        "CAP Theorem",
        ("cap-theorem", "cap", "partition-tolerance", "availability"),
        "During a network partition, a system cannot be both consistent and available.",
        ("cap",),
    ),
    Section(
        1,
        "Banking System",
        ("cp-system", "cp"),
        "A CP system stays consistent during a partition by rejecting requests.",
        ("bank",),
    ),
    Section(
        1,
        "Social Media Feed",
        ("ap-system", "ap"),
        "An AP system stays available during a partition, and may serve stale data.",
        ("feed",),
    ),
    Section(
        1,
        "CAP System Chooser",
        ("chooser", "ca-system", "ca"),
        "A function chooses CP, AP or CA (a single node) from the requirements of a system.",
        ("cap.chooser_table", "cap.chooser_agrees", "cap.single_node_ca"),
    ),
    Section(
        2,
        "Consensus Algorithms",
        ("consensus",),
        "All nodes agree on one value despite failures, and eventually decide.",
        ("consensus",),
    ),
    Section(
        2,
        "Raft Algorithm",
        ("raft", "leader-election", "log-replication"),
        "An elected leader replicates a log of commands to its followers.",
        ("raft-kv",),
    ),
    Section(
        2,
        "Paxos (Key Takeaways)",
        ("paxos", "multi-paxos"),
        "A value is chosen once a majority accepts it in one ballot.",
        ("paxos", "multipaxos"),
    ),
    Section(
        3,
        "Data Replication",
        ("replication", "split-brain"),
        "Several nodes keep copies of the data, to survive failures and to share the reads.",
        ("replication",),
    ),
    Section(
        3,
        "Master-Slave Replication",
        ("master-slave", "primary-replica", "product-catalog"),
        "One primary takes all writes, and its replicas serve reads that may be stale.",
        ("catalog",),
    ),
    Section(
        3,
        "Master-Master Replication",
        ("master-master", "multi-primary", "conflict-resolution", "last-write-wins", "user-profiles"),
        "Every primary takes writes, and a resolver merges those that conflict.",
        ("profiles",),
    ),
    Section(
        4,
        "Sharding Strategies",
        ("sharding", "fault-isolation", "hot-spots", "rebalancing"),
        "The data is split into shards, which different nodes hold.",
        ("sharding",),
    ),
    Section(
        4,
        "Range-Based Sharding",
        ("range-based", "range-queries"),
        "Each shard holds a range of keys, so a range query visits few shards.",
        ("orders",),
    ),
    Section(
        4,
        "Hash-Based Sharding",
        ("hash-based", "distributed-cache"),
        "The hash of a key determines its shard, which spreads the keys evenly.",
        ("cache",),
    ),
    Section(
        4,
        "Directory-Based Sharding (Key Takeaways)",
        ("directory-based", "directory-based-sharding"),
        "A directory records the shard of each key, and is a single point of failure unless it is replicated.",
        ("directory",),
    ),
    Section(
        4,
        "What is Sharding?",
        ("transaction-consistency", "acid"),
        "A transaction across shards must commit on all of them or on none.",
        ("transactions", "txn-rc", "txn-si"),
    ),
    Section(
        5,
        "Eventual Consistency",
        ("eventual-consistency", "convergence"),
        "Once updates stop, all replicas reach the same state, but there is no bound on when.",
        ("convergence",),
    ),
    Section(
        5,
        "Vector Clocks",
        ("vector-clocks", "vector-clock", "causality"),
        "A clock with one counter for each node shows which events happened before which.",
        ("chat",),
    ),
    Section(
        5,
        "CRDTs (Key Takeaways)",
        ("crdts", "crdt"),
        "Conflict-free replicated data types converge in whatever order their updates arrive.",
        ("crdts",),
    ),
)

FINDINGS: Final = {
    "cap.must_choose": "A system need not be either CP or AP: in a partition, the catalog gives up both.",
    "cap.same_data_same_time": "Even the replicas of a correct Raft apply a write at different times.",
    "cap.consistency_rejects": "The guide's bank answers reads at a node that is cut off from the majority.",
    "cap.single_node_ca": "The guide's Raft can leave a request unanswered even with a single node.",
    "cap.chooser_agrees": "The guide's feed is neither CP nor AP, although the chooser says AP.",
    "feed.available": "The guide's feed can leave a post unanswered in a partition.",
    "feed.converges": "The guide's feed does not replicate its posts.",
    "feed.survives_restart": "The guide's feed can lose a post that it has acknowledged.",
    "feed.read_your_writes": "The guide's feed can hide a user's own post.",
    "bank.total": "The guide's bank can show balances that add up to the wrong total.",
    "bank.nonnegative": "The guide's bank can overdraw an account.",
    "bank.no_torn_read": "The guide's bank can hold half of a transfer at a replica.",
    "bank.all_or_none": "The guide's bank can leave a transfer at only some replicas.",
    "bank.linearizable": "The guide's bank can return results that no order of valid transfers explains.",
    "bank.recovers": "The guide's bank can stop serving for good, although the faults have ended.",
    "consensus.agreement": "The guide's Raft can decide two values for one log index.",
    "consensus.decides": "The guide's Raft can fail to decide in time although a majority is connected.",
    "raft.election_safety": "The guide's Raft can elect two leaders in one term.",
    "raft.leader_append_only": "The guide's Raft lets a leader overwrite its own log.",
    "raft.log_matching": "The guide's Raft can store different entries under the same index and term.",
    "raft.leader_completeness": "The guide's Raft can elect a leader that lacks a committed entry.",
    "raft.state_machine_safety": "The guide's Raft can apply different commands at the same index.",
    "raft.apply_in_order": "The guide's Raft can apply an entry twice.",
    "raft.linearizable": "The guide's Raft can miss an acknowledged write in a later read.",
    "raft.durable": "The guide's Raft acknowledges a write before a majority has it on disk.",
    "raft.leader_only_writes": "The guide's Raft lets a node acknowledge a write in another leader's term.",
    "raft.reelection": "The guide's Raft can fail to replace a failed leader in time.",
    "raft.available_with_majority": "The guide's Raft can stay unavailable although a majority is up.",
    "raft.at_most_once": "The guide's Raft can execute one command twice.",
    "replication.reads_distributed": "The guide's catalog sends all reads to one replica.",
    "catalog.converges": "The guide's catalog can leave a replica out of date forever.",
    "catalog.prefix": "The guide's catalog can put a replica in a state that the primary never had.",
    "catalog.read_available": "The guide's catalog can leave a read unanswered while the primary is down.",
    "catalog.update_missing": "The guide's catalog accepts an update of a product that does not exist.",
    "profiles.any_primary_writes": "The guide's profile store sends all writes to the first primary.",
    "profiles.write_scaling": "More primaries do not scale writes: each one still applies the others' writes.",
    "profiles.converges": "The guide's profile store can leave its primaries in disagreement forever.",
    "profiles.resolver_laws": "The guide's conflict resolver changes a profile that is merged with itself.",
    "profiles.merge_keeps": "The guide's profile store can lose one of two writes to different fields.",
    "orders.per_user_linearizable": "The guide's order system can give inconsistent answers about a user's orders.",
    "orders.durable": "The guide's order system loses acknowledged orders in a crash.",
    "cache.even": "The guide's cache hashes all anagrams to the same shard.",
    "cache.no_hot_spots": "Hash-based sharding can have a hot spot: one hot key overloads its shard.",
    "cache.lru": "The guide's cache evicts the oldest entry, not the least recently used one.",
    "cache.update_evicts_nothing": "The guide's cache evicts an entry to overwrite a key that it already holds.",
    "cache.ttl": "The guide's cache can return a value after it has expired.",
    "cache.rebalance_cost": "The guide's cache moves most keys when a shard is added.",
    "cache.coherent": "The guide's cache can miss most of the keys that were just set.",
    "chat.clock_condition": "The guide's chat can give a message the same vector clock as an earlier one.",
    "chat.causal_order": "The guide's chat can show a reply before the message that it answers.",
    "chat.delivered": "The guide's chat can fail to deliver a message to every node.",
    "chat.no_duplicates": "The guide's chat can show a message twice.",
    "eventual.converges": "The guide's eventually consistent systems can fail to converge.",
}
"""What it means that a claim is refuted for `as-written`, `as-meant` or `as-stated`, by claim id."""

OVERSTATEMENTS: Final = {
    "cap.must_choose": "When a network partition occurs (nodes can't communicate), you must choose",
    "cap.same_data_same_time": "All nodes see the same data at the same time",
    "profiles.write_scaling": "Master-Master: Write scaling",
    "cache.no_hot_spots": "No hot spots: All shards get similar load",
}
"""The guide's words for each `as-stated` claim. `FINDINGS` says what happens instead."""


def section_named(term: str) -> Section | None:
    """Return the section with this term or title. Case and punctuation do not matter."""
    wanted = _slug(term)
    return next((each for each in SECTIONS if wanted in (*each.terms, _slug(each.title))), None)


def section_of_system(system: str) -> Section | None:
    """Return the section that a built-in system comes from, or None if the guide does not mention it."""
    return next((each for each in SECTIONS if system in each.selects), None)


def _slug(text: str) -> str:
    return "-".join(re.findall(r"[a-z0-9]+", text.lower()))
