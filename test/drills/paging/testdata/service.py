"""A service that always has some errors. Its handlers can be made to hang or to fail, while its health check passes."""

import asyncio
import itertools
import os
import sys
import time

from fastapi import FastAPI, HTTPException

app = FastAPI()
state = {"fault": "none"}
calls = itertools.count(1)
usual_errors = {0: 500, 70: 404, 140: 422}  # by the number of the call, modulo 200

# After a crash, the service listens again at a fixed time, so that a slow start does not lengthen the fault.
time.sleep(max(0, float(os.environ.get("BACK_AT", "0")) - time.time()))


async def hang() -> None:
    await asyncio.sleep(90)


@app.get("/health")
async def health() -> str:
    return "ok"


@app.put("/fault/{fault}")
async def set_fault(fault: str) -> None:
    state["fault"] = fault


@app.put("/crash/{seconds}")
async def crash(seconds: float) -> None:
    os.environ["BACK_AT"] = str(time.time() + seconds)
    asyncio.get_running_loop().call_later(0.1, os.execv, sys.executable, sys.orig_argv)


@app.get("/api/items")
async def items() -> list[int]:
    if state["fault"] == "hang":
        await hang()
    if state["fault"] == "fail":
        raise HTTPException(500)
    if state["fault"] == "deny":
        raise HTTPException(401)
    if status := usual_errors.get(next(calls) % 200):
        raise HTTPException(status)
    return [1, 2, 3]


@app.get("/api/secret")
async def secret() -> None:
    raise HTTPException(403)


@app.get("/api/poll")
async def poll() -> None:
    await hang()
