"""A leaderless key-value store with read and write quorums."""
