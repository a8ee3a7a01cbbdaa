"""Safety and liveness checkers for traces of consensus protocols: Raft, Paxos and replicated state machines."""
