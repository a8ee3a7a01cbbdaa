---- MODULE RaftMembers ----
\* The TLA+ version of specs/protocols/raft_members.py.
EXTENDS Integers, Sequences, FiniteSets
CONSTANTS Founders, Joiners, Terms, Entries, Messages
VARIABLES node, messages, reigns

Names == 1 .. Founders + Joiners
Nobody == 0
Unheard == -1
Max(a, b) == IF a > b THEN a ELSE b
Min(a, b) == IF a < b THEN a ELSE b
Greatest(numbers) == CHOOSE a \in numbers : \A b \in numbers : a >= b

Blank == [kind |-> "none", term |-> 0, sender |-> Nobody, to |-> Nobody, index |-> 0, indexTerm |-> 0,
          entries |-> 0, commit |-> 0, refuses |-> FALSE, hint |-> 0]
From(n, kind, to) == [Blank EXCEPT !.kind = kind, !.term = node[n].term, !.sender = n, !.to = to]

Init ==
    /\ node = [n \in Names |->
        [term |-> 0, vote |-> Nobody, role |-> "follower", log |-> <<>>, commit |-> 0, applied |-> 0, members |-> {},
         votes |-> {}, stored |-> [m \in Names |-> Unheard], taken |-> <<>>, last |-> Blank]]
    /\ messages = {}
    /\ reigns = <<>>

UpTo(log, i) == SubSeq(log, 1, Min(i, Len(log)))
TermAt(log, i) == IF i \in DOMAIN log THEN log[i].term ELSE 0
LastTerm(log) == TermAt(log, Len(log))
ChangesIn(log, first, last) == {i \in first .. last : log[i].joins # Nobody \/ log[i].leaves # Nobody}
Unapplied(n) == ChangesIn(node[n].log, node[n].applied + 1, node[n].commit)
StoredBy(n, m) == Max(0, node[n].stored[m])
Leads(n) == node[n].role = "leader"

Becomes(n, new) == node' = [node EXCEPT ![n] = new] /\ UNCHANGED <<messages, reigns>>
Sends(n, new, m) == node' = [node EXCEPT ![n] = [new EXCEPT !.last = m]] /\ messages' = messages \cup {m}
Says(n, new, m) == Sends(n, new, m) /\ UNCHANGED reigns

Found(n) ==
    LET first == [f \in 1 .. Founders |-> [term |-> 1, joins |-> f, leaves |-> Nobody]]
        known == Cardinality(node[n].members)
    IN  /\ n <= Founders /\ known < Founders
        /\ node[n].term = 1 /\ node[n].applied = 0 /\ node[n].log \in {<<>>, first}
        /\ Becomes(n, [node[n] EXCEPT !.log = first, !.commit = Founders, !.members = 1 .. known + 1])

Follow(n) ==
    \/ Becomes(n, [node[n] EXCEPT !.role = "follower"])
    \/ \E t \in {node[n].last.term} \cup (IF node[n].log = <<>> THEN {1} ELSE {}) :
        t > node[n].term /\ Becomes(n, [node[n] EXCEPT !.term = t, !.vote = Nobody, !.role = "follower"])

TimeOut(n) ==
    /\ ~Leads(n) /\ n \in node[n].members /\ Unapplied(n) = {}
    /\ Becomes(n, [node[n] EXCEPT !.term = @ + 1, !.vote = n, !.role = "candidate", !.votes = {}])

Ask(n, voter) ==
    /\ node[n].role = "candidate"
    /\ Says(n, node[n], IF voter = n THEN From(n, "vote", n)
                        ELSE [From(n, "ask", voter) EXCEPT !.index = Len(node[n].log), !.indexTerm = LastTerm(node[n].log)])

Vote(n) ==
    LET m == node[n].last
    IN  /\ m.kind = "ask" /\ m.term = node[n].term
        /\ \/ Says(n, node[n], [From(n, "vote", m.sender) EXCEPT !.refuses = TRUE])
           \/ /\ node[n].vote \in {Nobody, m.sender}
              /\ m.indexTerm >= LastTerm(node[n].log)
              /\ m.indexTerm = LastTerm(node[n].log) => m.index >= Len(node[n].log)
              /\ Says(n, [node[n] EXCEPT !.vote = m.sender], From(n, "vote", m.sender))

Hear(m) ==
    LET me == node[m.to]
        Counts(kind, role) == m.kind = kind /\ me.role = role /\ m.term = me.term /\ m.sender \in me.members /\ ~m.refuses
    IN  Becomes(m.to, [me EXCEPT !.last = m,
                                 !.votes = IF Counts("vote", "candidate") THEN @ \cup {m.sender} ELSE @,
                                 !.stored[m.sender] = IF Counts("appended", "leader") THEN Max(@, m.index) ELSE @])

Lead(n) ==
    /\ node[n].role = "candidate" /\ 2 * Cardinality(node[n].votes) > Cardinality(node[n].members)
    /\ node' = [node EXCEPT ![n].role = "leader", ![n].taken = <<>>,
                            ![n].stored = [m \in Names |-> IF m = n THEN Len(node[n].log) ELSE Unheard]]
    /\ reigns' = Append(reigns, [term |-> node[n].term, log |-> node[n].log])
    /\ UNCHANGED messages

Take(n) ==
    LET all == node[n].log \o node[n].taken
        Takes(joins, leaves) ==
            Becomes(n, [node[n] EXCEPT !.taken = Append(@, [term |-> node[n].term, joins |-> joins, leaves |-> leaves])])
    IN  \/ Takes(Nobody, Nobody)
        \/ ChangesIn(all, node[n].applied + 1, Len(all)) = {} /\ \E m \in Names : Takes(m, Nobody) \/ Takes(Nobody, m)

Has(n, to, i) == [From(n, "appended", to) EXCEPT !.index = i]

Store(n) ==
    LET log == node[n].log \o node[n].taken
    IN  /\ node[n].taken # <<>>
        /\ Sends(n, [node[n] EXCEPT !.log = log, !.taken = <<>>], Has(n, n, Len(log)))
        /\ reigns' = [r \in DOMAIN reigns |-> IF reigns[r].term = node[n].term THEN [reigns[r] EXCEPT !.log = log] ELSE reigns[r]]

Send(n, to) ==
    \E i \in StoredBy(n, to) .. Len(node[n].log) : \E count \in 0 .. Len(node[n].log) - i :
        Says(n, node[n], [From(n, "append", to) EXCEPT
            !.index = i, !.indexTerm = TermAt(node[n].log, i), !.entries = count, !.commit = node[n].commit])

Beat(n, to) == Says(n, node[n], [From(n, "beat", to) EXCEPT !.commit = Min(node[n].commit, StoredBy(n, to))])

TakeOver(n, m) ==
    LET log == node[n].log
        end == m.index + m.entries
        sent == reigns[CHOOSE r \in DOMAIN reigns : reigns[r].term = m.term].log
        hasAll == end <= Len(log) /\ \A i \in m.index + 1 .. end : log[i] = sent[i]
        hint == Greatest({i \in 0 .. Min(m.index, Len(log)) : TermAt(log, i) <= m.indexTerm})
    IN  IF m.index < node[n].commit THEN Says(n, node[n], Has(n, m.sender, node[n].commit))
        ELSE IF m.index > Len(log) \/ TermAt(log, m.index) # m.indexTerm
        THEN Says(n, node[n], [Has(n, m.sender, m.index) EXCEPT !.refuses = TRUE, !.hint = hint, !.indexTerm = TermAt(log, hint)])
        ELSE Says(n, [node[n] EXCEPT !.log = IF hasAll THEN @ ELSE UpTo(@, m.index) \o SubSeq(sent, m.index + 1, end),
                                     !.commit = Max(@, Min(m.commit, end))], Has(n, m.sender, end))

Answer(n) ==
    LET m == node[n].last
    IN  /\ m.kind \in {"append", "beat"}
        /\ \/ m.term < node[n].term /\ Says(n, node[n], Has(n, m.sender, 0))
           \/ /\ m.term = node[n].term /\ node[n].role = "follower"
              /\ IF m.kind = "append" THEN TakeOver(n, m)
                 ELSE /\ m.commit <= Len(node[n].log)
                      /\ Says(n, [node[n] EXCEPT !.commit = Max(@, m.commit)], From(n, "alive", m.sender))

Commit(n) ==
    LET Holders(i) == {m \in node[n].members : StoredBy(n, m) >= i}
        most == Greatest({0} \cup {i \in DOMAIN node[n].log : 2 * Cardinality(Holders(i)) > Cardinality(node[n].members)})
    IN  most > node[n].commit /\ TermAt(node[n].log, most) = node[n].term /\ Becomes(n, [node[n] EXCEPT !.commit = most])

Apply(n) ==
    \E i \in Unapplied(n) :
        LET change == node[n].log[i]
        IN  /\ \A j \in Unapplied(n) : i <= j
            /\ Becomes(n, [node[n] EXCEPT !.applied = i,
                    !.members = (@ \cup {change.joins}) \ {Nobody, change.leaves},
                    !.stored = [m \in Names |-> IF m = change.leaves THEN Unheard ELSE @[m]]])

Next ==
    \/ \E m \in messages : Hear(m)
    \/ \E n \in Names :
        \/ Found(n) \/ Follow(n) \/ TimeOut(n) \/ Vote(n) \/ Lead(n) \/ Answer(n) \/ Apply(n)
        \/ \E voter \in node[n].members : Ask(n, voter)
        \/ Leads(n) /\ (Take(n) \/ Store(n) \/ Commit(n) \/ \E to \in node[n].members \ {n} : Send(n, to) \/ Beat(n, to))

Within ==
    /\ Cardinality(messages) <= Messages
    /\ \A n \in Names : node[n].term <= Terms /\ Len(node[n].log) + Len(node[n].taken) <= Founders + Entries

HasCommitted(log, n) == UpTo(log, node[n].commit) = UpTo(node[n].log, node[n].commit)
OneLeaderInATerm == \A r, s \in DOMAIN reigns : reigns[r].term = reigns[s].term => r = s
CommittedEntriesAgree == \A n, m \in Names : node[n].commit <= node[m].commit => HasCommitted(node[m].log, n)
LeadersAreComplete ==
    \A r \in DOMAIN reigns :
        (\A s \in DOMAIN reigns : reigns[s].term <= reigns[r].term) => \A n \in Names : HasCommitted(reigns[r].log, n)
====
