// A skeleton for the CRDT suites: a state-based grow-only counter. Replace it with calls to your library.
//
//	upheld conform crdt-counter --bin examples/hosts/go/counter
package main

import "upheld"

func main() {
	upheld.ServeReplicas(map[string]any{"grow_only": true}, func(env *upheld.ReplicaEnv) *counter {
		return &counter{id: env.ID, counts: map[int]int{}}
	})
}

type counter struct {
	id     int
	counts map[int]int
}

func (c *counter) Add(amount int) { c.counts[c.id] += amount }

func (c *counter) Value() (total int) {
	for _, count := range c.counts {
		total += count
	}
	return total
}

// Merge makes the counter state-based. An operation-based CRDT returns an update from each edit, and has Apply instead.
func (c *counter) Merge(other *counter) {
	for id, count := range other.counts {
		c.counts[id] = max(c.counts[id], count)
	}
}

func (c *counter) Save() map[int]int { return c.counts }

func (c *counter) Load(counts map[int]int) { c.counts = counts }
