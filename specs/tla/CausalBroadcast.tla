---- MODULE CausalBroadcast ----
\* The TLA+ version of specs/protocols/causal_broadcast.py.
EXTENDS Integers, FiniteSets
CONSTANTS Processes, Messages
VARIABLES delivered, sent

Names == 1 .. Processes
vars == <<delivered, sent>>

Init == delivered = [p \in Names |-> {}] /\ sent = {}

Clock(p) == [q \in Names |-> Cardinality({m \in delivered[p] : m.sender = q})]

Send(p) ==
    LET message == [sender |-> p, clock |-> [Clock(p) EXCEPT ![p] = @ + 1]]
    IN  /\ Clock(p)[p] < Messages
        /\ delivered' = [delivered EXCEPT ![p] = @ \cup {message}]
        /\ sent' = sent \cup {message}

Deliver(p, m) ==
    /\ m \notin delivered[p]
    /\ m.clock[m.sender] = Clock(p)[m.sender] + 1
    /\ \A q \in Names \ {m.sender} : m.clock[q] <= Clock(p)[q]
    /\ delivered' = [delivered EXCEPT ![p] = @ \cup {m}]
    /\ UNCHANGED sent

Next == \E p \in Names : Send(p) \/ \E m \in sent : Deliver(p, m)

InCausalOrder ==
    \A p \in Names : \A m \in delivered[p] : \A earlier \in sent :
        earlier.clock[earlier.sender] <= m.clock[earlier.sender] => earlier \in delivered[p]

Spec == Init /\ [][Next]_vars /\ \A p \in Names : WF_vars(\E m \in sent : Deliver(p, m))
UnfairToDeliver == Init /\ [][Next]_vars

Everywhere == []<>(\A p \in Names : delivered[p] = sent)
====
