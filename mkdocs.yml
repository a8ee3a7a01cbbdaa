# The site that `tox -e docs` builds. docs/reference.py adds the pages of the reference, printed from the registries.
site_name: upheld
site_description: Does a distributed system do what it claims?
use_directory_urls: false # pages open from a disk, too
theme:
  name: material
  font: false # fonts would come from elsewhere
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
plugins: [search]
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
  - Learn:
      - first-failure.md
      - tutorial.md
  - How to:
      - files.md
      - jepsen.md
      - models.md
      - following.md
      - client.md
      - node.md
      - pytest.md
      - story.md
      - programs.md
      - stress.md
      - servers.md
      - exhaust.md
      - protocols.md
      - logs.md
      - generate.md
      - faults.md
      - campaigns.md
  - Understand:
      - verdicts.md
      - consistency.md
      - determinism.md
      - guide.md
      - zoo.md
  - Look up:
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
