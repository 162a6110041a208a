"""The tenant of a request.

sluice removes these headers from clients' requests and sets them itself. They
can be trusted as long as only the gateway can reach this port.
"""

from __future__ import annotations

import logging
import time
from contextvars import ContextVar
from dataclasses import asdict, dataclass

from fastapi import HTTPException, status
import starlette
from starlette.datastructures import Headers
from starlette.types import ASGIApp, Message, Receive, Scope, Send

log = logging.getLogger("app.access")


@dataclass(frozen=True)
class TenantContext:
    """What the gateway knows about the caller; None where it does not apply."""

    tenant: str | None = None
    tier: str | None = None
    subject: str | None = None
    request_id: str | None = None

    @classmethod
    def from_headers(cls, headers: Headers) -> TenantContext:
        return cls(
            tenant=headers.get("x-tenant-id"),
            tier=headers.get("x-tenant-tier"),
            subject=headers.get("x-auth-subject"),
            request_id=headers.get("x-request-id"),
        )

    def as_dict(self) -> dict[str, str | None]:
        return asdict(self)


_current: ContextVar[TenantContext] = ContextVar("tenant_context", default=TenantContext())


def current() -> TenantContext:
    """The context of the request that the running task serves."""
    return _current.get()


def require_tenant() -> str:
    """Dependency: the verified tenant, or 403 for a request that has none.

    On a route with `visitors: tenant`, an anonymous visitor of a tenant's domain has
    that tenant, but no subject.
    """
    context = current()
    if context.tenant is None or context.subject is None:
        raise HTTPException(status.HTTP_403_FORBIDDEN, "This resource belongs to tenants.")
    return context.tenant


def below_root(scope: Scope, root: str) -> Scope:
    """The request as the client has sent it to the gateway, which has removed the root from its path."""
    scope = {**scope, "root_path": root}
    # Since 0.33, Starlette expects the root in the path, and would remove it from /api/api/items a second time.
    if tuple(int(part) for part in starlette.__version__.split(".")[:2]) >= (0, 33):
        scope["path"] = root + scope["path"]
    return scope


class TenantContextMiddleware:
    """Sets the context for HTTP and WebSocket, and the root path.

    Plain ASGI rather than BaseHTTPMiddleware, which runs the application in
    another task and buffers between streams and their client.
    """

    def __init__(self, app: ASGIApp) -> None:
        self.app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self.app(scope, receive, send)
            return

        path = scope["path"]
        headers = Headers(scope=scope)
        # The prefix that the gateway has removed, so that links, redirects and the documentation lead
        # through the gateway.
        if prefix := headers.get("x-forwarded-prefix"):
            scope = below_root(scope, prefix.rstrip("/"))

        token = _current.set(TenantContext.from_headers(headers))
        started = time.perf_counter()
        outcome: int | str = "closed"

        async def observe(message: Message) -> None:
            nonlocal outcome
            if message["type"] == "http.response.start":
                outcome = message["status"]
            await send(message)

        try:
            await self.app(scope, receive, observe)
        finally:
            log.info(
                "%s %s %s %.1fms",
                scope.get("method", "WEBSOCKET"),
                path,
                outcome,
                (time.perf_counter() - started) * 1000,
            )
            _current.reset(token)
