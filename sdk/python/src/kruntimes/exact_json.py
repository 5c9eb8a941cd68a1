"""Converts a user's values to and from JSON without losing data silently. docs/reference/function-behavior.md lists the conversions.

Handler workers run this file too, on the Python of the Runtime's image. It must import only the standard library.
"""

from __future__ import annotations

import json
import math
import re
from typing import Any

_ENCODERS = {nan: json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=nan) for nan in (False, True)}
_CONVERTED_KEY = re.compile(r'"(?:[-0-9][-+.e0-9]*|true|false|null)":')


def encode_json(value: Any, allow_nan: bool = False) -> bytes:
    """Raises `TypeError` or `ValueError` if JSON cannot represent a part of the value."""
    text = _ENCODERS[allow_nan].encode(value)
    if _CONVERTED_KEY.search(text):
        json.loads(text, object_pairs_hook=_check_keys)
    # UTF-8 cannot encode a lone surrogate, but its Python escape is also its JSON escape.
    return text.encode("utf-8", "backslashreplace")


def _check_keys(pairs: list[tuple[str, Any]]) -> None:
    seen = set()
    for key, _ in pairs:
        if key in seen:
            raise ValueError(f"two keys of a dict both become {key!r} in JSON; use distinct strings as its keys")
        seen.add(key)


def _finite_float(text: str) -> float:
    number = float(text)
    if math.isinf(number):
        raise ValueError("a number is too large for a 64-bit float; send it as a string")
    return number


_DECODER = json.JSONDecoder(parse_float=_finite_float)


def decode_json(text: str) -> Any:
    """Like `json.loads`, but raises `ValueError` if a number would become infinity."""
    return _DECODER.decode(text)
