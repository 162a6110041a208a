"""A service that signs its own tokens, and tells the gateway who the caller is."""
import os
import time
from dataclasses import dataclass

import jwt
from fastapi import Depends, FastAPI, Header, HTTPException, Response
from fastapi.security import OAuth2PasswordBearer, OAuth2PasswordRequestForm


@dataclass
class User:
    id: str
    organization: str
    tier: str


SECRET = os.environ["SESSION_SECRET"]
USERS = {"ada": User("ada", "acme", "premium"), "bob": User("bob", "globex", "standard")}  # in place of your database
app = FastAPI(openapi_url="/api/v1/openapi.json")
bearer = OAuth2PasswordBearer("/api/v1/login/access-token")


def current_user(token: str = Depends(bearer)):
    try:
        return USERS[jwt.decode(token, SECRET, ["HS256"])["sub"]]
    except (jwt.InvalidTokenError, KeyError):
        raise HTTPException(401)


@app.post("/api/v1/login/access-token")
def login(form: OAuth2PasswordRequestForm = Depends()):
    if form.username not in USERS:  # check the password here
        raise HTTPException(401)
    token = jwt.encode({"sub": form.username, "exp": int(time.time()) + 3600}, SECRET, "HS256")
    return {"access_token": token, "token_type": "bearer"}


@app.get("/api/v1/users/me")
def me(response: Response, user: User = Depends(current_user)):
    response.headers["X-Tenant-ID"] = str(user.organization)
    response.headers["X-Tenant-Tier"] = user.tier
    response.headers["X-Auth-Subject"] = str(user.id)
    return user


@app.get("/api/v1/items", dependencies=[Depends(current_user)])
def items(x_tenant_id: str = Header()):
    return {"tenant": x_tenant_id}


@app.get("/api/v1/utils/health-check/")
def health():
    return True
