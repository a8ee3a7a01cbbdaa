# The site that `tox -e docs` builds. docs/reference.py generates some reference pages from the code.
site_name: upheld
site_description: A testing toolkit for distributed systems
use_directory_urls: false # so that pages also open from disk
theme:
  name: material
  font: false # web fonts would need a network
  features: [content.code.copy, navigation.sections, navigation.top, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: {icon: material/weather-night, name: dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: {icon: material/weather-sunny, name: light}
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          options:
            docstring_options: {warnings: false} # one entry may describe several attributes
            filters: ["!^_"]
            preload_modules: [msgspec]
            heading_level: 3
            members_order: source
            merge_init_into_class: true
            show_root_full_path: false
            show_root_heading: true
            show_source: false
hooks: [docs/reference.py]
exclude_docs: "*.py"
markdown_extensions:
  - admonition
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}
validation:
  nav: {omitted_files: warn}
  links: {anchors: warn, unrecognized_links: warn}
# The only table of contents. A nested list holds a page and, after it, its subpages.
nav:
  - Start here: index.md
  - Manual:
      - Run the suites: verify.md
      - Read a failure: first-failure.md
      - Debug a failure: debugging.md
      - A tour of the failure histories: failure-histories.md
      - Test from Python: python.md
      - Plug in a node: conformance.md
      - Write your own claims: node.md
      - Plug in a server: services.md
      - Test an application: applications.md
      - Start from a compose file: compose.md
      - Build a Raft: tutorial.md
  - Other tools:
      - Choosing how to plug in: choosing.md
      - pytest and CI: pytest.md
      - Distinct failures: failures.md
      - Servers:
          - Python services: python-services.md
          - Go servers: go-servers.md
          - Executables: executables.md
          - Real processes: servers.md
      - Other code:
          - Other languages: languages.md
          - Go with goroutines: goroutines.md
          - Test a Raft in Go: tutorial-go.md
          - Raft labs: suites/raft-labs.md
          - Maelstrom: maelstrom.md
          - Threads: stress.md
      - Histories:
          - Recording: recording.md
          - Formats: formats.md
          - Transactions and SQL: transactions.md
          - Your own models: models.md
          - Dependency graphs: graphs.md
      - Specifications:
          - Model checking: model-checking.md
          - Driving code: model-based-testing.md
          - Validating traces: trace-validation.md
  - Reference:
      - The guide:
          - guide/index.md
          - CAP theorem: guide/cap.md
          - Consensus algorithms: guide/consensus.md
          - Data replication: guide/replication.md
          - Sharding strategies: guide/sharding.md
          - Eventual consistency: guide/convergence.md
      - Suites:
          - suites/consensus.md
          - suites/raft-log.md
          - suites/stores.md
          - suites/sharding.md
          - suites/crdts.md
      - Verdicts and options: verdicts.md
      - Rules by command:
          - reference/index.md
          - reference/verdicts.md
          - reference/check-files.md
          - reference/kept-files.md
          - reference/check-inference.md
          - reference/check-versioned.md
          - reference/check-consistency.md
          - reference/run.md
          - reference/explanations.md
          - reference/plans.md
          - reference/scripts.md
          - reference/conform.md
          - reference/services.md
          - reference/service-commands.md
          - reference/compose.md
          - reference/grpc.md
          - reference/stress.md
          - reference/maelstrom.md
          - reference/exercise.md
          - reference/live.md
          - reference/live-faults.md
          - reference/sql.md
          - reference/spec.md
          - reference/spec-test.md
      - Consistency models: consistency.md
      - Faults: faults.md
      - JSON: json.md
      - Limits and platforms: limits.md
      - Glossary: glossary.md
      - Generated from the code:
          - reference/commands.md
          - reference/api.md
          - reference/systems.md
          - reference/claims.md
          - reference/suites.md
          - reference/mutants.md
          - reference/models.md
          - reference/consistency.md
          - reference/anomalies.md
          - reference/faults.md
          - reference/formats.md
          - reference/results.md
      - About:
          - Bugs in real software: bugs.md
          - Comparison: comparison.md
          - Performance: performance.md
          - Algorithms: algorithms.md
          - Extending: extending.md
