"""The example's service, with handlers that need one of FastAPI's 40 threads. The header X-Job groups requests."""

import threading
import time
from collections import defaultdict

from app.main import app as example
from fastapi import Header


class Job:
    def __init__(self):
        self.arrived = 0
        self.ended = []  # an item for each slow report, because append is safe in threads
        self.may_end = threading.Event()


jobs = defaultdict(Job)


@example.get("/items/reports/slow")
def slow_report(x_job: str = Header()):
    """Outlasts a quick report that gets a thread, so that the order does not depend on the machine's speed."""
    job = jobs[x_job]
    if not job.may_end.wait(45):
        job.may_end.set()
    time.sleep(0.25)
    job.ended.append(None)


@example.get("/items/reports/quick")
def quick_report(x_job: str = Header()):
    job = jobs[x_job]
    ended = len(job.ended)
    job.may_end.set()
    return ended


@example.get("/arrived/{job}")
async def count_arrived(job: str):
    return jobs[job].arrived


async def app(scope, receive, send):
    if name := dict(scope.get("headers", [])).get(b"x-job"):
        jobs[name.decode()].arrived += 1
    await example(scope, receive, send)
