import { createStore } from "../store";

/** A counter that grows with each submit of a change, so that whatever follows an object loads it again. */
export const changes = createStore(0);

/** What an opened form or a button sends. The gateway carries it out once, however often it is submitted. */
export class Submission {
  /** Those that are being submitted. Calls belong to the last one, since a dialog or a sign-in covers the others. */
  static #running: Submission[] = [];

  #key = newKey();
  #calls = 0;
  #replayed = false;
  /** Whether an earlier attempt may have succeeded without our knowing. */
  unconfirmed = false;

  /** Runs send. It returns true if an earlier attempt, whose response was lost, had already succeeded. */
  async run(send: () => unknown): Promise<boolean> {
    this.#calls = 0;
    this.#replayed = false;
    Submission.#running.push(this);
    try {
      await send();
      const repeated = this.unconfirmed && this.#replayed;
      this.#key = newKey();
      this.unconfirmed = false;
      return repeated;
    } finally {
      Submission.#running = Submission.#running.filter((s) => s !== this);
      if (this.#calls > 0) changes.set(changes.get() + 1);
    }
  }

  /** Sends a request. One that changes something gets the running submission's Idempotency-Key. */
  static async fetch(request: Request, fetch: (request: Request) => Promise<Response>): Promise<Response> {
    const s = Submission.#running.at(-1);
    if (!s || !isChange(request)) return fetch(request);
    request.headers.set("Idempotency-Key", `${s.#key}-${s.#calls++}`); // a form may make several calls
    request.headers.append("Prefer", "replay");
    const before = s.unconfirmed;
    s.unconfirmed = true;
    const response = await fetch(request);
    s.unconfirmed = before || response.status >= 500; // also a balancer's
    s.#replayed = response.headers.has("Idempotent-Replayed");
    return response;
  }
}

/** Whether a request may change something. Searches and previews are POST, too. */
export function isChange(request: Request): boolean {
  const url = new URL(request.url);
  return request.method !== "GET" && url.searchParams.get("dry_run") !== "true"
    && !(request.method === "POST" && /\/(keys:search|tiers\/[^/]+\/preview)$/.test(url.pathname));
}

function newKey(): string {
  // crypto.randomUUID is missing on pages that came over plain HTTP from another machine.
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}

/** The header with which a change applies only to an object as it was seen: its revision or ETag, or none if it did not exist. */
export function asSeen(version: number | string | undefined): Record<string, string> {
  if (!version) return { "If-None-Match": "*" };
  return { "If-Match": typeof version === "number" ? `"${version}"` : version };
}

/** The headers with which a call creates something, and never replaces it, not even if it is built in or of the file. */
export const onlyNew = { "If-None-Match": "*", Prefer: "new" } as const;

/** The header with which a change is refused if it cannot do what it is for. */
export const effective = { Prefer: "effective" } as const;
