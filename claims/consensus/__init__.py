"""Claims about consensus: Raft, single-decree Paxos and Multi-Paxos."""
