---- MODULE PartitionedRegister ----
\* The TLA+ version of specs/protocols/partitioned_register.py.
EXTENDS Integers, FiniteSets
CONSTANTS Nodes, Writes
VARIABLES copies, written, cut, response

Names == 1 .. Nodes
Refused == -1
NoResponse == [node |-> 0, value |-> 0]

Init == copies = [n \in Names |-> 0] /\ written = 0 /\ cut = {} /\ response = NoResponse

SideOf(n) == {m \in Names : (m \in cut) = (n \in cut)}
HasMajority(n) == 2 * Cardinality(SideOf(n)) > Nodes
Max(values) == CHOOSE v \in values : \A w \in values : v >= w
IsStale == response # NoResponse /\ response.value \notin {Refused, written}

Partition(c) == cut = {} /\ cut' = c /\ response' = NoResponse /\ UNCHANGED <<copies, written>>

Heal == cut # {} /\ cut' = {} /\ response' = NoResponse /\ UNCHANGED <<copies, written>>

Write(n) ==
    /\ written < Writes
    /\ written' = written + 1
    /\ copies' = [m \in Names |-> IF m \in SideOf(n) THEN written + 1 ELSE copies[m]]
    /\ response' = [node |-> n, value |-> written + 1]
    /\ UNCHANGED cut

Respond(n, v) == response' = [node |-> n, value |-> v] /\ UNCHANGED <<copies, written, cut>>

Read(n) == Respond(n, Max({copies[m] : m \in SideOf(n)}))

Refuse(n) == Respond(n, Refused)

\* The next-state relation if the nodes in `serving` serve requests.
Step(serving) ==
    \/ \E c \in (SUBSET (2 .. Nodes)) \ {{}} : Partition(c)
    \/ Heal
    \/ \E n \in serving : Write(n) \/ Read(n)
    \/ \E n \in Names \ serving : Refuse(n)
====
