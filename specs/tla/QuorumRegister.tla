---- MODULE QuorumRegister ----
\* The TLA+ version of specs/protocols/quorum_register.py.
EXTENDS Integers, FiniteSets
CONSTANTS Replicas, Readers, Writes
VARIABLES kept, written, isWriting, known, sent, phase, heard, value, due

Names == 1 .. Replicas
writing == <<written, isWriting>>
reading == <<phase, heard, value, due>>
vars == <<kept, writing, known, sent, reading>>

Init ==
    /\ kept = [r \in Names |-> 0]
    /\ written = 0 /\ isWriting = FALSE /\ known = 0 /\ sent = {}
    /\ phase = [n \in 1 .. Readers |-> "idle"]
    /\ heard = [n \in 1 .. Readers |-> {}]
    /\ value = [n \in 1 .. Readers |-> 0]
    /\ due = [n \in 1 .. Readers |-> 0]

IsQuorum(some) == 2 * Cardinality(some) > Replicas
IsKept(v) == IsQuorum({r \in Names : kept[r] >= v})
Later(v, w) == IF v > w THEN v ELSE w

BeginWrite ==
    /\ ~ isWriting /\ written < Writes
    /\ written' = written + 1 /\ isWriting' = TRUE /\ sent' = sent \cup {written + 1}
    /\ UNCHANGED <<kept, known, reading>>

Store(r, v) ==
    /\ v > kept[r]
    /\ kept' = [kept EXCEPT ![r] = v]
    /\ UNCHANGED <<writing, known, sent, reading>>

EndWrite ==
    /\ isWriting /\ IsKept(written)
    /\ isWriting' = FALSE /\ known' = Later(known, written)
    /\ UNCHANGED <<kept, written, sent, reading>>

BeginRead(n) ==
    /\ phase[n] = "idle"
    /\ phase' = [phase EXCEPT ![n] = "asking"]
    /\ due' = [due EXCEPT ![n] = known]
    /\ UNCHANGED <<kept, writing, known, sent, heard, value>>

Hear(n, r) ==
    /\ phase[n] = "asking" /\ r \notin heard[n]
    /\ heard' = [heard EXCEPT ![n] = @ \cup {r}]
    /\ value' = [value EXCEPT ![n] = Later(@, kept[r])]
    /\ UNCHANGED <<kept, writing, known, sent, phase, due>>

WriteBack(n) ==
    /\ phase[n] = "asking" /\ IsQuorum(heard[n])
    /\ phase' = [phase EXCEPT ![n] = "storing"]
    /\ sent' = sent \cup {value[n]}
    /\ UNCHANGED <<kept, writing, known, heard, value, due>>

EndRead(n) ==
    /\ phase[n] = "storing" /\ IsKept(value[n])
    /\ phase' = [phase EXCEPT ![n] = "done"]
    /\ known' = Later(known, value[n])
    /\ UNCHANGED <<kept, writing, sent, heard, value, due>>

Next ==
    \/ BeginWrite \/ EndWrite
    \/ \E r \in Names : \E v \in sent : Store(r, v)
    \/ \E n \in 1 .. Readers : BeginRead(n) \/ WriteBack(n) \/ EndRead(n) \/ \E r \in Names : Hear(n, r)

ReadsAreFresh == \A n \in 1 .. Readers : phase[n] = "done" => value[n] >= due[n]
====
