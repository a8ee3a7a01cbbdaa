"""Builds a Go package with a patched runtime, so that it runs in virtual time.

`--bin` names the directory of a main package, or its files, as in `--bin 'main.go store.go'`. Any further words are the
node's arguments. Set `GOFLAGS` for build tags.

upheld runs `go build -overlay` with patched copies of a few files of your toolchain's runtime. The patched runtime has
one thread. When no goroutine can run, it reports its next timer to the simulator, which is the `cooperative` time mode.
The first build compiles the standard library again. Go's build cache keeps the result, so later runs only link. If the
patches do not fit your version of Go, upheld says so, builds the package as usual, and runs it in real time. The same
plan gives the same run with the same source and the same version of Go.

- `time.Now`, `Sleep`, timers, tickers and `context` deadlines use the node's simulated clocks. Each reading takes one
  microsecond.
- The seed determines `math/rand`, `math/rand/v2`, `crypto/rand` and `os.Getpid`, and switches goroutines at operations
  on locks, channels, `sync.Map` and `sync/atomic`.
- A node often stalls for 1 ms, and then handles all messages and timers of that time at once. With `--concurrency 2n`
  or more, its clients often send together.
- The only environment variables are `GOMAXPROCS`, `GODEBUG`, `TZ=UTC` and `UPHELD_DISK`. Others would shift garbage
  collections. Files work as usual.

Limits:

- Goroutines do not switch between plain memory accesses, as in an unguarded `n++`, nor between two writes to a file,
  nor at atomic operations on `uintptr` and `unsafe.Pointer`.
- Requests are not aimed at timers, so a race between a handler and a ticker needs a high `--rate` and many runs.
- A goroutine that spins without blocking, such as `for !done {}`, hangs the node until `--step-timeout`. The run then
  restarts in real time.
- A node may have at most 64 MiB of unread input.
"""
