"""Writes a saved plan as the source of a pytest test, which calls `testing.regression.check_plan`.

The test holds the plan as JSON, with the locations of the user's code relative to the project's root. A plan is
untrusted input, so its text enters the source only as ASCII JSON or as printable comments.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from ..histories.errors import UsageError
from ..histories.text import escape
from ..platforms import shell
from ..platforms.paths import relative_path
from ..usercode.locations import project_root
from ..usercode.ownership import display_path
from .modules import origin_of_file, program_of, with_saved_suffix
from .plan import read_plan
from .world import PLAN_FILE, SavedRun, find_plan

PLAN_FILE_BY_WORLD: Final = {
    **dict.fromkeys(("simulator", "services", "exhaustive", "maelstrom"), PLAN_FILE),
    "model-based": "behavior.json",
}
"""The worlds whose plans can be written as tests. The threads world has a test of its own."""

CLASS_KEYS: Final = frozenset({"#enum", "#record"})
"""The keys under which a saved value of a specification names its class."""

COMMENT_LINES_MAX: Final = 10

TEMPLATE: Final = '''\
"""Regression test for a failure that upheld found. It makes the same runs as `upheld replay`."""

from upheld.testing.regression import check_plan

PLAN = r"""
{plan}
"""


{comment}def test_{name}(tmp_path):
    check_plan(PLAN, world="{world}", near=__file__, store=tmp_path)
'''


def move_locations(plan: dict[str, Any], move: Callable[[str], str]) -> dict[str, Any]:
    """Return the JSON of a plan with `move` applied to the path of each file and folder of the user's code."""

    def move_code(origin: str) -> str:
        if program := program_of(origin):
            return str(program._replace(home=move(program.home)))
        file, extension, name = origin.rpartition(".py")
        return move(file + extension) + name if extension and name[:1] in {"", ":", "@"} else origin

    def move_classes(value: Any) -> Any:
        if isinstance(value, list):
            return list(map(move_classes, value))
        if not isinstance(value, dict):
            return value
        return {key: move_code(each) if key in CLASS_KEYS else move_classes(each) for key, each in value.items()}

    moved = plan | {name: move_code(plan[name]) for name in ("module", "driver") if plan.get(name)}
    if "steps" in plan:
        moved |= {"steps": move_classes(plan["steps"]), "home": move(plan.get("home", "."))}
    if program := plan.get("program"):
        moved["program"] = program | {"home": move(program.get("home", "."))}
    return moved


def locations_of(plan: dict[str, Any]) -> list[str]:
    """Return the paths that `move_locations` would move."""
    paths: list[str] = []

    def collect(path: str) -> str:
        paths.append(path)
        return path

    move_locations(plan, collect)
    return paths


def write_test(run: SavedRun, modules: Sequence[str] = ()) -> str:
    """Return a test module for a saved run, without running any of the user's code. A module replaces the plan's.

    Raises:
        UsageError: The plan is invalid, or its run is not a function of the plan.
    """
    if run.world not in PLAN_FILE_BY_WORLD:
        raise UsageError(f"--as-test: the {run.world} world is not known to be deterministic; use `upheld replay RUN`")
    if run.was_killed:
        replay = shell.join(["upheld", "replay", display_path(run.folder)])
        raise UsageError(
            f"--as-test: this run was killed, and its test would have no limits. Fix the code until `{replay}` "
            "finishes, and then name the run that it saves"
        )
    plan = _read_fields(run)
    if plan.get("script") is not None:
        raise UsageError("--as-test: this is the run of a script; keep the test that made it as the regression test")
    if (plan.get("program") or {}).get("time") == "real":
        raise UsageError("--as-test: this program ran in real time, so its failure may not recur; see --time")
    if len(modules) > 1:
        raise UsageError(f"--as-test: pass one module to replace the saved one, got {', '.join(modules)}")
    if modules:
        name = with_saved_suffix(modules[0], plan.get("module", ""))
        plan["driver" if "steps" in plan else "module"] = origin_of_file(name) or name
    plan = move_locations(plan, lambda path: str((run.folder / path).resolve()))
    root = project_root([path if path.is_dir() else path.parent for path in map(Path, locations_of(plan))], run.folder)
    plan = move_locations(plan, lambda path: relative_path(path, root))
    verdicts = run.verdicts() if find_plan(run.folder).path == run.plan_file else []
    story = next((each["anomaly"].get("story", ()) for each in verdicts if each["anomaly"]), ())
    subject = " ".join(plan.get("claims", ())) or plan.get("specification") or plan.get("workload") or plan["system"]
    return TEMPLATE.format(
        plan=_format_fields(plan),
        comment="".join(f"# {escape(str(line))}\n" for line in story[:COMMENT_LINES_MAX]),
        name="_".join(re.findall(r"[a-z0-9]+", subject.lower())),
        world=run.world,
    )


def _read_fields(run: SavedRun) -> dict[str, Any]:
    """Return the JSON of the plan, after its world's reader has validated it."""
    if run.world == "model-based":
        run.known_world().summarize(run)
    else:
        read_plan(run.plan_file)
    fields: dict[str, Any] = json.loads(run.plan_file.read_bytes())
    return fields


def _format_fields(plan: dict[str, Any]) -> str:
    """Return JSON with one line per field, and one per operation, fault and step."""
    lines = []
    for name, value in plan.items():
        if value and isinstance(value, list) and isinstance(value[0], dict):
            items = ",\n  ".join(map(json.dumps, value))
            lines.append(f"{json.dumps(name)}: [\n  {items}]")
        else:
            lines.append(f"{json.dumps(name)}: {json.dumps(value)}")
    return "{" + ",\n ".join(lines) + "}"
