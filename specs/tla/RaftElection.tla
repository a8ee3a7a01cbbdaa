---- MODULE RaftElection ----
\* The TLA+ version of specs/protocols/raft_election.py.
EXTENDS Integers, FiniteSets
CONSTANTS Nodes, Terms
VARIABLES term, votedFor, role, votes, messages

Names == 1 .. Nodes
Nobody == 0
vars == <<term, votedFor, role, votes, messages>>

Init ==
    /\ term = [n \in Names |-> 0]
    /\ votedFor = [n \in Names |-> Nobody]
    /\ role = [n \in Names |-> "follower"]
    /\ votes = [n \in Names |-> {}]
    /\ messages = {}

Becomes(n, newTerm, vote, newRole, heard) ==
    /\ term' = [term EXCEPT ![n] = newTerm]
    /\ votedFor' = [votedFor EXCEPT ![n] = vote]
    /\ role' = [role EXCEPT ![n] = newRole]
    /\ votes' = [votes EXCEPT ![n] = heard]

TimeOut(n) ==
    /\ role[n] # "leader"
    /\ Becomes(n, term[n] + 1, n, "candidate", {n})
    /\ messages' = messages \cup {[is |-> "request", term |-> term[n] + 1, candidate |-> n]}

Vote(n, m) ==
    /\ m.is = "request" /\ m.candidate # n
    /\ \/ m.term > term[n] /\ Becomes(n, m.term, m.candidate, "follower", {})
       \/ /\ m.term = term[n] /\ votedFor[n] \in {Nobody, m.candidate}
          /\ Becomes(n, term[n], m.candidate, role[n], votes[n])
    /\ messages' = messages \cup {[is |-> "vote", term |-> m.term, voter |-> n, candidate |-> m.candidate]}

Count(m) ==
    /\ m.is = "vote" /\ role[m.candidate] = "candidate" /\ term[m.candidate] = m.term
    /\ votes' = [votes EXCEPT ![m.candidate] = @ \cup {m.voter}]
    /\ UNCHANGED <<term, votedFor, role, messages>>

Lead(n) ==
    /\ role[n] = "candidate" /\ 2 * Cardinality(votes[n]) > Nodes
    /\ role' = [role EXCEPT ![n] = "leader"]
    /\ UNCHANGED <<term, votedFor, votes, messages>>

Restart(n) == Becomes(n, term[n], votedFor[n], "follower", {}) /\ UNCHANGED messages

Next ==
    \/ \E n \in Names : TimeOut(n) \/ Lead(n) \/ Restart(n)
    \/ \E m \in messages : Count(m) \/ \E n \in Names : Vote(n, m)

Within == \A n \in Names : term[n] <= Terms

OneLeaderInATerm == \A n, m \in Names : role[n] = "leader" /\ role[m] = "leader" /\ term[n] = term[m] => n = m
====
