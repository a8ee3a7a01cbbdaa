---- MODULE TwoPhase ----
\* The TLA+ version of specs/protocols/two_phase.py.
EXTENDS Integers, FiniteSets
CONSTANT Managers
VARIABLES phase, decision, prepared, messages

Names == 1 .. Managers
vars == <<phase, decision, prepared, messages>>

Init ==
    /\ phase = [m \in Names |-> "working"]
    /\ decision = "none"
    /\ prepared = {}
    /\ messages = {}

Prepared(m) == [is |-> "prepared", manager |-> m]
Decision(what) == [is |-> what]

Prepare(m) ==
    /\ phase[m] = "working"
    /\ phase' = [phase EXCEPT ![m] = "prepared"]
    /\ messages' = messages \cup {Prepared(m)}
    /\ UNCHANGED <<decision, prepared>>

ChooseToAbort(m) ==
    /\ phase[m] = "working"
    /\ phase' = [phase EXCEPT ![m] = "aborted"]
    /\ UNCHANGED <<decision, prepared, messages>>

HearPrepared(m) ==
    /\ decision = "none"
    /\ Prepared(m) \in messages
    /\ prepared' = prepared \cup {m}
    /\ UNCHANGED <<phase, decision, messages>>

Decide(what) ==
    /\ decision = "none"
    /\ decision' = what
    /\ messages' = messages \cup {Decision(what)}
    /\ UNCHANGED <<phase, prepared>>

DecideToCommit == Cardinality(prepared) = Managers /\ Decide("commit")
DecideToAbort == Decide("abort")

Obey(m, what, end) ==
    /\ Decision(what) \in messages
    /\ phase[m] # end
    /\ phase' = [phase EXCEPT ![m] = end]
    /\ UNCHANGED <<decision, prepared, messages>>

Commit(m) == Obey(m, "commit", "committed")
Abort(m) == Obey(m, "abort", "aborted")

Next ==
    \/ DecideToCommit
    \/ DecideToAbort
    \/ \E m \in Names : Prepare(m) \/ ChooseToAbort(m) \/ HearPrepared(m) \/ Commit(m) \/ Abort(m)

Consistent == ~ \E m, n \in Names : phase[m] = "committed" /\ phase[n] = "aborted"

Fair(others) ==
    /\ WF_vars(DecideToCommit) /\ WF_vars(DecideToAbort)
    /\ \A m \in Names : WF_vars(Prepare(m)) /\ WF_vars(HearPrepared(m)) /\ WF_vars(Commit(m))
    /\ \A m \in others : WF_vars(Abort(m))

Spec == Init /\ [][Next]_vars /\ Fair(Names)
UnfairToAbort == Init /\ [][Next]_vars /\ Fair({})

Decided == []<>(\A m \in Names : phase[m] \in {"committed", "aborted"})
====
