---- MODULE ConsistentRegister ----
\* The TLA+ version of specs/protocols/consistent_register.py.
EXTENDS PartitionedRegister

Next == Step({n \in Names : HasMajority(n)})

ReadsAreFresh == ~ IsStale

MajorityIsServed == response.value = Refused => ~ HasMajority(response.node)
====
