"""The example's service, with handlers that last until the test ends their job, which the header X-Job names.

A plain `def` needs one of FastAPI's 40 threads.
"""

import asyncio
import threading
from collections import defaultdict

from app.main import app as example
from fastapi import Header, Request
from fastapi.responses import Response, StreamingResponse


class Job:
    def __init__(self):
        self.arrived = 0
        self.ended = threading.Event()
        self.ended_async = asyncio.Event()
        asyncio.get_running_loop().call_later(45, self.end)  # before the gateway's timeouts

    def end(self):
        self.ended.set()
        self.ended_async.set()


jobs = defaultdict(Job)


@example.get("/items/reports/daily")
@example.get("/items/reports/weekly")
@example.get("/items/reports/yearly")
def slow_report(x_job: str = Header()):
    jobs[x_job].ended.wait()


@example.get("/items/reports/quick")
def quick_report(x_job: str = Header()):
    return jobs[x_job].ended.is_set()


@example.get("/items/reports/csv")
async def export(x_job: str = Header()):
    def rows():
        yield "name,price\n"
        jobs[x_job].ended.wait()

    return StreamingResponse(rows(), media_type="text/csv")


@example.get("/items/reports/poll")
async def poll(x_job: str = Header()):
    await jobs[x_job].ended_async.wait()


@example.get("/poll")
async def poll_until_disconnected(request: Request, x_job: str = Header()):
    job = jobs[x_job]
    while not job.ended.is_set():
        if await request.is_disconnected():
            job.arrived -= 1
            return
        await asyncio.sleep(0.05)


@example.get("/items/reports/chat")
async def chat(x_job: str = Header()):
    async def words():
        yield "hello\n"
        await jobs[x_job].ended_async.wait()

    return StreamingResponse(words(), media_type="text/plain")


@example.get("/public/terms.pdf")
async def terms():
    return Response(bytes(512 << 10), media_type="application/pdf")


@example.get("/jobs/{job}")
async def count_arrived(job: str):
    return jobs[job].arrived


@example.delete("/jobs/{job}")
async def end_job(job: str):
    jobs[job].end()


async def app(scope, receive, send):
    if name := dict(scope.get("headers", [])).get(b"x-job"):
        jobs[name.decode()].arrived += 1
    await example(scope, receive, send)
