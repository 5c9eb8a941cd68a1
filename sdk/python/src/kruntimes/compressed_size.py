"""Estimates the compressed size of large files from samples, like sdk/typescript/source/compressed-size.ts."""

from __future__ import annotations

import zlib
from pathlib import Path

_MIN_FILE_BYTES = 8 * 1024 * 1024
_SAMPLE_BYTES = 128 * 1024
_SAMPLE_COUNT = 32
# Samples start at multiples of this fraction, so that they do not line up with regular records in a file.
_GOLDEN_RATIO = 0.618034
# A sample compresses slightly worse than a whole file.
_MARGIN = 0.8


def min_compressed_bytes(file: Path, size: int) -> float:
    """Returns a low estimate, so that a folder that fits is not rejected. A small file counts as empty."""
    if size < _MIN_FILE_BYTES:
        return 0
    ratios = []
    with file.open("rb") as content:
        for index in range(_SAMPLE_COUNT):
            content.seek(int(index * _GOLDEN_RATIO % 1 * (size - _SAMPLE_BYTES)))
            ratios.append(len(zlib.compress(content.read(_SAMPLE_BYTES))) / _SAMPLE_BYTES)
    # With the second best ratio, a header or some padding does not decide.
    return size * _MARGIN * sorted(ratios)[1]
