"""An application with pages and an API that knows nothing about log-ins. The gateway tells it who calls."""

import asyncio
import base64
import html
import json
import time

from fastapi import FastAPI, Header, HTTPException, Request, WebSocket
from fastapi.responses import HTMLResponse, StreamingResponse

app = FastAPI()


@app.get("/health")
def health():
    return {}


@app.api_route("/api/me", methods=["GET", "POST"])
async def me(request: Request, authorization: str = Header(), x_tenant_id: str = Header()):
    claims = json.loads(base64.urlsafe_b64decode(authorization.split(".")[1] + "=="))
    if claims["exp"] < time.time():
        raise HTTPException(401, "the token has expired")
    return {"tenant": x_tenant_id, "expires": claims["exp"], "cookie": request.headers.get("cookie", "")}


@app.get("/public/headers")
async def headers(request: Request):
    return dict(request.headers)


@app.get("/api/events")
async def events():
    async def ticks():
        while True:
            yield "data: tick\n\n"
            await asyncio.sleep(0.5)

    return StreamingResponse(ticks(), media_type="text/event-stream")


@app.websocket("/api/socket")
async def socket(ws: WebSocket):
    await ws.accept()
    async for text in ws.iter_text():
        await ws.send_text(f"{text} {ws.headers['x-auth-subject']}")


@app.get("/app/{page}", response_class=HTMLResponse)
async def page(page: str, x_auth_subject: str = Header()):
    return f"""<!doctype html><title>Portal</title><h1>{html.escape(page)} of {html.escape(x_auth_subject)}</h1>
    <form method="POST" action="/api/me"><button>Save</button></form><a href="/oauth2/logout">Log out</a>"""
