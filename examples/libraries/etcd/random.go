package main

import (
	cryptorand "crypto/rand"
	"math/rand/v2"
)

// useRandom makes the library draw its election timeouts from a node's generator. It has no option for that, and reads
// crypto/rand. All nodes share the process, so each handler calls this first.
func useRandom(rng *rand.Rand) { cryptorand.Reader = randomReader{rng} }

type randomReader struct{ rng *rand.Rand }

func (r randomReader) Read(buffer []byte) (int, error) {
	for i := range buffer {
		buffer[i] = byte(r.rng.Uint32())
	}
	return len(buffer), nil
}
