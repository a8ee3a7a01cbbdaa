"""The positions at which protocols, URLs and programs expect a credential.

Each pattern has one group, the credential. A match without that group skips text that only looks like the position.
A pattern begins with a literal or at the start of a word, and whatever it may have to read again is bounded, so a
search takes linear time.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple


class Position(NamedTuple):
    """A place for a credential.

    Attributes:
        hints: Each match contains one of them, in lower case. Looking for them is much faster than the pattern.
        is_certain: False if prose or source code can look the same, so that a word there is probably no credential.
    """

    hints: tuple[bytes, ...]
    pattern: re.Pattern[bytes]
    is_certain: bool


def _at(hints: bytes, pattern: bytes, *, is_certain: bool = True) -> Position:
    return Position(tuple(hints.split()), re.compile(pattern, re.IGNORECASE), is_certain)


_BARE: Final = rb"""[^\0- "'\\,<>;|&`()]++"""
_QUOTE: Final = rb"""\\{,4}["']"""
_GAP: Final = rb"(?: +(?:%b)?|%b,\s{,16}%b)" % (_QUOTE, _QUOTE, _QUOTE)
"""What separates two words of a command, in a shell or in a list of JSON or Python."""

_ARGUMENT: Final = rb"""(?![-,:\]}])((?<=')[^'\n]{1,256}(?=')|(?<=")[^"\\\n]{1,256}(?=")|%b)""" % _BARE
_OPTIONS: Final = rb"""(?=[ "'\\])[^\n;|&]{,200}?(?<=[ "'])"""
"""The words between a program and one of its options."""

_OPTION_VALUE: Final = rb"""(?<![\w-])--?[a-z][\w-]{1,40}+(?:=| +|(?=%b,)%b(?=[\w./-]{,80}+%b))[\w./-]{,64}?""" % (
    _QUOTE,
    _GAP,
    _QUOTE,
)
"""An option and the start of its value, which is one word. Unlike `-ec 'mysql ...'`, `-store mysql` runs no program."""

_MYSQL: Final = rb"\b(?:mysql|mariadb)-?(?:admin|dump)?"
_HEADER: Final = (
    rb"(?:api-?key|-(?:auth|access|secret)-key|(?:api|auth|access|private|security|vault)-token|-secret|-password)"
)
_HEADER_HINTS: Final = b"apikey api-key auth-key access-key -token -secret -password"
_PARAMETER: Final = rb"(?:passw(?:or)?d|pwd|secret(?:_key)?|api[_-]?key|(?:access|auth|refresh|private|security).token)"
_PARAMETER_HINTS: Final = b"passwd= password= pwd= secret= key= token="
CREDENTIAL_NAME: Final = (
    rb"(?:%b|(?<![a-z])(?:pass|auth|jwt)|passcode|passphrase|credentials?|(?:access|auth|refresh)token)" % _PARAMETER
)
"""The end of the name of a field that holds a credential. It omits `token`, which may be that of a lock."""

_CREDENTIAL_HINTS: Final = b"pass pwd secret key token auth jwt credential"
_BULK: Final = rb"\$\d+\r\n[^\r]{,256}\r\n"

IN_MESSAGES: Final = (
    _at(b"authorization:", rb"\n(?:proxy-)?authorization: *(?:[a-z][\w-]{,30} )?([^\r\n]+)"),
    _at(_HEADER_HINTS, rb"\n[\w-]{,40}?%b: *([^\r\n]+)" % _HEADER),
    _at(b"-token:", rb"\n[\w-]{,40}?-token: *([^\r\n]+)", is_certain=False),  # it may be that of a lock or a page
    _at(b"cookie:", rb"\ncookie:[^=\r\n]*=([^\r\n]+)"),
    _at(b"cookie:", rb"\nset-cookie:[^=\r\n]*=([^;\r\n]+)"),
    _at(_PARAMETER_HINTS, rb"(?:\A|\r\n\r\n)\w{,40}?%b=([^&\s]+)" % _PARAMETER),  # the first field of a form
    _at(_CREDENTIAL_HINTS, rb'"[\w.-]{,40}?%b" ?: ?"((?:[^"\\\0-\x1f]|\\.)++)' % CREDENTIAL_NAME),  # a field of JSON
    # Redis: AUTH, HELLO and CONFIG SET.
    _at(b"auth", rb"\*(?:2\r\n\$4\r\nAUTH\r\n|3\r\n\$4\r\nAUTH\r\n%b)\$\d+\r\n([^\r]+)" % _BULK),
    _at(b"hello", rb"\$5\r\nHELLO\r\n%b\$4\r\nAUTH\r\n%b\$\d+\r\n([^\r]+)" % (_BULK, _BULK)),
    _at(b"requirepass masterauth", rb"\$3\r\nSET\r\n\$\d+\r\n(?:requirepass|masterauth)\r\n\$\d+\r\n([^\r]+)"),
    _at(b"setuser", rb"(?<=[\n ])[<>](\S+)"),  # the hint alone limits it to Redis's ACL SETUSER
    # The metadata of a simulated gRPC call.
    _at(b'","', rb'\["(?:authorization|cookie|[\w-]{,40}?%b)","([^"\\]+)' % _HEADER),
)
"""Positions in a whole message of a connection."""

IN_TEXT: Final = (
    # A URL, and data source names: `app:PASSWORD@tcp(db)/shop` and `host=db password=PASSWORD`.
    _at(b"@", rb"""://[^/:@\s"\\]*:(?!password@)([^/?#\s",]+)(?=@)"""),
    _at(b"@", rb"""(?<![\w.-])[\w.-]++:(?!//)([^\s"']{1,128}?)(?=@(?:tcp6?\(|unix\(|(?:[\w.-]{1,64}:\d{2,5})?/\w))"""),
    _at(b"password= pwd=", rb"""=[^\s,;"=]{1,128}+(?:[ ;]{1,4}password|; ?pwd)='?(%b)""" % _BARE),
    _at(_PARAMETER_HINTS, rb"""[?&][\w-]{,40}?%b=([^\0- "'\\&#]++)""" % _PARAMETER),
    _at(b"token= sig= signature=", rb"[?&](?:token|sig|(?:x-\w+-)?signature)=([\w%.~+/=-]{8,}+)", is_certain=False),
    _at(b"key=", rb"[?&]key=(?=[\w-]{,40}?(?-i:[A-Z]))([\w-]{32,}+)"),  # a shorter one is the key of a store
    # The webhooks of Slack, Discord and Telegram.
    _at(
        b"/services/t /api/webhooks/ /bot",
        rb"(?-i:/services/T[A-Z\d]+/B[A-Z\d]+/|/api/webhooks/\d{16,}/|/bot\d+:)([\w-]++)",
    ),
    _at(
        b"authorization",
        rb"""authorization[\\"'\]]{,6} ?[:=,] ?b?(?:%b)?(?:Bearer|Basic|Token) ([\w.~+/=-]++)""" % _QUOTE,
        is_certain=False,
    ),
    _at(_HEADER_HINTS, rb"%b(?:: |%b: ?%b)([\w.~+/=-]++)" % (_HEADER, _QUOTE, _QUOTE), is_certain=False),
    _at(b"auth", rb"(?-i:\bAUTH) (%b)" % _BARE, is_certain=False),
    _at(
        b"password identified",
        rb"\b(?:SET PASSWORD ?=|PASSWORD|IDENTIFIED(?: WITH \w+)? BY) +E?'(?! )((?:[^']|''){1,256})'",
    ),
    _at(
        b"--",
        rb"(?<![\w-])--(?!no-)[\w-]{,40}?(?:passw(?:or)?d|requirepass|masterauth|(?:secret|access|master|api)[-_]?key)"
        rb"(?:=(?:%b)?|%b)%b" % (_QUOTE, _GAP, _ARGUMENT),
        is_certain=False,
    ),
    _at(b"redis- valkey-", rb"(?:redis|valkey)-(?:cli|benchmark)%b(?-i:-a)%b%b" % (_OPTIONS, _GAP, _ARGUMENT)),
    _at(
        b"mysql mariadb",
        rb"%b%b(?=%b(?-i:-p[a-z-]++)(?!\w))" % (_OPTION_VALUE, _MYSQL, _OPTIONS)  # skips `-store mysql -peers`
        + rb"|%b%b(?-i:-p)(?!ort\b)'?%b" % (_MYSQL, _OPTIONS, _ARGUMENT),
    ),
    _at(b"mongosh sshpass", rb"(?:mongosh|sshpass)%b(?-i:-p)%b%b" % (_OPTIONS, _GAP, _ARGUMENT)),
    _at(b"curl etcdctl", rb"(?:curl|etcdctl)%b(?-i:-u|--user)(?:=|%b)[\w.@-]*+:(%b)" % (_OPTIONS, _GAP, _BARE)),
    _at(b"password=", rb"(?<![\w-])password=(?=\S{1,256}?[ ;]{1,4}[a-z]{2,16}=)'?(%b)" % _BARE),
    _at(b"auth", rb"(?-i:\bAUTH) [\w-]{1,64}+ (%b)" % _BARE, is_certain=False),  # after the name of a user
    _at(b"setuser", rb"""SETUSER(?s:.){,200}?['"]>(%b)""" % _BARE),
)
"""Positions in commands, variables, logs and source code. A message may contain any of them too."""


def select_positions(content: bytes, positions: tuple[Position, ...]) -> list[Position]:
    """Return the positions that the content may have."""
    lower = content.lower()
    return [each for each in positions if any(hint in lower for hint in each.hints)]
