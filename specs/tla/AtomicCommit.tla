---- MODULE AtomicCommit ----
\* The TLA+ version of specs/protocols/atomic_commit.py.
EXTENDS Integers
CONSTANT Managers
VARIABLE phase

Names == 1 .. Managers
vars == phase

Init == phase = [m \in Names |-> "working"]

Prepare(m) == phase[m] = "working" /\ phase' = [phase EXCEPT ![m] = "prepared"]

Commit(m) ==
    /\ phase[m] = "prepared"
    /\ \A other \in Names : phase[other] \in {"prepared", "committed"}
    /\ phase' = [phase EXCEPT ![m] = "committed"]

Abort(m) ==
    /\ phase[m] \in {"working", "prepared"}
    /\ \A other \in Names : phase[other] # "committed"
    /\ phase' = [phase EXCEPT ![m] = "aborted"]

Next == \E m \in Names : Prepare(m) \/ Commit(m) \/ Abort(m)

Consistent == ~ \E m, n \in Names : phase[m] = "committed" /\ phase[n] = "aborted"
====
