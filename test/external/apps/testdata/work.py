"""The inputs that the test gives to each script, and the way in which a script reports its steps."""

import contextlib
import os
import subprocess
import traceback

URL = os.environ["APP_URL"]
PLAY = os.environ["APP_PLAY"]  # All plays use one server, so names contain this word.
KEY = os.environ["APP_KEY"]  # An API key of sluice, or empty.
PASSWORD = os.environ["APP_PASSWORD"]
TOKEN = os.environ["APP_TOKEN"]
EMAIL = os.environ["APP_EMAIL"]


@contextlib.contextmanager
def step(name):
    """Reports whether a block works. The script goes on after a failure, so that one run shows them all."""
    try:
        yield
    except Exception:  # noqa: BLE001
        print(f"\nstep failed: {name}\n{traceback.format_exc(limit=-3)}", flush=True)
    else:
        print(f"\nstep works: {name}", flush=True)


def plant(secret):
    """Tells the test of a secret that the application has issued."""
    print(f"\nplanted: {secret}", flush=True)


def run(*command):
    """Runs a program that must succeed, and returns its output."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
