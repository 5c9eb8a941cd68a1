"""A small HTTP service: `krt function deploy service.py`, then GET .../functions/service/http/primes/30 at the gateway."""

from typing import Any

PRIMES = [n for n in range(2, 1000) if all(n % d for d in range(2, n))]  # once for each warm worker


def handle(event: Any, context: Any) -> Any:
    match context.method, (context.path or "").strip("/").split("/"):
        case "GET", ["primes", limit] if limit.isdecimal():
            return [n for n in PRIMES if n < int(limit)]
        case _:
            return context.response({"error": "not found; use GET /primes/LIMIT"}, status=404)
