---- MODULE MultiPaxos ----
\* The TLA+ version of specs/protocols/multi_paxos.py. Here a promise reports the votes of its acceptor, as in the paper.
EXTENDS Integers, FiniteSets
CONSTANTS Nodes, Commands, Ballots, Slots
VARIABLES promised, applied, promises, proposals, votes, decided

Names == 1 .. Nodes
IsQuorum(some) == 2 * Cardinality(some) > Nodes
IsDecided(s) == \E d \in decided : d.slot = s

Init ==
    /\ promised = [n \in Names |-> 0]
    /\ applied = [n \in Names |-> 0]
    /\ votes = [n \in Names |-> {}]
    /\ promises = {} /\ proposals = {} /\ decided = {}

Promise(n, b) ==
    /\ b > promised[n]
    /\ promised' = [promised EXCEPT ![n] = b]
    /\ promises' = promises \cup {[node |-> n, ballot |-> b, votes |-> votes[n]]}
    /\ UNCHANGED <<applied, proposals, votes, decided>>

IsSafe(s, c, heard) ==
    LET reported == {v \in UNION {p.votes : p \in heard} : v.slot = s}
    IN  reported = {} \/ \E v \in reported : v.command = c /\ \A other \in reported : other.ballot <= v.ballot

Propose(s, b, c) ==
    /\ ~\E p \in proposals : p.slot = s /\ p.ballot = b
    /\ \E heard \in SUBSET {p \in promises : p.ballot = b} : IsQuorum(heard) /\ IsSafe(s, c, heard)
    /\ proposals' = proposals \cup {[slot |-> s, ballot |-> b, command |-> c]}
    /\ UNCHANGED <<promised, applied, promises, votes, decided>>

Accept(n, p) ==
    /\ p.ballot >= promised[n]
    /\ promised' = [promised EXCEPT ![n] = p.ballot]
    /\ votes' = [votes EXCEPT ![n] = @ \cup {p}]
    /\ UNCHANGED <<applied, promises, proposals, decided>>

Decide(p) ==
    /\ IsQuorum({n \in Names : p \in votes[n]})
    /\ decided' = decided \cup {[slot |-> p.slot, command |-> p.command]}
    /\ UNCHANGED <<promised, applied, promises, proposals, votes>>

ComesTo(n, s) == applied' = [applied EXCEPT ![n] = s] /\ UNCHANGED <<promised, promises, proposals, votes, decided>>
Apply(n) == IsDecided(applied[n] + 1) /\ ComesTo(n, applied[n] + 1)
Load(n) == \E s \in 0 .. Slots : (\A each \in 1 .. s : IsDecided(each)) /\ ComesTo(n, s)

Next ==
    \/ \E n \in Names : Apply(n) \/ Load(n) \/ \E b \in 1 .. Ballots : Promise(n, b)
    \/ \E s \in 1 .. Slots, b \in 1 .. Ballots, c \in 1 .. Commands : Propose(s, b, c)
    \/ \E p \in proposals : Decide(p) \/ \E n \in Names : Accept(n, p)

OneCommandInASlot == \A d, e \in decided : d.slot = e.slot => d = e
====
