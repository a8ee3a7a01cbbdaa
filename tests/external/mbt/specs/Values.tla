------------------------------- MODULE Values -------------------------------
\* Every kind of value that TLC prints, parallel edges, a self-loop, and a state outside the constraint.
EXTENDS Integers
CONSTANT Node
VARIABLES count, value

Init ==
    /\ count \in 0..1
    /\ value = [text |-> "a \"b\" \\n\n/\\ c = <<", range |-> -1..1, empty |-> <<{}, <<>>>>, pairs |-> {<<Node, TRUE>>},
                byNumber |-> [i \in 0..1 |-> [j \in 1..2 |-> i - j]], byNode |-> [n \in {Node} |-> SUBSET {1}]]

Add(amount, note) == count' = count + 1 /\ UNCHANGED value
Wait == UNCHANGED <<count, value>>
Next == Wait \/ \E amount \in 1..2 : Add(amount, "x, \"y\")")

Bounded == count < 3
=============================================================================
