"""The application in FastAPI, with each way to tell it its root."""

from fastapi import FastAPI, Request, WebSocket

from witness import around_asgi


def page(handler):
    async def respond(request: Request):
        return request.scope["witness"].ran(handler)

    return respond


def socket(handler):
    async def respond(websocket: WebSocket):
        websocket.scope["witness"].ran(handler)
        await websocket.accept()
        await websocket.receive()

    return respond


async def upload(request: Request):
    await request.body()
    return request.scope["witness"].ran("upload")


async def reports(request: Request):
    return request.scope["witness"].reports()


async def dashboard(request: Request):
    return request.scope["witness"].dashboard(request.headers.get("host", ""))


def build(root_path="", **options):
    app = FastAPI(root_path=root_path, **options)
    app.get("/public/files/{name:path}")(page("file"))
    app.post("/public/feedback")(page("feedback"))
    app.post("/public/uploads/{name:path}")(upload)
    app.websocket("/public/socket")(socket("socket"))
    app.get("/catalog")(page("catalog"))
    app.get("/items/{id}")(page("item"))
    app.delete("/items/{id}")(page("delete-item"))
    app.api_route("/invoices", methods=["GET", "HEAD"], include_in_schema=False)(page("invoices"))
    app.api_route("/admin/users", methods=["GET", "POST", "OPTIONS"], include_in_schema=False)(page("users"))
    app.websocket("/admin/socket")(socket("admin-socket"))
    app.get("/orgs/{org}/billing")(page("billing"))
    app.get("/export")(page("export"))
    app.post("/login")(page("login"))
    app.get("/reports")(reports)
    app.get("/dashboard")(dashboard)
    # The document lists these paths even if /api is the root, although /api/admin/users then runs another handler.
    app.get("/api/{name}")(page("namesake"))
    app.get("/api/{name}/{part}")(page("namesake"))

    internal = FastAPI()
    internal.get("/keys")(page("keys"))
    # If a path lacks the application's root, Starlette does not remove the prefix of the mount either.
    internal.get("/internal/keys")(page("keys"))
    app.mount("/internal", internal)
    return app


def with_forwarded_root(app):
    async def rooted_app(scope, receive, send):
        if scope["type"] != "lifespan":
            scope["root_path"] = scope["witness"].header("x-forwarded-prefix")
        await app(scope, receive, send)

    return rooted_app


def below(prefix, app):
    outer = FastAPI()
    outer.mount(prefix, app)
    return outer


plain = around_asgi(build())
rooted = around_asgi(build("/api"))
deeply_rooted = around_asgi(build("/prod/api"))
told = around_asgi(with_forwarded_root(build()))
unnamed = around_asgi(build("/api", root_path_in_servers=False))
mounted = around_asgi(below("/v1", build()))
