"""Formats counts and untrusted text for messages."""


def counted(number: int, singular: str, plural: str = "") -> str:
    """Format a count with its noun: `1 run`, `2,000 runs`."""
    return f"{number:,} {singular if number == 1 else plural or singular + 's'}"


def escape(text: str) -> str:
    """Escape control characters and other invisible ones, so that a user's text cannot control a terminal."""
    if text.isprintable():
        return text
    return "".join(letter if letter.isprintable() else letter.encode("unicode_escape").decode() for letter in text)
