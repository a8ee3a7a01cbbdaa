---- MODULE ShardMove ----
\* The TLA+ version of specs/protocols/shard_move.py. A read changes nothing, so it is a stuttering step.
EXTENDS Integers, FiniteSets
CONSTANTS Nodes, Writes, Moves
VARIABLES epoch, owners, data, written, sent

Names == 1 .. Nodes

Init ==
    /\ epoch = [n \in Names |-> 0]
    /\ owners = {1}
    /\ data = [n \in Names |-> {}]
    /\ written = {} /\ sent = {}

IsTaken(h) == epoch[h.target] >= h.epoch

Write(n, w) ==
    /\ n \in owners /\ w \notin written
    /\ data' = [data EXCEPT ![n] = @ \cup {w}]
    /\ written' = written \cup {w}
    /\ UNCHANGED <<epoch, owners, sent>>

BeginMove(s, t) ==
    /\ s \in owners /\ s # t /\ Cardinality(sent) < Moves
    /\ epoch' = [epoch EXCEPT ![s] = @ + 1]
    /\ owners' = owners \ {s}
    /\ sent' = sent \cup {[source |-> s, target |-> t, epoch |-> epoch[s] + 1, data |-> data[s]]}
    /\ UNCHANGED <<data, written>>

Take(h) ==
    /\ ~ IsTaken(h)
    /\ epoch' = [epoch EXCEPT ![h.target] = h.epoch]
    /\ owners' = owners \cup {h.target}
    /\ data' = [data EXCEPT ![h.target] = h.data]
    /\ UNCHANGED <<written, sent>>

EndMove(h) ==
    /\ IsTaken(h)
    /\ data' = [data EXCEPT ![h.source] = IF epoch[h.source] > h.epoch THEN @ ELSE {}]
    /\ UNCHANGED <<epoch, owners, written, sent>>

Next ==
    \/ \E n \in Names : \E w \in 1 .. Writes : Write(n, w)
    \/ \E s, t \in Names : BeginMove(s, t)
    \/ \E h \in sent : Take(h) \/ EndMove(h)

OneOwner == Cardinality(owners) <= 1

NoWriteIsLost == (\E n \in Names : data[n] = written) /\ (\A n \in owners : data[n] = written)
====
