"""Streams a command and runs code in a session, with asyncio."""

import asyncio

from kruntimes import connect_async


async def main() -> None:
    async with connect_async() as cluster, cluster.open_session("python") as session:
        command = await session.spawn("seq 3")
        async for piece in command.output():
            print(piece.data.decode(), end="")
        await command.result()

        await session.run_code("prices = [3, 4, 5]")
        print((await session.run_code("sum(prices)")).text)


asyncio.run(main())
