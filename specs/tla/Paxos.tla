---- MODULE Paxos ----
\* The TLA+ version of specs/protocols/paxos.py.
EXTENDS Integers, FiniteSets
CONSTANTS Acceptors, Values, Ballots
VARIABLES promised, votes, messages

Names == 1 .. Acceptors
Quorums == {q \in SUBSET Names : 2 * Cardinality(q) > Acceptors}
vars == <<promised, votes, messages>>

Init ==
    /\ promised = [a \in Names |-> 0]
    /\ votes = [a \in Names |-> [ballot |-> 0, value |-> 0]]
    /\ messages = {}

Prepare(b) ==
    /\ messages' = messages \cup {[is |-> "prepare", ballot |-> b]}
    /\ UNCHANGED <<promised, votes>>

Promise(a, b) ==
    /\ [is |-> "prepare", ballot |-> b] \in messages
    /\ b > promised[a]
    /\ promised' = [promised EXCEPT ![a] = b]
    /\ messages' = messages \cup {[is |-> "promise", by |-> a, ballot |-> b, vote |-> votes[a]]}
    /\ UNCHANGED votes

\* The values that a quorum allows: any value if it has not voted, otherwise that of its latest vote.
Allows(quorum, b, v) ==
    LET heard == {m \in messages : m.is = "promise" /\ m.ballot = b /\ m.by \in quorum}
    IN  /\ {m.by : m \in heard} = quorum
        /\ \E last \in heard :
            /\ \A m \in heard : m.vote.ballot <= last.vote.ballot
            /\ last.vote.ballot = 0 \/ last.vote.value = v

Propose(b, v) ==
    /\ ~ \E m \in messages : m.is = "propose" /\ m.ballot = b
    /\ \E quorum \in Quorums : Allows(quorum, b, v)
    /\ messages' = messages \cup {[is |-> "propose", ballot |-> b, value |-> v]}
    /\ UNCHANGED <<promised, votes>>

Accept(a, b, v) ==
    /\ [is |-> "propose", ballot |-> b, value |-> v] \in messages
    /\ b >= promised[a]
    /\ promised' = [promised EXCEPT ![a] = b]
    /\ votes' = [votes EXCEPT ![a] = [ballot |-> b, value |-> v]]
    /\ messages' = messages \cup {[is |-> "accepted", by |-> a, ballot |-> b, value |-> v]}

Next ==
    \E b \in 1 .. Ballots :
        \/ Prepare(b)
        \/ \E a \in Names : Promise(a, b)
        \/ \E v \in 1 .. Values : Propose(b, v) \/ \E a \in Names : Accept(a, b, v)

IsChosen(v) ==
    \E b \in 1 .. Ballots, quorum \in Quorums :
        \A a \in quorum : [is |-> "accepted", by |-> a, ballot |-> b, value |-> v] \in messages

OneValueIsChosen == \A v, w \in 1 .. Values : IsChosen(v) /\ IsChosen(w) => v = w
====
