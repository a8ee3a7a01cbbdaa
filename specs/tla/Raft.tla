---- MODULE Raft ----
\* The TLA+ version of specs/protocols/raft.py.
EXTENDS Integers, Sequences, FiniteSets
CONSTANTS Nodes, Terms, Entries
VARIABLES term, votedFor, log, role, messages

Names == 1 .. Nodes
Nobody == 0
vars == <<term, votedFor, log, role, messages>>

Init ==
    /\ term = [n \in Names |-> 0]
    /\ votedFor = [n \in Names |-> Nobody]
    /\ log = [n \in Names |-> <<>>]
    /\ role = [n \in Names |-> "follower"]
    /\ messages = {}

IsMajority(some) == 2 * Cardinality(some) > Nodes
LastTerm(entries) == IF entries = <<>> THEN 0 ELSE entries[Len(entries)]
IsPrefix(short, long) == Len(short) <= Len(long) /\ SubSeq(long, 1, Len(short)) = short

TimeOut(n) ==
    /\ role[n] # "leader"
    /\ term' = [term EXCEPT ![n] = @ + 1]
    /\ votedFor' = [votedFor EXCEPT ![n] = n]
    /\ role' = [role EXCEPT ![n] = "candidate"]
    /\ messages' = messages \cup {[is |-> "request", term |-> term[n] + 1, candidate |-> n, log |-> log[n]]}
    /\ UNCHANGED log

\* The vote and role of a node after it learns of a term.
VoteIn(n, t) == IF t > term[n] THEN Nobody ELSE votedFor[n]
RoleIn(n, t) == IF t > term[n] THEN "follower" ELSE role[n]

IsUpToDate(candidateLog, n) ==
    \/ LastTerm(candidateLog) > LastTerm(log[n])
    \/ LastTerm(candidateLog) = LastTerm(log[n]) /\ Len(candidateLog) >= Len(log[n])

Vote(n, m) ==
    LET grants == VoteIn(n, m.term) \in {Nobody, m.candidate} /\ IsUpToDate(m.log, n)
    IN  /\ m.is = "request" /\ m.candidate # n /\ m.term >= term[n]
        /\ term' = [term EXCEPT ![n] = m.term]
        /\ role' = [role EXCEPT ![n] = RoleIn(n, m.term)]
        /\ votedFor' = [votedFor EXCEPT ![n] = IF grants THEN m.candidate ELSE VoteIn(n, m.term)]
        /\ messages' = IF grants
                       THEN messages \cup {[is |-> "vote", term |-> m.term, voter |-> n, candidate |-> m.candidate]}
                       ELSE messages
        /\ UNCHANGED log

Lead(n) ==
    /\ role[n] = "candidate"
    /\ IsMajority({n} \cup {v \in Names : [is |-> "vote", term |-> term[n], voter |-> v, candidate |-> n] \in messages})
    /\ role' = [role EXCEPT ![n] = "leader"]
    /\ UNCHANGED <<term, votedFor, log, messages>>

Told(t, entries) == [is |-> "append", term |-> t, log |-> entries]
Has(n, t, entries) == [is |-> "appended", node |-> n, term |-> t, log |-> entries]

Propose(n) ==
    LET longer == Append(log[n], term[n])
    IN  /\ role[n] = "leader"
        /\ log' = [log EXCEPT ![n] = longer]
        /\ messages' = messages \cup {Told(term[n], longer), Has(n, term[n], longer)}
        /\ UNCHANGED <<term, votedFor, role>>

TakeOver(n, m) ==
    /\ m.is = "append" /\ m.term >= term[n]
    /\ RoleIn(n, m.term) # "leader"
    /\ term' = [term EXCEPT ![n] = m.term]
    /\ votedFor' = [votedFor EXCEPT ![n] = VoteIn(n, m.term)]
    /\ role' = [role EXCEPT ![n] = "follower"]
    /\ log' = [log EXCEPT ![n] = IF IsPrefix(m.log, @) THEN @ ELSE m.log]
    /\ messages' = messages \cup {Has(n, m.term, m.log)}

Restart(n) == role' = [role EXCEPT ![n] = "follower"] /\ UNCHANGED <<term, votedFor, log, messages>>

Next ==
    \E n \in Names :
        \/ TimeOut(n) \/ Lead(n) \/ Propose(n) \/ Restart(n)
        \/ \E m \in messages : Vote(n, m) \/ TakeOver(n, m)

Within == \A n \in Names : term[n] <= Terms /\ Len(log[n]) <= Entries

OneLeaderInATerm == \A n, m \in Names : role[n] = "leader" /\ role[m] = "leader" /\ term[n] = term[m] => n = m

LeadersAreComplete ==
    \A m \in {each \in messages : each.is = "append"} :
        IsMajority({n \in Names : Has(n, m.term, m.log) \in messages})
            => \A n \in Names : role[n] = "leader" /\ term[n] > m.term => IsPrefix(m.log, log[n])
====
