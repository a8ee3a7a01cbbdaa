"""Schedules the jobs that save and shrink failures, and announces their results. `failures.py` does the work."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import chain, count
from typing import Final
from uuid import uuid4

from ...histories.errors import UsageError
from ...histories.text import escape
from ...platforms import shell
from ...usercode.ownership import display_path
from ...usercode.stopping import RunControl
from ...usercode.time_limits import Stop
from ..plan import read_plan
from ..world import PLAN_FILE
from .failures import FailingRun, ShrinkProgress, is_known_finding, name_run, reproduce_failure, shrink_slice
from .jobs import Jobs
from .options import Options

SHRINK_TIMEOUT_FACTOR: Final = 30
"""Timeout for shrinking, as a multiple of the timeout of one run: an hour. Shrinking takes thousands of runs."""

ANNOUNCED_MAX: Final = 3
"""Maximum number of systems for which a failure is announced, apart from those of the variant under test."""


class Explainer:
    """Saves and shrinks failing runs.

    Attributes:
        reported: The failures that need a saved run, even if the test stops early.
        taken_names: The names of the distinct failures, including the saved ones that were tried.
    """

    def __init__(self, options: Options, control: RunControl, jobs: Jobs) -> None:
        self._options, self._control, self._jobs = options, control, jobs
        self._announced: set[str] = set()
        self.reported: list[FailingRun] = []
        self.taken_names: set[str] = set()

    def report_distinct(self, failing: FailingRun) -> None:
        """Add a distinct failure to `reported`, under a name that does not replace the run of another one."""
        if not failing.name:
            usual = name_run(failing.group, failing.claim, failing.run.seed)
            names = chain([usual], (f"{usual}-{number}" for number in count(2)))
            failing.name = next(
                name for name in names if name not in self.taken_names and self._may_replace(name, failing)
            )
        self.taken_names.add(failing.name)
        self.reported.append(failing)

    def _may_replace(self, name: str, failing: FailingRun) -> bool:
        """Return whether the store has no distinct failure with another id under this name."""
        if (store := self._options.store) is None:
            return True
        try:
            found = read_plan(store.run_folder(failing.group.system.name, name) / PLAN_FILE).expect.found
        except UsageError:
            return True
        return found is None or found.failure == failing.failure_id

    def announce_and_shrink(self, failing: FailingRun, *, prints_result: bool = False) -> None:
        """Shrink a failure. If it is one that the user waits for, first save and announce the original run."""
        group, claim = failing.group, failing.claim

        def announce(progress: ShrinkProgress) -> None:
            self._save(failing, progress)
            if failing.run.source == "corpus" and not is_under_test:  # a known finding, which the summary shows
                self._control.notify(f"expected finding: {group.subject} violates {claim}")
            elif original := failing.shrunk:
                subject = claim if is_under_test else f"{claim} ({group.variant})"
                summary = next(iter(original.story), failing.kind)
                self._control.announce_failure(subject, failing.found_in, summary, original.folder)
            self.shrink(failing, prints_result=prints_result)

        is_under_test = group.variant == self._options.variant
        is_among_first = len(self._announced) < ANNOUNCED_MAX and group.system.name not in self._announced
        if not failing.is_witness and (is_under_test or is_among_first):
            self._announced.add(group.system.name)
            self._submit(failing, "saving", reproduce_failure, announce)
        else:
            self.shrink(failing, prints_result=prints_result)

    def shrink(self, failing: FailingRun, *, prints_result: bool = False) -> None:
        """Shrink a failure in slices, and save the result of each."""
        search_id = uuid4().hex

        def submit_slice(replays: int) -> None:
            work = partial(shrink_slice, search_id=search_id, replays=replays)
            self._submit(failing, "shrinking", work, continue_after, SHRINK_TIMEOUT_FACTOR)

        def continue_after(progress: ShrinkProgress) -> None:
            self._save(failing, progress)
            if not progress.is_final:
                submit_slice(progress.failure.replays)
            elif prints_result:
                self._print_explanation(failing)

        if failing.is_minimal:
            self._submit(failing, "saving", reproduce_failure, continue_after)
        else:
            submit_slice(0)

    def _print_explanation(self, failing: FailingRun) -> None:
        """Show a shrunk failure while the test goes on."""
        assert failing.shrunk is not None
        lines = [line for piece in failing.shrunk.story for line in piece.split("\n")]
        if folder := failing.shrunk.folder:
            lines.append(f"To replay it: {shell.join(['upheld', 'replay', display_path(folder)])}")
        text = "".join(f"\n    {escape(line)}" for line in lines)
        self._control.notify(f"the first failure, shrunk:{text}\nLooking for other failures; Ctrl-C ends early")

    def save_unsaved(self) -> None:
        """Submit a job for each reported failure that has no run yet, which saves it without shrinking."""
        for failing in self.reported:
            if failing.shrunk is None:
                self._submit(failing, "saving", reproduce_failure, partial(self._save, failing))

    def suggest_shrinking(self) -> None:
        """Name the command that resumes shrinking for each saved failure whose shrinking was cut short."""
        for failing in self.reported:
            saved, is_unexpected = failing.shrunk, not failing.is_witness and not is_known_finding(failing.group)
            if is_unexpected and saved and saved.folder and not saved.is_complete:
                self._control.suggest_shrinking(saved.folder)

    def _submit(
        self,
        failing: FailingRun,
        verb: str,
        function: Callable[..., ShrinkProgress],
        on_result: Callable[[ShrinkProgress], None],
        timeout_factor: int = 1,
    ) -> None:
        group = failing.group
        key = f"{verb} {failing.kind} of {failing.name or failing.claim} of {group.label}"
        work, activity = partial(function, failing, self._options.store), f"{verb} a run of {group.subject}"
        self._jobs.submit(key, work, failing.run.seed, on_result, activity=activity, timeout_factor=timeout_factor)

    def _save(self, failing: FailingRun, progress: ShrinkProgress) -> None:
        """Make this run the result for the failure, and save it if the store can be written."""
        failing.shrunk = progress.failure
        if (store := self._options.store) is not None:
            with self._control.saving(store.root):
                try:
                    failing.shrunk = progress.save(store)
                except (KeyboardInterrupt, Stop):  # do not leave the files of two runs in one folder
                    failing.shrunk = progress.save(store)
                    raise
