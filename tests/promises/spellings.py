"""The options of each command, a line per command; `python tests/promises/spellings.py` prints those of today.

upheld runs: --store= $UPHELD_STORE --json      `=` takes a value, `=...` may be repeated, `$` is read from the environment
"""

from __future__ import annotations

from collections.abc import Iterator

import click


def command_options(context: click.Context) -> Iterator[tuple[str, list[str]]]:
    """Yield the name and the option spellings of a command and of its subcommands, including hidden ones."""
    command = context.command
    options = [each for each in command.get_params(context) if isinstance(each, click.Option)]
    yield context.command_path, [spelling for option in options for spelling in spellings(option)]
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from command_options(click.Context(command.get_command(context, name), context, name))


def spellings(option: click.Option) -> Iterator[str]:
    for name in (*option.opts, *option.secondary_opts):
        yield name if option.is_flag else f"{name}="
        if option.multiple:
            yield f"{name}=..."
    if option.envvar:
        yield f"${option.envvar}"


def current_options() -> dict[str, list[str]]:
    from upheld.cli import app

    return dict(command_options(click.Context(app, info_name="upheld", **app.context_settings)))


if __name__ == "__main__":
    for path, names in current_options().items():
        print(f"{path}:", *names)  # noqa: T201  # the purpose of the script
