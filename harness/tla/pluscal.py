"""Finds PlusCal translations that no longer match their algorithms. Source: `pcal/Validator.java` in TLC.

The translator records a checksum of the algorithm's syntax tree and one of the translation, and TLC warns if either
differs. That warning does not decide alone. It also appears for a fresh translation by another release or with `-wf`,
and if an editor has removed trailing spaces. It is missing for an instantiated module, for another format of checksum,
and for a `--fair algorithm`, whose checksum is a constant. So a copy of the module is translated for comparison.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final
from zlib import crc32

from ...histories.coverage import CoverageEntry
from .tlc import TlaModel, TlcOutput, run_java

FAIR_CHECKSUM: Final = f"{crc32(b'fair'):x}"

FAIRNESS_OPTIONS: Final = ("-wf", "-sf", "-wfNext", "-nof")
"""The options that change the formula `Spec`. A translation does not record which one it was made with."""

_PARSED_FILE: Final = re.compile(r"^Parsing file (.*?\.tla)(?: \(.*\))?$", re.MULTILINE)
_WARNING: Final = re.compile(r"(?:in module|specification for) (\w+) .*since (?:the|its) last (?:time )?translation")
_ALGORITHM_CHECKSUM: Final = re.compile(r'(sum\(p(?:lus)?cal\)\s*=\s*"|: PCal-)([0-9a-f]+)', re.IGNORECASE)
_TRANSLATION_CHECKSUM: Final = re.compile(r'sum\(tla\+?\)\s*=\s*"|: TLA-[0-9a-f]', re.IGNORECASE)
_TRANSLATION: Final = re.compile(r"BEGIN +TRANSLATION[^\n]*\n(.*?)^[^\n]*END +TRANSLATION", re.DOTALL | re.MULTILINE)
_VARIABLE_LIST: Final = re.compile(r"VARIABLES\s+\w+(?:,\s*\w+)*|(?:vars ==|UNCHANGED)\s*<<[\w\s,]*>>")
_REWRITES: Final = {
    r'\s*"Failure of assertion at [^"]*"': "",  # line numbers
    r"^\(\* Allow infinite stuttering.*|^Terminati(?:ng|on) ==.*(?:\n +\S.*)*|\\/ Terminating\b": "",  # -noDoneDisjunct
    r"\s+(\\/ \(?\w+(?:\(self\))?)(?=\)*(?: *$| \\/))": r" \1",  # -lineWidth wraps the lists of actions
    r"\b(\w+)' = \1 *$": r"UNCHANGED \1",  # and chooses between these forms
}


def find_stale_translations(model: TlaModel, output: TlcOutput) -> Iterator[CoverageEntry]:
    """Yield an unchecked entry for each module that TLC has read and whose translation is stale."""
    printed = "\n".join(each.text for each in output.messages)
    warned = _WARNING.findall(printed)
    for name in dict.fromkeys(_PARSED_FILE.findall(printed)):
        path = model.path.parent / name  # the standard modules were temporary files
        if path.is_file() and _is_stale(model, path, has_warning=path.stem in warned):
            yield CoverageEntry(
                kind="model",
                name=path.name,
                treatment="unchecked",
                reason="its PlusCal translation is stale, so TLC did not run the algorithm that is in the file",
                remedy=f"translate it again with `java -cp tla2tools.jar pcal.trans -nocfg {path.name}`",
            )


def _is_stale(model: TlaModel, path: Path, *, has_warning: bool) -> bool:
    text = path.read_text("utf-8", errors="replace")
    checksum = _ALGORITHM_CHECKSUM.search(text)
    if not (checksum and _TRANSLATION_CHECKSUM.search(text)) and not has_warning:
        return False  # without the checksums, the translation may have been edited on purpose
    fresh = _translate(model, path.name, _ALGORITHM_CHECKSUM.sub(r"\g<1>0", text))
    if fresh is None:
        return "--algorithm" in text or "--fair" in text  # it was valid when the checksums were written
    old, new = _normalize_translation(text), _normalize_translation(fresh)
    has_same_actions = old.partition("\nSpec ==")[0] == new.partition("\nSpec ==")[0]
    if not has_warning:
        has_same_checksum = checksum and checksum[0] in fresh and checksum[2] != FAIR_CHECKSUM
        return not (has_same_actions or has_same_checksum)
    if has_same_actions and old != new:
        variants = (_translate(model, path.name, text, option) for option in FAIRNESS_OPTIONS)
        return old not in map(_normalize_translation, filter(None, variants))
    return old != new


def _translate(model: TlaModel, name: str, text: str, *options: str) -> str | None:
    """Return the module `text` with a new translation, or None if the translator refuses it."""
    with TemporaryDirectory(prefix="upheld-pluscal-", ignore_cleanup_errors=True) as folder:
        copy = Path(folder, name)
        copy.write_text(text, "utf-8")
        with run_java(model, ["pcal.trans", "-nocfg", "-label", *options, name], folder=Path(folder)) as lines:
            is_translated = "Translation completed" in "".join(lines)
        return copy.read_text("utf-8", errors="replace") if is_translated else None


def _normalize_translation(module: str) -> str:
    """Return a module's translation without what depends on the file's layout or the translator's release and options."""
    text = "".join(_TRANSLATION.findall(module))
    text = _VARIABLE_LIST.sub(lambda found: " ".join(sorted(re.findall(r"\w+", found[0]))), text)
    for pattern, replacement in _REWRITES.items():
        text = re.sub(pattern, replacement, text, flags=re.MULTILINE)
    return "\n".join(line.rstrip() for line in text.splitlines() if line.strip())
