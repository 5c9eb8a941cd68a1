"""Calls a function many times at once."""

import asyncio

from kruntimes import connect_async


async def main() -> None:
    async with connect_async() as cluster:
        answers = await asyncio.gather(*(cluster.call_function("greet", {"name": str(n)}) for n in range(20)))
        print(len(answers), answers[-1])


asyncio.run(main())
