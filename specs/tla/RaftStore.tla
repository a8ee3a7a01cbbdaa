---- MODULE RaftStore ----
\* The TLA+ version of specs/protocols/raft_store.py. Values and results are numbers: 0 is none, and a cas returns 1 or 0.
EXTENDS Integers, Sequences
CONSTANTS Nodes, Terms, Entries, Clients
VARIABLES node, committed, stood, reign, votes, stored, client

Raft == INSTANCE RaftLog WITH Founders <- Nodes
raft == <<node, committed, stood, reign, votes, stored>>
Asks(c) == <<"put", "get", "cas", "delete">>[((c - 1) % 4) + 1]

Init == Raft!Init /\ client = [c \in 1 .. Clients |-> [phase |-> "idle", result |-> 0]]

Counts(log, i) == log[i].command # Raft!NoCommand /\ \A j \in 1 .. i - 1 : log[j].command # log[i].command

RECURSIVE ValueAfter(_, _)
ValueAfter(log, i) ==
    IF i = 0 THEN 0
    ELSE IF ~Counts(log, i) THEN ValueAfter(log, i - 1)
    ELSE CASE Asks(log[i].command) = "put" -> 1
           [] Asks(log[i].command) = "delete" -> 0
           [] OTHER -> IF ValueAfter(log, i - 1) = 1 THEN 2 ELSE ValueAfter(log, i - 1)

Goes(c, from, to, result) ==
    /\ client[c].phase = from
    /\ client' = [client EXCEPT ![c] = [phase |-> to, result |-> result]]
    /\ UNCHANGED raft

Write(n, c) == Asks(c) # "get" /\ client[c].phase # "idle" /\ Raft!Propose(n, c, Raft!Members(n)) /\ UNCHANGED client

Acknowledge(n, c) ==
    \E i \in 1 .. node[n].applied :
        /\ node[n].log[i].command = c /\ Counts(node[n].log, i)
        /\ Goes(c, "invoked", "completed", IF Asks(c) = "cas" /\ ValueAfter(node[n].log, i - 1) = 1 THEN 1 ELSE 0)

Read(n, c) ==
    /\ Asks(c) = "get" /\ Raft!HasCommitted(n)
    /\ Raft!IsMajority({m \in Raft!Names : node[m].term <= node[n].term}, n)
    /\ Goes(c, "invoked", "done", ValueAfter(node[n].log, node[n].commit))

Next ==
    \/ Raft!Next /\ UNCHANGED client
    \/ \E c \in 1 .. Clients :
        \/ Goes(c, "idle", "invoked", 0) \/ Goes(c, "done", "completed", client[c].result)
        \/ \E n \in Raft!Names : Write(n, c) \/ Acknowledge(n, c) \/ Read(n, c)

Within == Raft!Within
OneLeaderInATerm == Raft!OneLeaderInATerm
LeadersAreComplete == Raft!LeadersAreComplete
CommittedEntriesAgree == Raft!CommittedEntriesAgree
====
