"""Matches the patterns of gitignore(5). This is the algorithm of sdk/typescript/source/gitignore.ts, and tests compare both with Git."""

from __future__ import annotations

import os
import re
from typing import NamedTuple

# The groups are `**` as a whole segment, and the negation and the members of a set such as `[!a-z]`.
_TOKENS = re.compile(r"(?<![^/])(\*{2,}(?:/|\Z))|\*+|\[([!^]|(?![!^]))((?:\]|(?!\]))(?:\[:[a-z]*:\]|\\.|[^\]\\])*)\]|\\.|.", re.DOTALL)
# The groups are the name of a class, and the first and last character of a range.
_SET_MEMBERS = re.compile(r"\[:([a-z]*):\]|(\\.|.)(?:-(\\.|.))?", re.DOTALL)
_CHARACTER_CLASSES = {
    "alnum": "0-9A-Za-z",
    "alpha": "A-Za-z",
    "blank": r" \t",
    "cntrl": r"\x00-\x1f\x7f",
    "digit": "0-9",
    "graph": "!-~",
    "lower": "a-z",
    "print": " -~",
    "punct": r"!-/:-@\[-`{-~",
    "space": r" \t\n\r",
    "upper": "A-Z",
    "xdigit": "0-9A-Fa-f",
}


class IgnoreRule(NamedTuple):
    expression: re.Pattern[str]
    is_negated: bool
    is_for_directories: bool


def parse_gitignore(content: bytes) -> list[IgnoreRule]:
    # Git compares bytes, so patterns and paths have one character for each byte.
    lines = content.removeprefix(b"\xef\xbb\xbf").decode("latin1").split("\n")
    rules = [_parse_rule(line.removesuffix("\r")) for line in lines if not line.startswith("#")]
    return [rule for rule in rules if rule is not None]


def matching_rule(rules: list[IgnoreRule], path: str, is_directory: bool) -> IgnoreRule | None:
    """Returns the last rule that matches the path itself, which is relative to the .gitignore file. The caller checks the parents."""
    text = os.fsencode(path).decode("latin1")
    return next((rule for rule in reversed(rules) if (is_directory or not rule.is_for_directories) and rule.expression.search(text)), None)


def _parse_rule(line: str) -> IgnoreRule | None:
    """Returns None for an empty or malformed pattern, which matches nothing in Git."""
    trimmed = re.sub(r"(\\.)| +\Z", r"\1", line)
    pattern = trimmed.removeprefix("!").removesuffix("/")
    body = _join([_translate_token(token) for token in _TOKENS.finditer(pattern.removeprefix("/"))])
    if not body:
        return None
    start = "^" if "/" in pattern else "(?:^|/)"
    return IgnoreRule(re.compile(rf"{start}{body}\Z", re.DOTALL), trimmed.startswith("!"), trimmed.endswith("/"))


def _translate_token(match: re.Match[str]) -> str | None:
    token, any_depth, negation, members = match.group(0, 1, 2, 3)
    if any_depth is not None:
        return "(?:.*/)?" if any_depth.endswith("/") else ".*"
    if members is not None:
        body = _join([_translate_member(member) for member in _SET_MEMBERS.finditer(members)])
        return None if body is None else f"(?!/)[{'^' if negation else ''}{body}]"
    if token in ("[", "\\"):
        return None
    if token == "?":
        return "[^/]"
    return "[^/]*" if token.startswith("*") else _literal(token)


def _translate_member(match: re.Match[str]) -> str | None:
    name, first, last = match.groups()
    if name is not None:
        return _CHARACTER_CLASSES.get(name)
    # In Git, a reversed range matches its first character.
    return f"{_literal(first)}-{_literal(last)}" if last and first[-1] < last[-1] else _literal(first)


def _join(parts: list[str | None]) -> str | None:
    return None if None in parts else "".join(part or "" for part in parts)


def _literal(token: str) -> str:
    """Matches the last character of a token, which can start with a backslash."""
    return f"\\x{ord(token[-1]):02x}"
