# Runs every named tox environment that ci.yml does not. tests/test_workflows.py checks that none is left out.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tox:
    strategy:
      fail-fast: false
      matrix:
        environment:
          - applications
          - browser
          - cap
          - causal
          - claims
          - compose
          - consensus
          - convergence
          - crdts
          - differential
          - django
          - docs
          - etcd-raft
          - executables
          - go
          - go-servers
          - hypothesis
          - isolation
          - libraries
          - live
          - loggers
          - long
          - mbt
          - mechanical
          - models
          - postgres
          - races
          - replication
          - services
          - sharding
          - stored
          - tlc
          - windows
          - zoo
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # applications, browser, compose, executables, live, postgres and windows install Debian's packages as root,
    # and live also creates network namespaces.
    # Its power losses need a volume, because overlayfs does not show which data is unsynced.
    container:
      image: python:3.15-bookworm
      options: --init --shm-size 2g ${{ matrix.environment == 'live' && '--privileged -v /tmp' || '' }}
    env:
      CARGO_PROFILE_RELEASE_OPT_LEVEL: "3"
      # causal, differential, hypothesis and isolation draw a fresh seed, and print it. UPHELD_SEED repeats their run.
      UPHELD_HYPOTHESIS: ">=0" # the newest release, in place of the pinned one
      UPHELD_SCALE: ${{ matrix.environment == 'hypothesis' && 5 || 100 }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: |
          curl --fail --silent --show-error https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain 1.100
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - run: apt-get update
      - uses: actions/setup-java@v6
        if: contains(fromJSON('["executables", "libraries"]'), matrix.environment)
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-go@v7
        if: contains(fromJSON('["etcd-raft", "go", "go-servers", "libraries", "loggers", "long", "mbt"]'), matrix.environment)
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-node@v7
        if: contains(fromJSON('["executables", "libraries", "long", "mbt"]'), matrix.environment)
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
        if: contains(fromJSON('["compose", "django", "live", "postgres", "windows"]'), matrix.environment)
        with:
          init-shell: none
      - run: |
          curl --fail --silent --show-error https://archive.apache.org/dist/maven/maven-3/3.10.3/binaries/apache-maven-3.10.3-bin.tar.gz | tar -xz -C /opt
          echo /opt/apache-maven-3.10.3/bin >> "$GITHUB_PATH"
        if: matrix.environment == 'libraries'
      - run: python -m pip install tox
      - run: tox -e ${{ matrix.environment }}

  # A job of its own, because macOS runs no containers. The tests that need Linux are skipped.
  go-macos:
    runs-on: macos-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - run: python -m pip install tox
      - run: tox -e go
