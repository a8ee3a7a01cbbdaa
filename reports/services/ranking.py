"""Ranks the entries of an account by how likely they are to explain a failure.

There is one ranking for each topic, such as faults or output. Its items are groups of repeats, which take one line
each. A group never spans an injected fault, because the same line may mean something else after it. Groups are ordered
by a penalty, and then by their distance from the counterexample. No rule knows a server or a protocol.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import accumulate
from typing import Final, NamedTuple, TypeAlias

from ...histories.text import ERROR_WORDS
from .entry import Entry
from .repeats import Shape, compute_shape

REPEATS_MAX: Final = 8
"""Output and traffic that occur more often than this are routine, as heartbeats are."""

STARTUP_NS: Final = 1_000_000_000
"""The time after a start in which a node prints its banner."""

ANCHORS_MAX: Final = 24
"""The number of entries at the end of the counterexample from which distances are measured."""

WARNING_WORDS: Final = re.compile(rf"{ERROR_WORDS.pattern}|warn|corrupt|\b(?:wrn|err|ftl|crit)\b", re.IGNORECASE)

Group: TypeAlias = list[int]
"""The indices of entries that repeat each other, in order."""


class Candidate(NamedTuple):
    """An entry that may be shown. Those with equal keys form a group, and a lower penalty ranks higher."""

    position: int
    key: Hashable
    penalty: int = 0


class Ranking:
    """The rankings of the entries of an account.

    Attributes:
        invocations: For each entry of a client's operation or traffic, the index of that operation's invocation.
    """

    def __init__(self, entries: Sequence[Entry]) -> None:
        self._entries = entries
        self._shapes = [compute_shape(each) for each in entries]
        self._counts = Counter(self._shapes)
        self._periods = list(accumulate(int(each.is_injected) for each in entries))
        self._operation_count = sum(each.is_invocation for each in entries)
        self.invocations: dict[int, int] = {}
        self._ends: dict[int, int] = {}
        self._pair_operations()
        self._crashes = self._pair_restarts()

        marked = [index for index, entry in enumerate(entries) if entry.is_marked]
        exits = [index for index, entry in enumerate(entries) if entry.is_exit]
        self._anchors = marked[-ANCHORS_MAX:] or exits[:1] or [len(entries)]
        self.counterexample = self._rank(self._find_operations(is_marked=True))
        # The entries during each listed operation of the counterexample, with the index of its invocation.
        self._during: dict[int, int] = {}
        for start in sorted(self.invocations.get(group[0], group[0]) for group in self.counterexample[:ANCHORS_MAX]):
            self._during.update(dict.fromkeys(range(start, self._ends.get(start, len(entries))), start))

        requests, others = self._split_traffic()
        self.operations = self._rank(self._find_operations(is_marked=False))
        self.faults = self._rank(self._find_faults())
        self.output = self._rank(self._find_output())
        self.requests = self._rank(self._find_requests(requests))
        self.traffic = self._rank(self._find_traffic(others))

    def _pair_operations(self) -> None:
        running: dict[str, int] = {}
        for index, entry in enumerate(self._entries):
            if entry.is_invocation:
                running[entry.machine] = index
            client = entry.machine if entry.machine in running else entry.to
            if client in running:
                self.invocations[index] = running[client]
                if entry.kind == "operation" and not entry.is_invocation:
                    self._ends[running.pop(client)] = index

    def _pair_restarts(self) -> dict[int, int]:
        """Return the index of the crash before each restart."""
        crashes = {}
        latest: dict[str, int] = {}
        for index, entry in enumerate(self._entries):
            if entry.is_crash:
                latest[entry.machine] = index
            elif entry.is_restart and entry.machine in latest:
                crashes[index] = latest[entry.machine]
        return crashes

    def _rank(self, candidates: Iterable[Candidate]) -> list[Group]:
        groups: dict[Hashable, Group] = defaultdict(list)
        penalties: dict[Hashable, int] = {}
        for index, key, penalty in candidates:
            groups[key].append(index)
            penalties[key] = min(penalty, penalties.get(key, penalty))
        # A restart ranks right after its crash, or the node would seem to stay down.
        origins = {key: self._crashes.get(group[0], group[0]) for key, group in groups.items()}
        by_distance = sorted(groups, key=lambda key: (self._measure_distance(origins[key]), -origins[key]))
        # Something of another kind says more than a second example does.
        seen: set[tuple[Shape, Shape]] = set()
        for key in sorted(by_distance, key=penalties.__getitem__):
            shapes = self._shapes[origins[key]], self._shapes[groups[key][0]]
            if shapes in seen:
                penalties[key] += 2
            seen.add(shapes)
        return [groups[key] for key in sorted(by_distance, key=penalties.__getitem__)]

    def _measure_distance(self, index: int) -> int:
        return min(abs(index - anchor) for anchor in self._anchors)

    def _is_routine(self, index: int) -> bool:
        """Return whether an entry is too frequent to matter. What every operation causes is not, during one."""
        limit = max(REPEATS_MAX, self._operation_count) if index in self._during else REPEATS_MAX
        return self._counts[self._shapes[index]] > limit

    def _find_operations(self, *, is_marked: bool) -> Iterator[Candidate]:
        """Yield the last entry of each operation inside or outside the counterexample."""
        for index, entry in enumerate(self._entries):
            if entry.kind != "operation" or entry.is_marked != is_marked or index in self._ends:
                continue
            period = self._periods[index]
            if is_marked and not entry.is_error:
                yield Candidate(index, index)
            elif is_marked or not entry.is_error:
                yield Candidate(index, (period, entry.text))
            else:
                yield Candidate(index, (period, self._shapes[index]))

    def _find_faults(self) -> Iterator[Candidate]:
        """Yield the faults, crashes and restarts. One fault on several nodes is one group, and so is a crash loop."""
        has_exited: dict[str, bool] = {}
        for index, entry in enumerate(self._entries):
            if entry.kind not in {"fault", "lifecycle"}:
                continue
            if entry.is_crash:
                has_exited[entry.machine] = entry.is_exit
            is_detail = entry.kind == "lifecycle" and not (entry.is_crash or entry.is_restart)
            if entry.kind == "lifecycle" and has_exited.get(entry.machine):
                yield Candidate(index, (self._periods[index], entry.machine, self._shapes[index]), 2 * is_detail)
            else:
                yield Candidate(index, (entry.time, entry.text, entry.to), 2 * is_detail)

    def _find_output(self) -> Iterator[Candidate]:
        """Yield the lines of an exit, the lines that a node did not print at its first start, and rare other ones.

        Warnings come first, and so do the lines of the machines that are involved.
        """
        exit_lines = self._find_exit_lines()
        exit_shapes = {self._shapes[index] for index in exit_lines}
        startup = self._find_startup_output()
        usual = {(self._entries[index].machine, self._shapes[index]) for index in startup}
        usual_anywhere = {shape for _, shape in usual}
        involved = self._find_involved_machines()
        restarted_ns: dict[str, int] = {}
        for index, entry in enumerate(self._entries):
            if entry.is_restart:
                restarted_ns[entry.machine] = entry.time_ns
            if entry.kind != "output" or not entry.text:
                continue
            if index in exit_lines:
                yield Candidate(index, index, exit_lines[index])
                continue
            shape = self._shapes[index]
            if shape in exit_shapes:  # a crash loop repeats its traceback
                continue
            is_restarting = entry.machine in restarted_ns and entry.time_ns < restarted_ns[entry.machine] + STARTUP_NS
            if (entry.machine, shape) not in usual:
                penalty = int(shape in usual_anywhere)
            elif self._is_routine(index) or is_restarting:
                continue
            elif index in self._during:
                penalty = 1
            elif index in startup:
                continue
            else:
                penalty = 2
            penalty += entry.machine not in involved
            penalty += not WARNING_WORDS.search(entry.text)
            operation = None if self._is_routine(index) else self._during.get(index)
            yield Candidate(index, (self._periods[index], operation, shape), penalty)

    def _find_startup_output(self) -> set[int]:
        """Return the indices of the lines that were printed before the test began."""
        indices: set[int] = set()
        if not self._operation_count:
            return indices
        has_calls = False
        for index, entry in enumerate(self._entries):
            has_calls |= entry.is_invocation
            is_started = has_calls and entry.time_ns >= STARTUP_NS
            if entry.is_injected or entry.is_crash or is_started:
                break
            if entry.kind == "output":
                indices.add(index)
        return indices

    def _find_exit_lines(self) -> dict[int, int]:
        """Return the penalty of each line that a node printed as it first ended by itself, such as a traceback.

        The penalties are negative. The cause is at one end of a long dump, so the lines in its middle come last.
        """
        first_exit = next((each for each in self._entries if each.is_exit), None)
        if first_exit is None:
            return {}
        place = "output", first_exit.machine, first_exit.time_ns
        lines = [index for index, each in enumerate(self._entries) if (each.kind, each.machine, each.time_ns) == place]
        errors = [at for at, index in enumerate(lines) if ERROR_WORDS.search(self._entries[index].text)]
        ends = [*errors[:1], len(lines) - 1]
        return {index: min(abs(at - end) for end in ends) - REPEATS_MAX for at, index in enumerate(lines)}

    def _find_involved_machines(self) -> set[str]:
        """Return the machines that crashed, or that took part in an operation of the counterexample."""
        machines = {each.machine for each in self._entries if each.is_crash}
        for index, start in self.invocations.items():
            if self._entries[start].is_marked:
                machines |= {self._entries[index].machine, self._entries[index].to}
        return machines

    def _split_traffic(self) -> tuple[list[int], list[int]]:
        """Return the messages of the counterexample's clients, and the other ones, without handshakes."""
        handshakes = self._find_handshakes()
        requests, others = [], []
        for index, entry in enumerate(self._entries):
            if not entry.is_traffic or index in handshakes or (entry.is_setup and not entry.losses):
                continue
            start = self.invocations.get(index)
            if start is not None and self._during.get(start) == start and entry.kind != "arrival":
                requests.append(index)
            elif start is None or entry.losses:  # otherwise the line of the operation says enough
                others.append(index)
        return requests, others

    def _find_handshakes(self) -> set[int]:
        """Return the indices of the messages that different actions have in common, and of the replies to them.

        The last request of an operation is never one of them.
        """
        messages = {index: start for index, start in self.invocations.items() if self._entries[index].kind == "data"}
        actions: dict[str, set[str]] = defaultdict(set)
        last_requests: dict[int, int] = {}
        for index, start in messages.items():
            entry, call = self._entries[index], self._entries[start]
            if entry.machine == call.machine:
                actions[entry.text].add(call.action)
                last_requests[start] = index
        handshakes = set()
        is_in_handshake: dict[int, bool] = {}
        for index, start in messages.items():
            entry = self._entries[index]
            if entry.machine == self._entries[start].machine:
                is_in_handshake[start] = len(actions[entry.text]) > 1 and index != last_requests[start]
            # Before the first request, a server can only send a greeting.
            if is_in_handshake.get(start, start in last_requests) and not entry.losses:
                handshakes.add(index)
        return handshakes

    def _find_requests(self, indices: Sequence[int]) -> Iterator[Candidate]:
        """Yield these messages of clients. The last ones of each operation come first, and binary ones last."""
        remaining = Counter(self.invocations[index] for index in indices)
        for index in indices:
            entry, start = self._entries[index], self.invocations[index]
            remaining[start] -= 1
            key = start, entry.machine, entry.to, entry.text
            yield Candidate(index, key, remaining[start] + REPEATS_MAX * bool(entry.binary_size))

    def _find_traffic(self, indices: Sequence[int]) -> Iterator[Candidate]:
        """Yield the rare ones of these messages, and one loss of routine traffic for each link and cause."""
        lossy_links = set()
        for index in indices:
            entry = self._entries[index]
            link = entry.machine, entry.to, entry.losses[:1]
            if not self._is_routine(index):
                penalty = 2 * (index not in self._during) + (not entry.losses) + 3 * bool(entry.binary_size)
                yield Candidate(index, (self._periods[index], link, entry.text), penalty)
            elif entry.losses and link not in lossy_links:
                lossy_links.add(link)
                yield Candidate(index, index, REPEATS_MAX)
