---- MODULE AvailableRegister ----
\* The TLA+ version of specs/protocols/available_register.py.
EXTENDS PartitionedRegister

Next == Step(Names)

RequestsAreServed == response.value # Refused

StaleOnlyInPartition == IsStale => cut # {}
====
