-------------------------------- MODULE Jobs --------------------------------
\* A bounded job queue. A worker claims the oldest job, and then finishes it or puts it back at the front.
EXTENDS Naturals, Sequences, TLC
CONSTANTS Workers, JobIds
VARIABLES capacity, waiting, running, done

Range(f) == {f[x] : x \in DOMAIN f}
Without(f, key) == [x \in DOMAIN f \ {key} |-> f[x]]

Init == capacity \in 1..2 /\ waiting = <<>> /\ running = <<>> /\ done = {}

Submit(job) ==
    /\ job \notin Range(waiting) \cup Range(running) \cup done
    /\ Len(waiting) < capacity
    /\ waiting' = Append(waiting, job)
    /\ UNCHANGED <<capacity, running, done>>

Claim(worker) ==
    /\ worker \notin DOMAIN running /\ waiting # <<>>
    /\ running' = running @@ (worker :> Head(waiting))
    /\ waiting' = Tail(waiting)
    /\ UNCHANGED <<capacity, done>>

Finish(worker) ==
    /\ worker \in DOMAIN running
    /\ done' = done \cup {running[worker]}
    /\ running' = Without(running, worker)
    /\ UNCHANGED <<capacity, waiting>>

Release(worker) ==
    /\ worker \in DOMAIN running
    /\ waiting' = <<running[worker]>> \o waiting
    /\ running' = Without(running, worker)
    /\ UNCHANGED <<capacity, done>>

Next ==
    \/ \E job \in JobIds : Submit(job)
    \/ \E worker \in Workers : Claim(worker) \/ Finish(worker) \/ Release(worker)
=============================================================================
