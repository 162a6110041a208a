"""Twenty Python clients live through the scene of mcp_test.go: python clients.py URL TOKEN DISTURB_URL"""

import asyncio
import contextlib
import sys
import urllib.request

from fastmcp import Client

url, token, disturb = sys.argv[1:]


async def call(client, name, is_error, text):
    result = await client.call_tool(name, {}, raise_on_error=False)
    assert result.is_error == is_error and text in result.content[0].text, result


async def work(client):
    names = sorted(tool.name for tool in await client.list_tools())
    assert names == ["bulk", "search", "wait"], names
    await call(client, "search", False, "search")


async def main():
    async with contextlib.AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(Client(url, auth=token)) for _ in range(20)]
        await asyncio.gather(*map(work, clients))
        await call(clients[0], "bulk", False, "bulk")
        await asyncio.gather(*(call(client, "bulk", True, "has used its") for client in clients))
        await asyncio.to_thread(urllib.request.urlopen, disturb)
        await asyncio.gather(*map(work, clients))
    print(len(clients), "finished")


asyncio.run(main())
