# The site that `tox -e docs` builds. docs/reference.py generates the reference pages from the code.
site_name: upheld
site_description: A testing toolkit for distributed systems
use_directory_urls: false # so that pages also open from disk
theme:
  name: material
  font: false # web fonts would need a network
  features: [content.code.copy, navigation.indexes, navigation.sections, navigation.top, search.highlight]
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
nav:
  - Start: index.md
  - Tutorials:
      - first-failure.md
      - tutorial.md
      - refinement-tutorial.md
  - How-to guides:
      - files.md
      - interpretation.md
      - jepsen.md
      - versioned.md
      - isolation.md
      - sql.md
      - models.md
      - following.md
      - client.md
      - node.md
      - pytest.md
      - counterexamples.md
      - services.md
      - service-tutorial.md
      - service-environment.md
      - service-failures.md
      - programs.md
      - go.md
      - maelstrom-results.md
      - stress.md
      - stress-methods.md
      - hypothesis.md
      - stress-failures.md
      - servers.md
      - server-faults.md
      - remote-servers.md
      - exhaust.md
      - protocols.md
      - liveness.md
      - model-based-testing.md
      - logs.md
      - tla-and-quint.md
      - etcd-raft.md
      - generate.md
      - faults.md
      - campaigns.md
      - options.md
      - saved-runs.md
      - extending.md
  - Conformance suites:
      - conformance.md
      - suites/raft.md
      - suites/paxos.md
      - suites/linearizable-store.md
      - suites/primary-backup.md
      - suites/quorum-store.md
      - suites/causal-broadcast.md
      - suites/crdts.md
  - Background:
      - verdicts.md
      - limits.md
      - consistency.md
      - isolation-levels.md
      - determinism.md
      - guide.md
      - sharded-store.md
      - mutation-testing.md
      - algorithms.md
      - performance.md
      - comparison.md
  - Reference:
      - glossary.md
      - reference/api.md
      - reference/commands.md
      - reference/systems.md
      - reference/claims.md
      - reference/mutants.md
      - reference/models.md
      - reference/consistency.md
      - reference/anomalies.md
      - reference/faults.md
      - reference/formats.md
      - json.md
