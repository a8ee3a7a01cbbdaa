"""The servers world: starts a cluster from a stored configuration, runs a plan on it, and saves the run."""

from __future__ import annotations

import json
import os
import shlex
from collections.abc import Callable, Collection
from contextlib import ExitStack, chdir, suppress
from dataclasses import asdict, dataclass, replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import msgspec

from ...checkers.inference.optional_results import set_aside_optional_results
from ...checkers.verdict import Refuted, Verdict
from ...histories.errors import UsageError
from ...histories.history import History
from ...histories.io.sinks import write_atomically
from ...histories.masking import require_secrets, restore
from ...specs.objects.registry import MODELS
from ...usercode.loading import load_exception_class, load_object
from ...usercode.locations import locate_source, relative_word
from ...usercode.ownership import display_path
from ...usercode.stopping import RunControl, controlling
from ..campaigns.store import Store
from ..commands.server import REFUSED
from ..consent import CLUSTER_FILE
from ..plan import read_plan
from ..platform_support import Feature, require_platform
from ..services.description.definition import definite_errors
from ..world import ReplayOptions, Requirements, SavedRun, World
from .described import cluster_arguments, load_described, unchecked_entries
from .plans import SYSTEM, settings_of
from .remote import SSH
from .runner import ServerPlan, ServerRunner
from .starting import cluster


@dataclass(frozen=True, kw_only=True)
class ClusterConfig:
    """The options of `upheld live` that start the servers and clients. Functions are given as `file.py:name`."""

    start: str
    client: str
    nodes: int | None = None
    ready: str | None = None
    leader: str | None = None
    definite: list[str] | None = None
    user: str | None = None
    startup: float = 30
    grace: float = 2
    setup: str | None = None
    custom_faults: list[str] | None = None
    files: str = "*"
    network: str = "proxy"
    port: int | None = None
    hosts: str | None = None
    via: str | None = None
    attach: str | None = None
    data: str | None = None
    log: str | None = None
    memory: str | None = None
    service: str | None = None

    @property
    def sources(self) -> list[str]:
        """The functions and classes that it names."""
        functions = (self.service, self.client, self.ready, self.leader, self.setup, *(self.custom_faults or ()))
        return [each for each in (*functions, *(self.definite or ())) if each]


@dataclass(frozen=True)
class ServersResult:
    """The verdict of a run on real servers, the folder with its files, and the configuration of the cluster."""

    verdict: Verdict
    folder: Path
    config: ClusterConfig

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)


class ServersWorld(ServerRunner, World[ServerPlan, Verdict, ServersResult]):
    """Real servers. A replay runs the same plan on a new cluster, and its result may differ."""

    @classmethod
    def save(cls, checked: ServersResult, store: Path, name: str, /) -> Path:
        """Add the run to the store. Its plan, history and logs were written there while it ran."""
        files = {CLUSTER_FILE: _encode_config(checked.config, checked.folder)}
        return Store(store).write(SYSTEM, name, files, world=cls.name)

    @classmethod
    def replay(cls, path: Path, options: ReplayOptions, /) -> ServersResult:
        """Start new servers from the original working directory, run the plan, and save the new run."""
        require_platform(Feature.SERVERS)
        plan, file, store = read_plan(path), path.with_name(CLUSTER_FILE), options.store.absolute()
        try:
            fields = msgspec.json.decode(restore(file.read_bytes()), type=dict[str, Any])
            config, directory = msgspec.convert(fields, ClusterConfig), msgspec.convert(fields.get("here"), str)
        except (OSError, msgspec.DecodeError) as error:
            raise UsageError(f"{file}: {error}. This file is written by `upheld live`") from error
        require_secrets(path, file)
        folder = file.resolve().parent
        with chdir(folder / directory), controlling(options.control) as control:
            sources = [each for each in (*config.sources, plan.settings.get("model")) if isinstance(each, str)]
            options.announce(
                imports=[locate_source(each, folder) for each in sources],
                command=_describe_commands(config),
                origins=[each.rpartition(":")[0] for each in sources],
            )
            faults = [fault.fault for fault in plan.faults]
            result = run_on_new_cluster(
                config,
                faults,
                lambda servers, **client: servers.replay(plan=plan, **client),
                store,
                options.warn,
                control,
            )
        if result is None:
            raise KeyboardInterrupt
        return result

    @classmethod
    def requirements(cls, run: SavedRun, history: History, /) -> Requirements | None:
        settings = settings_of(read_plan(run.plan_file))
        if settings.model in MODELS:
            history, _ = set_aside_optional_results(history, MODELS[settings.model](), {})
        return Requirements(
            history=history,
            model=settings.model or None,
            consistency=settings.consistency,
            accept=settings.accept,
            is_exact=settings.model in MODELS,
        )


def run_on_new_cluster(
    config: ClusterConfig,
    faults: Collection[str],
    work: Callable[..., Verdict],
    store: Path,
    warn: Callable[[str], None],
    control: RunControl,
) -> ServersResult | None:
    """Start a cluster in a new folder of the store, call `work(servers, ask=..., definite=...)`, and save the run.

    `faults` determines whether the servers start with libfaketime or on lazyfs. If the run is stopped, `warn` is
    called with its location, and the history so far is checked. The result is None if that gives no verdict.
    """
    definite = [load_exception_class(name) for name in config.definite or ()]
    if config.service:
        service, description = load_described(config.service)
        ask, described = service.perform, cluster_arguments(service, description, config.nodes or service.nodes)
        definite += definite_errors(service)
    else:
        ask, described = load_object(config.client), {}
    ready, leader, setup = (load_object(name) if name else None for name in (config.ready, config.leader, config.setup))
    custom_faults = [load_object(name) for name in config.custom_faults or ()]
    folder = _create_run_folder(store.absolute() / SYSTEM)
    start = partial(
        cluster,
        command=config.start,
        nodes=config.nodes,
        ready=ready,
        leader=leader,
        folder=folder,
        user=config.user or "",
        clocks=any(name.startswith("clock") for name in faults),
        disks="power-loss" in faults,
        startup=config.startup,
        grace=config.grace,
        setup=setup,
        custom_faults=custom_faults,
        files=config.files,
        network=config.network,
        port=config.port,
        hosts=config.hosts or (),
        via=config.via,
        attach=config.attach or "",
        data=config.data or "",
        log=config.log or "",
        memory=config.memory,
    )
    servers, verdict = None, None
    # The time limit applies only to the inner block, so that it cannot interrupt the stopping of the servers.
    with control.stoppable(enforces_limit=False), ExitStack() as stack, control.stoppable():
        servers = stack.enter_context(start(**described))
        config, servers.names_options = replace(config, nodes=len(servers)), True
        if config.service:
            servers.runner.unchecked = unchecked_entries(service)
        servers.runner.show_progress = lambda text: control.show_progress(f"{SYSTEM}/{folder.name}: {text}")
        write_atomically(folder / CLUSTER_FILE, _encode_config(config, folder))  # so that a killed run can be replayed
        verdict = work(servers, ask=ask, definite=(*REFUSED, *definite))
    if control.stopped_by and not isinstance(verdict, Refuted):
        warn(f"{control.reason}; the partial run is saved in {display_path(folder)}")
        verdict = None if servers is None else servers.runner.check_stopped_run(control)
    if verdict is None:
        return None
    result = ServersResult(verdict, folder, config)
    with control.saving(store):
        ServersWorld.save(result, store, folder.name)
    return result


def _describe_commands(config: ClusterConfig) -> str:
    if config.service:
        return f"the commands of {config.service}"
    if config.hosts:
        commands = " and ".join(f"`{each}`" for each in (config.start, config.attach) if each)
        return f"{commands} on {config.hosts} through `{SSH if config.via is None else config.via}`"
    return f"`{config.start}` from {Path.cwd()}{f' as the user {config.user}' if config.user else ''}"


def _encode_config(config: ClusterConfig, folder: Path) -> bytes:
    home = Path.cwd()
    sources = {name: getattr(config, name) for name in ("service", "client", "ready", "leader", "setup")}
    fields = {
        **asdict(config),
        **{name: source and relative_word(source, home) for name, source in sources.items()},
        "start": config.start if config.hosts else _relative_command(config.start, home),
        "custom_faults": config.custom_faults and [relative_word(source, home) for source in config.custom_faults],
        "definite": config.definite and [relative_word(source, home) for source in config.definite],
        "here": os.path.relpath(home, folder.resolve()),
    }
    return (json.dumps(fields, indent=1) + "\n").encode()


def _relative_command(command: str, home: Path) -> str:
    """Return `command` with relative paths for files in `home`, and unchanged if it has no absolute ones."""
    words = shlex.split(command)
    relative_words = [relative_word(word, home) for word in words]
    return command if relative_words == words else shlex.join(relative_words)


def _create_run_folder(parent: Path) -> Path:
    """Create the next numbered folder. Real-time runs cannot be reproduced, so none is ever overwritten."""
    parent.mkdir(parents=True, exist_ok=True)
    folders = (parent / str(number) for number in count(1))
    while True:
        with suppress(FileExistsError):
            (folder := next(folders)).mkdir()
            return folder
