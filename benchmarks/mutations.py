"""The places at which `native/src/monitors/` can be made a little wrong, and its source with a switch at each of them.

Expressions are found by the blanks that rustfmt sets around operators. One that is cut wrongly does not compile.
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
SENTINELS: Final = ("NEVER", "UNTOLD", "NULL", "START")
NAMED: Final = {
    "containers/both_orders.rs": (
        "windows that touch are apart",
        "orders[side][by_last[side][ended[side]] as usize].last",
        "original.saturating_sub(1)",
    ),
    "containers/contents.rs": (
        "what was seen of an element does not tighten when it came",
        "Window { first: this.added.first, last: this.added.last.min(seen) }",
        "this.added",
    ),
    "queue.rs": (
        "to be in front for ever is the same as never to be seen",
        "Window { first: 2 * shown + 1, last: 2 * shown + 1 }",
        "if gone == contents.moments.never() { Window { first: 2 * gone, last: 2 * gone } } else { original }",
    ),
    "containers/vain.rs": ("nobody checks that it was empty", "free.next(window.first)", "window.first"),
}
"""Well-known mistakes, by file: what is wrong, an expression, and what takes its place."""

NO_CODE: Final = re.compile(r'//.*|"[^"\n]*"|^ *(pub )?const .*|^#\[cfg\(test\)\][\s\S]*', re.MULTILINE)
COMPARISON: Final = re.compile(r"\s(<=|>=|==|!=|<|>) ")
BOUND: Final = re.compile(r"\.(min|max)\((?!\))")
ONE: Final = re.compile(r" [+-] (1)\b")
PENDING: Final = re.compile(r"\.(is_pending)\(")
BEFORE: Final = re.compile(r"(&& | [-+|&<>=!]?=\s| [<>] |=> |: |[,;|]|\b(if|while|return|else|match|in) )$")
BEHIND: Final = re.compile(r"\s+(&&|\|\||=>)|[,;]|\s*\{")


class Mutant(NamedTuple):
    """What is changed, and where. Its name tells the function and the expression, so it stays when lines move."""

    file: str
    line: int
    kind: str
    name: str


class Source:
    """A file; its mutants are appended to `mutants`, and known to their switches by their places there."""

    def __init__(self, file: str, text: str, mutants: list[Mutant]) -> None:
        self.file, self.mutants, self.names = file, mutants, Counter[str]()
        self.code = NO_CODE.sub(lambda found: re.sub(".", " ", found[0]), text)
        self.characters = list(text)  # each of which may become more, or nothing
        changes = {ONE: self.forget_one, PENDING: self.forget_pending, BOUND: self.drop, COMPARISON: self.flip}
        for pattern, change in changes.items():
            for found in pattern.finditer(self.code):
                change(found)
        if file in NAMED:
            self.mistake(*NAMED[file])

    @property
    def switched(self) -> str:
        """The text with its switches."""
        return "".join(self.characters) + "use crate::mutants::switches::{self, Bounded};\n"

    def number(self, kind: str, start: int, end: int, change: str) -> int:
        """The number of a new mutant of this expression."""
        function = re.findall(r"\bfn (\w+)", self.code[:start])[-1]
        name = f"{function}: `{' '.join(self.code[start:end].split())}` {change}"
        self.names[name] += 1
        again = f" ({self.names[name]})" if self.names[name] > 1 else ""
        self.mutants.append(Mutant(self.file, self.code.count("\n", 0, start) + 1, kind, name + again))
        return len(self.mutants) - 1

    def replace(self, start: int, end: int, text: str) -> None:
        """Put something else there."""
        self.characters[start:end] = [text, *[""] * (end - start - 1)]

    def enclose(self, start: int, end: int, opening: str, closing: str) -> None:
        """Put something around an expression."""
        self.characters[start] = opening + self.characters[start]
        self.characters[end - 1] += closing

    def forget_one(self, found: re.Match[str]) -> None:
        """A one that is added or subtracted: mostly the room for a sentinel, or the step beyond a bound."""
        number = self.number("sentinel", self.before(found.start()), found.end(), "without the 1")
        self.replace(*found.span(1), f"(if switches::on({number}) {{ 0 }} else {{ 1 }})")

    def forget_pending(self, found: re.Match[str]) -> None:
        """That an operation may never end."""
        number = self.number("sentinel", found.start(1), self.behind(found.end(), None) + 1, "is false")
        self.replace(*found.span(), f".switched_is_pending({number}, ")

    def drop(self, found: re.Match[str]) -> None:
        """Either side of a `min` or a `max`."""
        span = self.before(found.start()), self.behind(found.end(), None) + 1
        number, _ = (self.number("tightening", *span, f"is its {side} side") for side in ("left", "right"))
        self.replace(*found.span(), f".switched_{found[1]}({number}, ")

    def flip(self, found: re.Match[str]) -> None:
        """A comparison: at its bound, into its opposite, and as if nothing were a sentinel."""
        start, end, sign = self.before(found.start()), self.behind(found.end(), BEHIND), found[1]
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

    def mistake(self, name: str, expression: str, changed: str) -> None:
        """One of `NAMED`."""
        if self.code.count(expression) != 1:
            raise SystemExit(f"{self.file} does not have `{expression}` once; mend NAMED in benchmarks/mutations.py")
        start, number = self.code.index(expression), len(self.mutants)
        self.mutants.append(Mutant(self.file, self.code.count("\n", 0, start) + 1, "named", name))
        closing = f"; switches::either({number}, original, {changed}) }}"
        self.enclose(start, start + len(expression), "{ let original = ", closing)

    def before(self, at: int) -> int:
        """Where the operand begins that ends here."""
        code, depth = self.code, 0
        while depth or not (code[at - 1] in "([{}" or BEFORE.search(code[at - 8 : at])):
            depth += (code[at - 1] in ")]}") - (code[at - 1] in "([{")
            at -= 1
        return len(code) - len(code[at:].lstrip())

    def behind(self, at: int, ends: re.Pattern[str] | None) -> int:
        """Where the operand ends that begins here."""
        code, depth = self.code, 0
        while depth or not (code[at] in ")]}" or (ends and ends.match(code, at))):
            depth += (code[at] in "([{") - (code[at] in ")]}")
            at += 1
        return len(code[:at].rstrip())
