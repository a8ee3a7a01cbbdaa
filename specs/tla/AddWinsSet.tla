---- MODULE AddWinsSet ----
\* The TLA+ version of specs/protocols/add_wins_set.py.
EXTENDS Integers, FiniteSets
CONSTANTS Replicas, Adds, Removes
VARIABLES present, removed, seen, sent

Names == 1 .. Replicas
vars == <<present, removed, seen, sent>>

Init ==
    /\ present = [r \in Names |-> {}]
    /\ removed = [r \in Names |-> {}]
    /\ seen = [r \in Names |-> {}]
    /\ sent = {}

Updates(kind) == {u \in sent : u.is = kind}

See(r, u) ==
    LET gone == removed[r] \cup (IF u.is = "remove" THEN u.tags ELSE {})
        added == IF u.is = "add" THEN u.tags ELSE {}
    IN  /\ removed' = [removed EXCEPT ![r] = gone]
        /\ present' = [present EXCEPT ![r] = (@ \cup added) \ gone]
        /\ seen' = [seen EXCEPT ![r] = @ \cup {u}]
        /\ sent' = sent \cup {u}

Add(r) ==
    /\ Cardinality(Updates("add")) < Adds
    /\ See(r, [is |-> "add", tags |-> {Cardinality(Updates("add")) + 1}])

Remove(r) ==
    /\ Cardinality(Updates("remove")) < Removes
    /\ present[r] # {}
    /\ See(r, [is |-> "remove", tags |-> present[r]])

Receive(r, u) == u \notin seen[r] /\ See(r, u)

Next == \E r \in Names : Add(r) \/ Remove(r) \/ \E u \in sent : Receive(r, u)

Converged == \A r, s \in Names : seen[r] = seen[s] => present[r] = present[s]

AddWins ==
    \A r \in Names : \A u \in seen[r] :
        u.is = "add" => \A tag \in u.tags :
            tag \in present[r] \/ \E other \in seen[r] : other.is = "remove" /\ tag \in other.tags

RemovesTakeEffect == \A r \in Names : \A u \in seen[r] : u.is = "remove" => u.tags \cap present[r] = {}
====
