---- MODULE RaftLog ----
\* The TLA+ version of specs/protocols/raft_log.py. Here a log is a plain sequence, and logs agree if all of their entries do.
EXTENDS Integers, Sequences, FiniteSets
CONSTANTS Nodes, Founders, Terms, Entries
VARIABLES node, committed, stood, reign, votes, stored

Names == 1 .. Nodes
Nobody == 0
NoCommand == 0
vars == <<node, committed, stood, reign, votes, stored>>

Init ==
    /\ node = [n \in Names |-> [log |-> <<>>, term |-> 0, vote |-> Nobody, role |-> "follower", commit |-> 0, applied |-> 0]]
    /\ committed = <<>>
    /\ stood = {} /\ reign = {} /\ votes = {} /\ stored = {}

\* The starting state figure-8 of the Python version, for three nodes. Here they are numbered from 1.
Figure8 ==
    LET Log(t) == <<[term |-> t, command |-> NoCommand, members |-> Names]>>
        Longer == Log(1) \o Log(3)
        InTerm3(log, vote, role) == [log |-> log, term |-> 3, vote |-> vote, role |-> role, commit |-> 0, applied |-> 0]
        Stood(t, n, last) == [term |-> t, name |-> n, lastTerm |-> last, length |-> last]
    IN  /\ node = <<InTerm3(Longer, 1, "leader"), InTerm3(Log(1), 1, "follower"), InTerm3(Log(2), Nobody, "follower")>>
        /\ committed = <<>>
        /\ stood = {Stood(1, 1, 0), Stood(1, 3, 0), Stood(2, 3, 0), Stood(2, 1, 1), Stood(3, 1, 1)}
        /\ reign = {[term |-> 1, log |-> Log(1)], [term |-> 2, log |-> Log(2)], [term |-> 3, log |-> Longer]}
        /\ votes = {<<c.term, c.name, c.name>> : c \in stood} \cup {<<1, 2, 1>>, <<2, 2, 3>>, <<3, 2, 1>>}
        /\ stored = {<<1, 1, 1>>, <<3, 1, 2>>, <<1, 2, 3>>}

UpTo(log, i) == SubSeq(log, 1, i)
TermAt(log, i) == IF i = 0 THEN 0 ELSE log[i].term
LastTerm(log) == TermAt(log, Len(log))
MembersAt(log, i) == IF i = 0 THEN Names \cap 1 .. Founders ELSE log[i].members
Members(n) == MembersAt(node[n].log, Len(node[n].log))
Agree(a, b, i) == i <= Len(a) /\ i <= Len(b) /\ UpTo(a, i) = UpTo(b, i)
IsMajority(some, n) == 2 * Cardinality(some \cap Members(n)) > Cardinality(Members(n))
Leads(n) == node[n].role = "leader"
Reigns(n, log) == reign' = {r \in reign : r.term # node[n].term} \cup {[term |-> node[n].term, log |-> log]}

TimeOut(n) ==
    LET t == node[n].term + 1
        log == node[n].log
    IN  /\ \E i \in 0 .. Len(log) : n \in MembersAt(log, i)
        /\ node' = [node EXCEPT ![n].term = t, ![n].vote = n, ![n].role = "candidate"]
        /\ stood' = stood \cup {[term |-> t, name |-> n, lastTerm |-> LastTerm(log), length |-> Len(log)]}
        /\ votes' = votes \cup {<<t, n, n>>}
        /\ UNCHANGED <<committed, reign, stored>>

Hear(n, c) ==
    /\ c.term > node[n].term
    /\ node' = [node EXCEPT ![n].term = c.term, ![n].vote = Nobody, ![n].role = "follower"]
    /\ UNCHANGED <<committed, stood, reign, votes, stored>>

Vote(n, c) ==
    /\ c.term = node[n].term /\ node[n].vote \in {Nobody, c.name}
    /\ c.lastTerm >= LastTerm(node[n].log)
    /\ c.lastTerm = LastTerm(node[n].log) => c.length >= Len(node[n].log)
    /\ node' = [node EXCEPT ![n].vote = c.name]
    /\ votes' = votes \cup {<<c.term, n, c.name>>}
    /\ UNCHANGED <<committed, stood, reign, stored>>

Lead(n) ==
    /\ node[n].role = "candidate"
    /\ IsMajority({v \in Names : <<node[n].term, v, n>> \in votes}, n)
    /\ node' = [node EXCEPT ![n].role = "leader"]
    /\ Reigns(n, node[n].log)
    /\ UNCHANGED <<committed, stood, votes, stored>>

Propose(n, command, members) ==
    LET longer == Append(node[n].log, [term |-> node[n].term, command |-> command, members |-> members])
    IN  /\ Leads(n)
        /\ node' = [node EXCEPT ![n].log = longer]
        /\ Reigns(n, longer)
        /\ stored' = stored \cup {<<n, Len(longer), node[n].term>>}
        /\ UNCHANGED <<committed, stood, votes>>

HasCommitted(n) == Leads(n) /\ TermAt(node[n].log, node[n].commit) = node[n].term

Change(n, other) ==
    /\ HasCommitted(n) /\ Members(n) # {other}
    /\ \A i \in node[n].commit .. Len(node[n].log) : MembersAt(node[n].log, i) = Members(n)
    /\ Propose(n, NoCommand, IF other \in Members(n) THEN Members(n) \ {other} ELSE Members(n) \cup {other})

Commit(n, i) ==
    /\ Leads(n) /\ node[n].log[i].term = node[n].term
    /\ IsMajority({m \in Names : <<m, i, node[n].term>> \in stored}, n)
    /\ node' = [node EXCEPT ![n].commit = i]
    /\ committed' = IF i > Len(committed) THEN UpTo(node[n].log, i) ELSE committed
    /\ UNCHANGED <<stood, reign, votes, stored>>

Copy(n, log) ==
    LET i == Len(node[n].log) + 1
    IN  /\ i <= Len(log) /\ Agree(node[n].log, log, i - 1)
        /\ node' = [node EXCEPT ![n].role = "follower", ![n].log = Append(@, log[i])]
        /\ stored' = IF log[i].term = node[n].term THEN stored \cup {<<n, i, node[n].term>>} ELSE stored
        /\ UNCHANGED <<committed, stood, reign, votes>>

Becomes(n, new) == node' = [node EXCEPT ![n] = new] /\ UNCHANGED <<committed, stood, reign, votes, stored>>

Truncate(n, log) ==
    \E i \in 1 .. Len(node[n].log) :
        ~Agree(node[n].log, log, i) /\ Becomes(n, [node[n] EXCEPT !.role = "follower", !.log = UpTo(@, i - 1)])

Learn(n, i) == ~Leads(n) /\ Agree(node[n].log, committed, i) /\ Becomes(n, [node[n] EXCEPT !.commit = i])

FromSnapshot(n, i) == [node[n] EXCEPT !.role = "follower", !.commit = i, !.applied = i]

Install(n, log) ==
    \E i \in node[n].commit + 1 .. Len(committed) :
        /\ ~Leads(n) /\ Agree(log, committed, i)
        /\ Becomes(n, [FromSnapshot(n, i) EXCEPT !.log = IF Agree(@, log, i) THEN @ ELSE UpTo(log, i)])

Apply(n) == node[n].applied < node[n].commit /\ Becomes(n, [node[n] EXCEPT !.applied = @ + 1])

Restart(n) == \E i \in 0 .. node[n].commit : Becomes(n, FromSnapshot(n, i))

Next ==
    \E n \in Names :
        \/ TimeOut(n) \/ Lead(n) \/ Propose(n, NoCommand, Members(n)) \/ Apply(n) \/ Restart(n)
        \/ \E c \in stood : Hear(n, c) \/ Vote(n, c)
        \/ \E other \in Names : Change(n, other)
        \/ \E i \in node[n].commit + 1 .. Len(node[n].log) : Commit(n, i) \/ Learn(n, i)
        \/ \E r \in reign : r.term = node[n].term /\ (Copy(n, r.log) \/ Truncate(n, r.log) \/ Install(n, r.log))

Within == \A n \in Names : node[n].term <= Terms /\ Len(node[n].log) <= Entries

OneLeaderInATerm == \A n, m \in Names : Leads(n) /\ Leads(m) /\ node[n].term = node[m].term => n = m
LeadersAreComplete ==
    \A n \in Names : Leads(n) /\ node[n].term > LastTerm(committed) => Agree(node[n].log, committed, Len(committed))
CommittedEntriesAgree == \A n \in Names : Agree(node[n].log, committed, node[n].commit)
====
