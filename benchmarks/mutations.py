"""Finds the mutation sites in `native/src/monitors/`, and rewrites the source with a runtime switch at each.

Expressions are delimited by the spaces that rustfmt puts around operators. A wrongly delimited one fails to compile.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import Final, NamedTuple

KINDS: Final = ("comparison", "tightening", "sentinel", "named")

FLIPPED: Final = {
    "<": ("<=", ">="),
    "<=": ("<", ">"),
    ">": (">=", "<="),
    ">=": (">", "<"),
    "==": ("!=",),
    "!=": ("==",),
}
SENTINELS: Final = ("NEVER", "UNKNOWN", "NULL", "START")
NAMED: Final = {
    "containers/both_orders.rs": (
        "touching windows count as disjoint",
        "orders[side][by_last[side][ended[side]] as usize].last",
        "original.saturating_sub(1)",
    ),
    "containers/contents.rs": (
        "observations do not narrow the insertion window",
        "Window { first: this.added.first, last: this.added.last.min(seen) }",
        "this.added",
    ),
    "queue.rs": (
        "staying at the front forever counts as never being observed",
        "Window { first: 2 * observed_by + 1, last: 2 * observed_by + 1 }",
        (
            "if earliest_removal == contents.moments.never() "
            "{ Window { first: 2 * earliest_removal, last: 2 * earliest_removal } } else { original }"
        ),
    ),
    "containers/empty_takes.rs": ("empty results are not checked", "free.next(window.first)", "window.first"),
}
"""Known mistakes by file, as (description, original expression, replacement)."""

NO_CODE: Final = re.compile(r'//.*|"[^"\n]*"|^ *(pub )?const .*|^#\[cfg\(test\)\][\s\S]*', re.MULTILINE)
COMPARISON: Final = re.compile(r"\s(<=|>=|==|!=|<|>) ")
BOUND: Final = re.compile(r"\.(min|max)\((?!\))")
ONE: Final = re.compile(r" [+-] (1)\b")
PENDING: Final = re.compile(r"\.(is_pending)\(")
BEFORE: Final = re.compile(r"(&& | [-+|&<>=!]?=\s| [<>] |=> |: |[,;|]|\b(if|while|return|else|match|in) )$")
AFTER: Final = re.compile(r"\s+(&&|\|\||=>)|[,;]|\s*\{")


class Mutant(NamedTuple):
    """One mutation. Its name consists of the function and the expression, so it is stable when lines move."""

    file: str
    line: int
    kind: str
    name: str


class Source:
    """A Rust source file. Its mutants are appended to `mutants`, and each switch uses its mutant's index there."""

    def __init__(self, file: str, text: str, mutants: list[Mutant]) -> None:
        self.file, self.mutants, self.names = file, mutants, Counter[str]()
        self.code = NO_CODE.sub(lambda found: re.sub(".", " ", found[0]), text)
        self.characters = list(text)  # each entry may be replaced by any string
        changes = {ONE: self.forget_one, PENDING: self.forget_pending, BOUND: self.drop, COMPARISON: self.flip}
        for pattern, change in changes.items():
            for found in pattern.finditer(self.code):
                change(found)
        if file in NAMED:
            self.apply_named(*NAMED[file])

    @property
    def switched(self) -> str:
        """The source with all switches inserted."""
        return "".join(self.characters) + "use crate::mutants::switches::{self, Bounded};\n"

    def number(self, kind: str, start: int, end: int, change: str) -> int:
        """Register a mutant of the expression at `start:end`, and return its index."""
        function = re.findall(r"\bfn (\w+)", self.code[:start])[-1]
        name = f"{function}: `{' '.join(self.code[start:end].split())}` {change}"
        self.names[name] += 1
        again = f" ({self.names[name]})" if self.names[name] > 1 else ""
        self.mutants.append(Mutant(self.file, self.code.count("\n", 0, start) + 1, kind, name + again))
        return len(self.mutants) - 1

    def replace(self, start: int, end: int, text: str) -> None:
        self.characters[start:end] = [text, *[""] * (end - start - 1)]

    def enclose(self, start: int, end: int, opening: str, closing: str) -> None:
        self.characters[start] = opening + self.characters[start]
        self.characters[end - 1] += closing

    def forget_one(self, found: re.Match[str]) -> None:
        """Drop a `+ 1` or `- 1`, which usually makes room for a sentinel or steps past a bound."""
        number = self.number("sentinel", self.operand_start(found.start()), found.end(), "without the 1")
        self.replace(*found.span(1), f"(if switches::on({number}) {{ 0 }} else {{ 1 }})")

    def forget_pending(self, found: re.Match[str]) -> None:
        """Make a call of `is_pending` return false."""
        number = self.number("sentinel", found.start(1), self.operand_end(found.end(), None) + 1, "is false")
        self.replace(*found.span(), f".switched_is_pending({number}, ")

    def drop(self, found: re.Match[str]) -> None:
        """Replace a `min` or `max` with each of its operands."""
        span = self.operand_start(found.start()), self.operand_end(found.end(), None) + 1
        number, _ = (self.number("tightening", *span, f"is its {side} side") for side in ("left", "right"))
        self.replace(*found.span(), f".switched_{found[1]}({number}, ")

    def flip(self, found: re.Match[str]) -> None:
        """Mutate a comparison: change its strictness, negate it, and ignore a sentinel."""
        start, end, sign = self.operand_start(found.start()), self.operand_end(found.end(), AFTER), found[1]
        changes = [("comparison", f"with {other}", f"*left {other} *right") for other in FLIPPED[sign]]
        if sign in {"==", "!="} and self.code[found.end() : end].startswith(SENTINELS):
            always = "false" if sign == "==" else "true"
            changes.append(("sentinel", f"is {always}", always))
        value = f"*left {sign} *right"
        for kind, change, changed in changes:
            number = self.number(kind, start, end, change)
            value += f") ^ ((*left {sign} *right) != ({changed}) && switches::on({number})"
        self.replace(*found.span(1), "), &(")
        self.enclose(start, end, "(match (&(", f")) {{ (left, right) => ({value}) }})")

    def apply_named(self, name: str, expression: str, changed: str) -> None:
        """Apply an entry of `NAMED`."""
        if self.code.count(expression) != 1:
            raise SystemExit(f"{self.file} must contain `{expression}` once; fix NAMED in benchmarks/mutations.py")
        start, number = self.code.index(expression), len(self.mutants)
        self.mutants.append(Mutant(self.file, self.code.count("\n", 0, start) + 1, "named", name))
        closing = f"; switches::either({number}, original, {changed}) }}"
        self.enclose(start, start + len(expression), "{ let original = ", closing)

    def operand_start(self, at: int) -> int:
        """Return the start of the operand that ends at `at`."""
        code, depth = self.code, 0
        while depth or not (code[at - 1] in "([{}" or BEFORE.search(code[at - 8 : at])):
            depth += (code[at - 1] in ")]}") - (code[at - 1] in "([{")
            at -= 1
        return len(code) - len(code[at:].lstrip())

    def operand_end(self, at: int, ends: re.Pattern[str] | None) -> int:
        """Return the end of the operand that starts at `at`."""
        code, depth = self.code, 0
        while depth or not (code[at] in ")]}" or (ends and ends.match(code, at))):
            depth += (code[at] in "([{") - (code[at] in ")]}")
            at += 1
        return len(code[:at].rstrip())
