"""The tools of mcp_kit_test.go in FastMCP: python server.py PORT [stateless]"""

import asyncio
import collections
import sys

from fastmcp import FastMCP
from starlette.responses import JSONResponse

server = FastMCP("test")
ran = collections.Counter()


def add(name):
    async def tool() -> str:
        ran[name] += 1
        if name == "wait":
            await asyncio.Event().wait()
        return name

    server.tool(tool, name=name)


for name in ("search", "bulk", "wait", "delete_all"):
    add(name)


@server.custom_route("/ran", methods=["GET"])
async def report(_):
    return JSONResponse(ran)


server.run(
    "http", port=int(sys.argv[1]), stateless_http="stateless" in sys.argv, show_banner=False, log_level="critical"
)
