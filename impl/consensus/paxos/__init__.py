"""Single-decree Paxos, and a store replicated with Multi-Paxos. Section numbers refer to "Paxos Made Simple"."""
