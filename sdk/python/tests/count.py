from collections.abc import Iterator


def handle(event: int) -> Iterator[dict[str, int]]:
    for n in range(abs(event)):
        yield {"n": n}
    if event < 0:
        raise RuntimeError("midway")
