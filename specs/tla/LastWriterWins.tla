---- MODULE LastWriterWins ----
\* The TLA+ version of specs/protocols/last_writer_wins.py.
EXTENDS Integers, FiniteSets
CONSTANTS Primaries, Writes, Times
VARIABLES stamp, seen, sent

Names == 1 .. Primaries

Init ==
    /\ stamp = [p \in Names |-> [time |-> 0, primary |-> 0]]
    /\ seen = [p \in Names |-> {}]
    /\ sent = {}

Wins(new, old) == new.time > old.time \/ (new.time = old.time /\ new.primary > old.primary)

ApplyWrite(p, w) ==
    /\ stamp' = [stamp EXCEPT ![p] = IF Wins(w.stamp, @) THEN w.stamp ELSE @]
    /\ seen' = [seen EXCEPT ![p] = @ \cup {w}]
    /\ sent' = sent \cup {w}

Write(p, now) ==
    LET time == IF now > stamp[p].time THEN now ELSE stamp[p].time + 1
    IN  /\ Cardinality(sent) < Writes
        /\ ApplyWrite(p, [stamp |-> [time |-> time, primary |-> p], overwrites |-> stamp[p]])

Receive(p, w) == w \notin seen[p] /\ ApplyWrite(p, w)

Next == \E p \in Names : (\E now \in 1 .. Times : Write(p, now)) \/ (\E w \in sent : Receive(p, w))

Converged == \A p, q \in Names : seen[p] = seen[q] => stamp[p] = stamp[q]

OverwrittenValuesAreGone == \A p \in Names : \A w \in seen[p] : w.overwrites # stamp[p]
====
