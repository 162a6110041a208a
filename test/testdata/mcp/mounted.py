"""The server of the guide's first example, mounted in FastAPI: python mounted.py PORT fastmcp|sdk

fastmcp has the tool search, whose call_tool runs any other tool. sdk is the official SDK, which checks the Host.
"""

import collections
import sys

import uvicorn
from fastapi import FastAPI

port, kind = sys.argv[1:]
names = ["search", "export", "delete_all"]
ran = collections.Counter()

if kind == "fastmcp":
    from fastmcp import FastMCP
    from fastmcp.server.transforms.search import RegexSearchTransform

    mcp = FastMCP("test", transforms=[RegexSearchTransform(always_visible=names)])
    mcp_app = mcp.http_app(path="/")
    app = FastAPI(lifespan=mcp_app.lifespan)
else:
    from mcp.server.fastmcp import FastMCP

    mcp = FastMCP("test", streamable_http_path="/", log_level="CRITICAL")
    mcp_app = mcp.streamable_http_app()
    app = FastAPI(lifespan=lambda _: mcp.session_manager.run())
app.mount("/mcp", mcp_app)


def add(name):
    async def tool() -> str:
        ran[name] += 1
        return name

    mcp.tool(name=name)(tool)


for name in names:
    add(name)


@app.get("/ran")
async def report():
    return ran


uvicorn.run(app, port=int(port), log_level="critical", timeout_graceful_shutdown=1)
