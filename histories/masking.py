"""Keeps secrets out of what upheld writes and prints.

`mask` replaces each secret with a *reference* to its variable, such as `***$API_TOKEN***`. Different values get different
references, so a masked history has the same verdict, and `restore` turns a masked plan back into the original. `redact`
also hides what cannot be restored, so it is for text that is only read: above all, whatever stands at
one of the `secret_positions`.

Only output is masked. Runs, checkers and digests see the real values.
"""

from __future__ import annotations

import binascii
import json
import os
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import lru_cache, partial
from itertools import product
from pathlib import Path
from typing import Final
from urllib.parse import quote, quote_plus, unquote

from .errors import UsageError
from .secret_positions import IN_MESSAGES, IN_TEXT, Position, select_positions
from .secret_values import LENGTH_MIN, SWITCH_VALUES, find_secrets, is_name, is_ordinary, is_setting, list_noted_names

_REFERENCE: Final = re.compile(rb"\*\*\*\$([\w.]+)\*\*\*")
_PASSWORD_LABELS: Final = ("password", "Password", "PASSWORD", "passwd", "-pass", "requirepass", "masterauth", "_PWD")
_AFTER_LABEL: Final = rb"""(?:[\\"']*[:=,]\s*\\*["']|[:=] ?| [\\"']*)"""
"""What stands between a label and its value. In JSON the value must be a string, or the result would be invalid."""

_URL_USER: Final = rb"""://[^/:@\s"\\]*:"""
_MASK: Final = re.compile(rb"\*++(?:\$[\w.]*+\*{,256})?")
_LITERAL: Final = re.compile(rb"""(?![{$]|%s\Z)[^\0- "\\<>;|&`(]+""")
"""What may be hidden in a text. It is no placeholder, and leaves JSON valid. It has no operator of a shell, so that a
stranger's command cannot hide code from the user who reviews it."""

_ELLIPSIS: Final = rb"(?:\.\.\.|\xe2\x80\xa6)"
_BASE64_STRING: Final = re.compile(rb'(?<=")(?:[A-Za-z0-9+/]{4}){2,}+(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?(?=")')
_HTML_ESCAPES: Final = (
    str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&#34;", "'": "&#39;"}),
    str.maketrans({each: f"\\u{ord(each):04x}" for each in "&<>'"}),  # in a script
)


class Masker:
    """Masks a fixed set of secrets, given by name. One that is a part of the `names` counts as an ordinary value."""

    def __init__(self, secrets: Mapping[str, str], names: Collection[str] = ()) -> None:
        self.values: dict[str, str] = {}
        masked: dict[str, str] = {}
        for name, value in secrets.items():
            forms = {f"{name}{suffix}": form for suffix, form in _forms(value).items()}
            self.values |= forms
            if not is_setting(name, value):
                masked |= forms
        self._anywhere: dict[bytes, bytes] = {}
        self._ordinary: dict[bytes, bytes] = {}
        self._labeled: dict[re.Pattern[bytes], tuple[bytes, bytes]] = {}
        # Two forms may share a spelling. That in JSON comes first, because it must be restored exactly.
        for spell, (name, value) in product((_in_json, _in_other_formats), masked.items()):
            reference = f"***${name}***".encode()
            has_other_meaning = is_ordinary(value) or any(value in each for each in names)
            for text in dict.fromkeys(spell(value)):
                spelling = text.encode(errors="surrogatepass")
                if has_other_meaning:
                    self._ordinary.setdefault(spelling, reference)
                    for label, pattern in _labeled_patterns(name, spelling):
                        self._labeled.setdefault(pattern, (label, reference))
                else:
                    self._anywhere.setdefault(spelling, reference)
        self._longest_first = sorted(self._anywhere, key=len, reverse=True)  # one secret may contain another

    def mask(
        self, content: bytes, fit: Callable[[bytes, int], bytes] = lambda mask, _: mask, *, spans_strings: bool = False
    ) -> bytes:
        """Return the content with references in place of secrets.

        Args:
            content: The text to mask.
            fit: Adapts a mask to the length of its secret.
            spans_strings: Whether a label counts if it is in another string of JSON than its value, as in a command.
                Equal strings may then become different, which would change the verdict of a history.
        """

        def replace_value(reference: bytes, match: re.Match[bytes]) -> bytes:
            if not spans_strings and _ends_string(match[1]):
                return match[0]
            return match[1] + fit(reference, len(match[2]))

        def refer(_: Position, before: bytes, value: bytes) -> bytes:
            if value not in self._ordinary or (not spans_strings and _ends_string(before)):
                return value
            return fit(self._ordinary[value], len(value))

        for spelling in self._longest_first:
            content = content.replace(spelling, fit(self._anywhere[spelling], len(spelling)))
        for pattern, (label, reference) in self._labeled.items():
            if label in content:
                content = pattern.sub(partial(replace_value, reference), content)
        if any(spelling in content for spelling in self._ordinary):
            content = _replace_at(IN_TEXT, content, refer)
        return content

    def redact(self, content: bytes) -> bytes:
        """Mask a text, and hide whatever else stands at the position of a credential."""
        content = self._redact_known(content, lambda mask, _: mask)
        return _replace_at(IN_TEXT, content, _hide_in_text)

    def _redact_known(self, content: bytes, fit: Callable[[bytes, int], bytes]) -> bytes:
        """Mask the content, and hide the ends of a secret that was cut short."""

        def hide_end(is_end: Callable[[bytes], bool], match: re.Match[bytes]) -> bytes:
            return fit(b"***", len(match[0])) if is_end(match[0]) else match[0]

        content = self.mask(content, fit, spans_strings=True)
        for spelling in self._longest_first:
            head, tail = spelling[:LENGTH_MIN], spelling[-LENGTH_MIN:]
            middle = b"(?:(?!%b).){,%d}?" % (_ELLIPSIS, len(spelling))
            if head in content:
                before_cut = re.escape(head) + middle + rb"""(?=['"]? ?(?:%b|\\u2026)|\Z)""" % _ELLIPSIS
                content = re.sub(before_cut, partial(hide_end, spelling.startswith), content)
            if tail in content:
                after_cut = rb"(?:\A|(?<=%b)|(?<=%b ))(?! )" % (_ELLIPSIS, _ELLIPSIS) + middle + re.escape(tail)
                content = re.sub(after_cut, partial(hide_end, spelling.endswith), content)
        return content

    def redact_payload(self, payload: bytes) -> bytes:
        """Redact the bytes of a message. They keep their length, on which a protocol's framing depends."""
        payload = self._redact_known(payload, lambda mask, length: mask[:length].ljust(length, b"*"))
        return _replace_at(IN_MESSAGES + IN_TEXT, payload, _hide_in_message)

    def redact_payloads(self, content: bytes) -> bytes:
        """Redact the messages that JSON holds in Base64."""

        @lru_cache  # many such strings are words, which recur
        def redact_string(string: bytes) -> bytes:
            payload = binascii.a2b_base64(string)
            redacted = self.redact_payload(payload)
            return string if redacted == payload else binascii.b2a_base64(redacted, newline=False)

        return _BASE64_STRING.sub(lambda match: redact_string(match[0]), content)


def _replace_at(
    positions: tuple[Position, ...], content: bytes, replace: Callable[[Position, bytes, bytes], bytes]
) -> bytes:
    """Replace each value at these positions. `replace` gets the position, the text that introduces it, and the value."""

    def replace_match(position: Position, match: re.Match[bytes]) -> bytes:
        if match[1] is None:
            return match[0]
        before = match.string[match.start() : match.start(1)]
        return before + replace(position, before, match[1]) + match.string[match.end(1) : match.end()]

    for position in select_positions(content, positions):
        content = position.pattern.sub(partial(replace_match, position), content)
    return content


def _hide_in_text(position: Position, _before: bytes, value: bytes) -> bytes:
    return b"***" if _LITERAL.fullmatch(value) and _is_credential(position, value) else value


def _hide_in_message(position: Position, _before: bytes, value: bytes) -> bytes:
    return b"*" * len(value) if _is_credential(position, value) else value


def _is_credential(position: Position, value: bytes) -> bool:
    text = value.decode(errors="replace").rstrip(".:!?")  # it may end a sentence
    if _MASK.fullmatch(value) or text.lower() in SWITCH_VALUES:
        return False
    return position.is_certain or not (is_ordinary(text) or is_name(text))


def _ends_string(text: bytes) -> bool:
    return b'"' in text.replace(b'\\"', b"")


def current_masker() -> Masker:
    """Return the masker for the secrets that are set now. The user's code may set more, as from a `.env` file."""
    return _masker_for(tuple(find_secrets().items()), list_noted_names())


@lru_cache(maxsize=1)
def _masker_for(secrets: tuple[tuple[str, str], ...], names: frozenset[str]) -> Masker:
    return Masker(dict(secrets), names)


def redact(text: str) -> str:
    """Return a text without secrets, for people to read."""
    return current_masker().redact(text.encode(errors="surrogatepass")).decode(errors="surrogatepass")


def restore(content: bytes) -> bytes:
    """Return masked JSON with the secrets that are available. The other references stay."""
    if not _REFERENCE.search(content):
        return content
    values = current_masker().values

    def look_up(match: re.Match[bytes]) -> bytes:
        name = match[1].decode()
        # The run's process may have known other values of the variable, as from other tests. Here there is only one.
        if not any(each.startswith(name.partition(".")[0] + ".value") for each in values):
            name = re.sub(r"\.value\d+", "", name)
        value = values.get(name)
        return match[0] if value is None else json.dumps(value)[1:-1].encode()

    return _REFERENCE.sub(look_up, content)


def name_missing_secrets(*files: Path) -> str:
    """Return the names of the variables that these files refer to and that are not set, or "" if there are none."""
    contents = (restore(file.read_bytes()) for file in files if file.is_file())
    names = {name.decode().partition(".")[0] for content in contents for name in _REFERENCE.findall(content)}
    return ", ".join(sorted(names))


def require_secrets(*files: Path) -> None:
    """Raise `UsageError` unless all secrets of a saved plan are available."""
    if names := name_missing_secrets(*files):
        raise UsageError(f"{files[0]}: the run needs a secret, which was not saved; set {names} in the environment")


def _forms(value: str) -> dict[str, str]:
    """Return the values that a program commonly derives from a secret, by the suffix of their reference."""
    data = os.fsencode(value)
    forms = {
        "": value,
        ".url": quote(data, safe=""),
        ".path": quote(data),
        ".query": quote_plus(data),
        ".unquoted": unquote(value),
        ".json": json.dumps(value, ensure_ascii=False)[1:-1],
        ".json_ascii": json.dumps(value)[1:-1],
        ".repr": repr(value)[1:-1],
        ".bytes": repr(data)[2:-1],
        ".shell": value.replace("'", "'\"'\"'"),
    }
    if not is_ordinary(value):
        forms[".hex"] = data.hex()
        for offset in range(3):  # Base64 depends on the position, and the characters at both ends on the neighbors
            encoded = binascii.b2a_base64(bytes(offset) + data).decode()
            forms[f".base64_{offset}"] = encoded[(offset * 4 + 2) // 3 : (offset + len(data)) * 4 // 3]
        forms |= {f".line{number}": line for number, line in enumerate(value.splitlines(), 1) if not is_ordinary(line)}
    suffixes = {form: suffix for suffix, form in reversed(forms.items())}
    return {suffix: form for suffix, form in forms.items() if suffixes[form] == suffix}


def _in_json(value: str) -> list[str]:
    return [json.dumps(value, ensure_ascii=is_ascii)[1:-1] for is_ascii in (False, True)]


def _in_other_formats(value: str) -> list[str]:
    """Return how a value looks in plain text, CSV, nested JSON and HTML."""
    texts = [value, value.replace('"', '""'), *(nested for text in _in_json(value) for nested in _in_json(text))]
    return texts + [text.translate(escapes) for text in (*texts, *_in_json(value)) for escapes in _HTML_ESCAPES]


def _labeled_patterns(name: str, spelling: bytes) -> Iterator[tuple[bytes, re.Pattern[bytes]]]:
    """Yield each label after which an ordinary value is a secret, and a pattern with a group for both."""
    value = re.escape(spelling)
    yield b"://", re.compile(b"(%b)(%b)(?=@)" % (_URL_USER, value))
    for label in map(str.encode, (name.partition(".")[0], *_PASSWORD_LABELS)):
        yield label, re.compile(rb"(%b%b)(%b)(?![\w-])" % (re.escape(label), _AFTER_LABEL, value))
