import createClient from "openapi-fetch";
import { operator, presence, signedInAgain, signedOut } from "../session";
import { createStore } from "../store";
import { forBrowser, labelAt, sentence } from "./hints";
import type { components, paths } from "./schema";
import { Submission } from "./submission";

export { asSeen, effective, onlyNew } from "./submission";

/** A type of the OpenAPI document: Schema<"Tenant">. */
export type Schema<Name extends keyof components["schemas"]> = components["schemas"][Name];

/** Why a call of the API failed (RFC 9457). */
export class ApiError extends Error {
  override name = "ApiError";
  /** Whether the call was a change that may have been made, although its response was lost. */
  unconfirmed = false;
  constructor(
    /** 0: there was no response. */
    readonly status: number,
    readonly title: string,
    readonly detail = "",
    /** What is wrong with which part of the request. */
    readonly faults: readonly Fault[] = [],
    readonly requestId = "",
    /** Seconds after which to try again. 0: not stated. */
    readonly retryAfter = 0,
  ) {
    super([detail, ...faults.map((f) => sentence(labelAt(f.parameter ?? f.pointer ?? ""), f.detail))].join(" ").trim() || title);
  }
  /** Whether the same call may succeed later. */
  get passing(): boolean {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
  /** Whether a call with onlyNew has found what it was to create. */
  get exists(): boolean {
    return this.status === 412 && this.title === "Exists already";
  }
}

export interface Fault {
  /** Of the body: #/limit/requests */
  pointer?: string;
  /** Of the query. */
  parameter?: string;
  detail: string;
}

/** Whether the gateway responded to the last call. */
export const responding = createStore(true);

/** Sends a request, and notes whether the gateway responds. */
export async function send(request: Request): Promise<Response> {
  try {
    const response = await fetch(request);
    responding.set(true);
    return response;
  } catch (error) {
    if (request.signal.aborted) throw error;
    responding.set(false);
    throw new ApiError(0, "No response", "Cannot reach the gateway. It may be restarting, or your connection may be down.");
  }
}

/**
 * The admin API, typed by its OpenAPI document. A call that fails throws an ApiError, so use it with ok:
 *
 *     const page = await ok(api.GET("/api/v1/tenants", { params: { query: { q: "acme" } }, signal }));
 *
 * A call without a valid session waits until the operator has signed in again. So a form loses nothing.
 */
export const api = createClient<paths>({
  baseUrl: location.origin,
  fetch: (first) => Submission.fetch(first, async (request) => {
    for (;;) {
      const who = operator.get();
      const response = await send(request.clone());
      if (response.status !== 401) return response;
      if (operator.get() === who) signedOut(); // otherwise there is a new session since the call was sent
      if (!operator.get()) await signedInAgain(request.signal);
    }
  }),
});

api.use({
  onRequest: ({ request, schemaPath }) => {
    for (const [name, value] of presence()) request.headers.set(name, value);
    // A filter or an address may have a tenant's name. A change fails when its id is new and may be a mistake.
    const reads = request.method === "GET" || schemaPath === "/api/v1/keys:search";
    request.headers.append("Prefer", reads ? "tenant-names" : "handling=strict");
  },
  onResponse: async ({ response }) => {
    if (response.ok) return;
    throw await problem(response);
  },
});

/** The error that a response stands for. */
export async function problem(response: Response): Promise<ApiError> {
  const wait = Number(response.headers.get("Retry-After")) || 0;
  try {
    const p = (await response.json()) as Schema<"Problem"> | Schema<"Reloaded">;
    if ("problems" in p) return new ApiError(response.status, "Invalid configuration", `The configuration was rejected: ${(p.problems ?? []).map((x) => x.message).join("; ")}`);
    const faults = (p.errors ?? []).map((f) => ({ ...f, detail: forBrowser(f.detail) }));
    return new ApiError(response.status, forBrowser(p.title), p.detail && forBrowser(p.detail), faults, p.request_id ?? "", wait);
  } catch {
    return new ApiError(response.status, "No valid response", `The gateway, or a proxy in front of it, has failed (${response.status}).`, [], "", wait);
  }
}

/** The body of a call's response. */
export async function ok<T>(call: Promise<{ data?: T; response: Response }>): Promise<T> {
  return (await call).data as T;
}

/** The body of a call's response, and its ETag: send it as If-Match with a change. */
export async function tagged<T>(call: Promise<{ data?: T; response: Response }>): Promise<{ data: T; etag: string }> {
  const { data, response } = await call;
  return { data: data as T, etag: response.headers.get("ETag") ?? "" };
}
