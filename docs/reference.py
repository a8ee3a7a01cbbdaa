"""The pages of the reference, printed from the registries when the site is built; and a look that nothing comes from elsewhere."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files

from upheld.cli import app
from upheld.cli.listing import LISTS
from upheld.specs.consistency.lattice import refuting
from upheld.specs.consistency.models import MODELS
from upheld.specs.consistency.vocabulary import ANOMALIES

Row = Mapping[str, Any]

TABLES: Final[Mapping[str, tuple[str, Sequence[str]]]] = {
    "systems": (
        "What `upheld run` and `upheld verify` can run, and what it declares to survive.",
        ("systems", "workloads"),
    ),
    "claims": ("What `upheld verify` puts to the test.", ("claims",)),
    "mutants": ("Systems that are broken on purpose: `upheld run SYSTEM --mutant NAME`.", ("mutants",)),
    "models": ("What a history can be about: `upheld check --model NAME`.", ("models",)),
    "consistency": ("What a history can be held against: `upheld check --consistency ID,...`.", ("consistency",)),
    "faults": ("What can be done to a system: `upheld run SYSTEM --faults NAME,...`.", ("faults", "profiles")),
    "formats": ("What histories are read from, and written to: `upheld convert`.", ("formats",)),
}
"""By page: its first sentence, and the lists of `upheld list` that it shows."""

WIDE: Final = "---\nhide: [toc]\n---\n\n"
"""What gives a table the room of the table of contents."""

ELSEWHERE: Final = re.compile(
    r"""<(?:script|img|iframe|source)\b[^>]*\ssrc=["']?(?:https?:)?//|<link\b(?=[^>]*\brel=["']?(?:stylesheet|preconnect|icon))"""
    r"""[^>]*\shref=["']?(?:https?:)?//|url\(["']?(?:https?:)?//|@import\s+["'](?:https?:)?//"""
)
"""What would make a browser fetch something from another host as soon as it shows a page."""


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the pages of the reference."""
    for name, content in pages():
        files.append(File.generated(config, f"reference/{name}.md", content=content))
    return files


def on_post_build(config: MkDocsConfig) -> None:
    """Refuse a site that needs a network.

    Raises:
        PluginError: a page, a style or a script wants something from another host.
    """
    for path in sorted(Path(config.site_dir).rglob("*")):
        if path.suffix in {".html", ".css"} and (found := ELSEWHERE.search(path.read_text())):
            raise PluginError(f"{path} fetches from elsewhere: {found[0]}")


def pages() -> Iterator[tuple[str, str]]:
    """The name and the text of each page."""
    for name, (sentence, lists) in TABLES.items():
        parts = [f"# {name.capitalize()}", sentence]
        for each in lists:
            parts += [f"## {each.capitalize()}"] if len(lists) > 1 else []
            parts.append(table(LISTS[each]([])))
        yield name, WIDE + "\n\n".join(parts) + "\n"
    yield (
        "anomalies",
        WIDE
        + "\n\n".join(["# Anomalies", "What refutes consistency models: `upheld explain NAME`.", table(anomalies())]),
    )
    yield "commands", "\n\n".join(["# Commands", *commands()])


def anomalies() -> Iterator[Row]:
    """Each kind of anomaly, with the weakest models that it refutes."""
    for name, anomaly in ANOMALIES.items():
        refuted = [model for model in MODELS.values() if name in refuting(model.id)]
        weakest = [model.id for model in refuted if not {other.id for other in refuted} & set(model.implies)]
        yield {"anomaly": name, "means": anomaly.words, "weakest models that it refutes": weakest}


def commands() -> Iterator[str]:
    """The help of each command, and of those within it."""
    for name, command in app.commands.items():
        yield f"## upheld {name}\n\n{help_of(name, command)}"
        for inner, each in getattr(command, "commands", {}).items():
            yield f"### upheld {name} {inner}\n\n{help_of(f'{name} {inner}', each)}"


def help_of(name: str, command: Any) -> str:
    """What `--help` prints."""
    context = command.make_context(
        f"upheld {name}", [], resilient_parsing=True, terminal_width=84, max_content_width=84
    )
    return f"```text\n{command.get_help(context)}\n```"


def table(rows: Iterable[Row]) -> str:
    """Rows as a table in Markdown."""
    rows = list(rows)
    lines = [list(rows[0]), ["---"] * len(rows[0]), *(map(cell, row.values()) for row in rows)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def cell(value: Any) -> str:
    """A value as text that Markdown leaves alone."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    told = ", ".join(map(str, value)) if isinstance(value, list | tuple) else str(value)
    return re.sub(r"([\\`*_{}\[\]<>|])", r"\\\1", told)
