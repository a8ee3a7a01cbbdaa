---------------------------- MODULE RecordedJobs ----------------------------
\* Jobs with a variable that records the last step.
EXTENDS Jobs
VARIABLE last

RecordedInit == Init /\ last = [action |-> "Init"]

RecordedNext ==
    \/ \E job \in JobIds : Submit(job) /\ last' = [action |-> "Submit", job |-> job]
    \/ \E worker \in Workers :
        \/ Claim(worker) /\ last' = [action |-> "Claim", worker |-> worker]
        \/ Finish(worker) /\ last' = [action |-> "Finish", worker |-> worker]
        \/ Release(worker) /\ last' = [action |-> "Release", worker |-> worker]
=============================================================================
