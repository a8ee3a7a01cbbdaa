"""Builds a Go package with a patched runtime, so that it runs in virtual time.

It runs `go build -overlay` with patched copies of a few files of the toolchain's runtime. The patched runtime has one
thread. When no goroutine can run, it reports its next timer to the simulator, which is the `cooperative` time mode.

See docs/reference/maelstrom.md.
"""
