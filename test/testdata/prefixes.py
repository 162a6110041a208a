"""Applications whose clients call them below a prefix."""

from fastapi import FastAPI, Request, UploadFile
from fastapi.responses import RedirectResponse


def application(paths=("/items", "/health"), **settings):
    app = FastAPI(**settings)
    for path in paths:
        app.add_api_route(path, lambda: "ok")
    return app


plain = application()
without_docs = application(docs_url=None)
without_redirects = application(redirect_slashes=False)
with_root_path = application(root_path="/api")
with_unlisted_root_path = application(root_path="/api", root_path_in_servers=False)
with_servers = application(servers=[{"url": "https://api.acme.example/api"}])

mounted = application(["/health"])
mounted.mount("/api", application())

# Its document looks like that of --root-path, but its operations really are below /api.
document_outside = application(["/health", "/api/items"])
document_outside.openapi = application(["/items"], servers=[{"url": "/api"}]).openapi

with_upload = application()


@with_upload.post("/files/")
def upload(file: UploadFile):
    return file.filename


billing = application(["/invoices/", "/health", "/admin/refund"])


@billing.put("/blob/{key:path}")
def store(key: str, file: UploadFile):
    return key


@billing.get("/number")
def number(n: int):
    return n


@billing.get("/latest")
def latest(request: Request):
    return RedirectResponse(request.url_for("number"))
