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
          - docs
          - etcd-raft
          - executables
          - go
          - go-servers
          - isolation
          - libraries
          - live
          - loggers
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
      image: rust:1-bookworm
      options: --init --shm-size 2g ${{ matrix.environment == 'live' && '--privileged -v /tmp' || '' }}
    env:
      CARGO_PROFILE_RELEASE_OPT_LEVEL: "3"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends python3-dev python3-venv
      - run: apt-get install -y --no-install-recommends default-jdk-headless maven
        if: matrix.environment == 'libraries'
      - uses: actions/setup-go@v6
        if: contains(fromJSON('["differential", "etcd-raft", "go", "go-servers", "libraries", "loggers", "mbt"]'), matrix.environment)
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v6
        if: contains(fromJSON('["differential", "libraries", "mbt"]'), matrix.environment)
        with:
          node-version: "20"
      - uses: mamba-org/setup-micromamba@v2
        if: contains(fromJSON('["compose", "live", "postgres", "services", "windows"]'), matrix.environment)
        with:
          init-shell: none
      - run: python3 -m venv /opt/tox && /opt/tox/bin/pip install tox
      - run: /opt/tox/bin/tox -e ${{ matrix.environment }}

  # A job of its own, because macOS runs no containers. The tests that need Linux are skipped.
  go-macos:
    runs-on: macos-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.14"
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - run: python -m pip install tox
      - run: tox -e go
