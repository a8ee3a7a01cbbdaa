"""The suite for a partitioning function, such as a consistent hash ring.

The function never runs in upheld's own process, whose hash seed is arbitrary. Each of the two simulated nodes is a child
process with a fixed hash seed (`processes`), so a function that depends on it is refuted by a run that replays exactly.

The processes, shown as `n1` and `n2`, differ in their hash seeds and their seeds of `random`. Other sources of
randomness are reported as nondeterminism.

Each run draws 1 to 5 nodes, with names such as `11`, `node11` or `10.0.0.11:6379`, and a family of keys: sequential
ids, anagrams, or paths with a shared prefix. Three nodes join and two leave, and a node that joins may have been a
member. Finally the remaining nodes are added to a new ring in the opposite order.

The setting `keys` is the number of keys, from 1,000 to 100,000, and `imbalance` must be below 4. The suite adds an
allowance for sampling, which is exceeded by chance with a probability of about 10^-6. With 8 nodes it is 35% of a
share, or 7% with 100,000 keys. The shares of a ring with v points per node have a standard deviation of about
1/sqrt(v), so use an `imbalance` of at least 5/sqrt(v).

A program in another language answers the request `locate` (`nodes`, `keys`) with a `result` whose `value` lists the
owner of each key. To test a library's joins and leaves, keep the ring between requests: if `nodes` has gained a last
element or lost one, add or remove that node, and otherwise build a new ring.
"""
