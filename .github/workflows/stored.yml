# Recomputes the stored results. A change in a checker or the harness can alter them without marking them as stale.
name: Stored results

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stored:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    env:
      UPHELD_ENGINE: native # fail if the Rust core was not built
      CARGO_PROFILE_RELEASE_OPT_LEVEL: "3"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.14"
      - run: python -m pip install tox
      - run: tox -e stored
