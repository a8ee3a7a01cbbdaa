"""Consensus protocols: Raft, Paxos and Multi-Paxos.

Outside `paxos`, section and figure numbers refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus
Algorithm (Extended Version)", and "thesis" refers to Ongaro, "Consensus: Bridging Theory and Practice".
"""
