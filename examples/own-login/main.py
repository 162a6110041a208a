"""A service with its own log-in, which tells the gateway who the caller is."""
import os
import time

import jwt
from fastapi import Cookie, FastAPI, Form, Header, HTTPException, Response

SECRET = os.environ["SESSION_SECRET"]
USERS = {"ada": ("acme", "premium"), "bob": ("globex", "standard")}  # in place of your database
app = FastAPI()


@app.post("/login")
def login(response: Response, user: str = Form()):
    if user not in USERS:  # check the password here
        raise HTTPException(401)
    token = jwt.encode({"sub": user, "exp": int(time.time()) + 3600}, SECRET, "HS256")
    response.set_cookie("session", token, httponly=True)


@app.get("/whoami")
def whoami(response: Response, session: str = Cookie("")):
    try:
        user = jwt.decode(session, SECRET, ["HS256"])["sub"]
    except jwt.InvalidTokenError:
        raise HTTPException(401)
    tenant, tier = USERS[user]
    response.headers.update({"X-Tenant-ID": tenant, "X-Tenant-Tier": tier, "X-Auth-Subject": user})


@app.get("/api/items")
def items(x_tenant_id: str = Header()):
    return {"tenant": x_tenant_id}


@app.get("/health")
def health():
    return "ok"
