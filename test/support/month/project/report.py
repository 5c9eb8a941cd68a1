"""Prints a result that needs both an installed package and a file of the source."""

from hashlib import sha256
from pathlib import Path

from packaging.version import Version

latest = max(["1.9", "1.10"], key=Version)
checksum = sha256(Path("data.txt").read_bytes()).hexdigest()
print(f"result={latest}-{checksum}")
