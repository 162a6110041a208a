"""A Python client uses the route of the guide's first example: python guide.py URL TOKEN"""

import asyncio
import sys

import httpx
from fastmcp import Client
from mcp import McpError

url, token = sys.argv[1:]


async def main():
    async with Client(url, auth=token) as client:
        names = sorted(tool.name for tool in await client.list_tools())
        assert names == ["export", "search"], names
        assert (await client.call_tool("search", {})).content[0].text == "search"

        # The guide says that the client begins no new session after a 404.
        headers = {"Authorization": f"Bearer {token}", "Mcp-Session-Id": client.transport.get_session_id()}
        httpx.delete(url, headers=headers, follow_redirects=True).raise_for_status()
        for _ in range(2):
            try:
                await client.call_tool("search", {})
            except McpError:
                continue
            raise AssertionError("the client has begun a new session")
    print("finished")


asyncio.run(main())
