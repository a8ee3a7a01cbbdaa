---- MODULE PrimaryBackup ----
\* The TLA+ version of specs/protocols/primary_backup.py.
EXTENDS Integers, Sequences, FiniteSets
CONSTANTS Replicas, Writes
VARIABLES log, up, sent, answered, messages

Names == 1 .. Replicas
vars == <<log, up, sent, answered, messages>>
Primary == CHOOSE r \in up : \A other \in up : r <= other

Init ==
    /\ log = [r \in Names |-> <<>>]
    /\ up = Names
    /\ sent = 0
    /\ answered = {}
    /\ messages = {}

IsPrefix(short, long) == Len(short) <= Len(long) /\ SubSeq(long, 1, Len(short)) = short
Has(r, m) == [is |-> "copied", backup |-> r, primary |-> m.primary, log |-> m.log]

Write ==
    LET longer == Append(log[Primary], sent + 1)
    IN  /\ sent < Writes
        /\ sent' = sent + 1
        /\ log' = [log EXCEPT ![Primary] = longer]
        /\ messages' = messages \cup {[is |-> "copy", primary |-> Primary, log |-> longer]}
        /\ UNCHANGED <<up, answered>>

Copy(r, m) ==
    /\ m.is = "copy" /\ m.primary = Primary /\ r # Primary
    /\ log' = [log EXCEPT ![r] = IF IsPrefix(m.log, @) THEN @ ELSE m.log]
    /\ messages' = messages \cup {Has(r, m)}
    /\ UNCHANGED <<up, sent, answered>>

Answer(m) ==
    /\ m.is = "copy" /\ m.primary = Primary
    /\ \A r \in up \ {Primary} : Has(r, m) \in messages
    /\ answered' = answered \cup {m.log[Len(m.log)]}
    /\ UNCHANGED <<log, up, sent, messages>>

Crash(r) ==
    /\ Cardinality(up) > 1
    /\ up' = up \ {r}
    /\ UNCHANGED <<log, sent, answered, messages>>

Next ==
    \/ Write
    \/ \E r \in up : Crash(r)
    \/ \E m \in messages : Answer(m) \/ \E r \in up : Copy(r, m)

NoAnswerIsLost == \A w \in answered : \E i \in 1 .. Len(log[Primary]) : log[Primary][i] = w
====
