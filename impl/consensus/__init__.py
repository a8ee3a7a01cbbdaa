"""Consensus protocols: Raft, Paxos and Multi-Paxos."""
