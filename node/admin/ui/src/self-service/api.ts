import createClient from "openapi-fetch";
import { problem, send } from "../api/client";
import { Submission } from "../api/submission";
import type { components, paths } from "./schema";

export { asSeen, ok, onlyNew } from "../api/client";

/** A type of the OpenAPI document of self-service. */
export type Schema<Name extends keyof components["schemas"]> = components["schemas"][Name];

/** The API of self-service, which is below this page. A call that fails throws an ApiError. */
export const api = createClient<paths>({ baseUrl: new URL(".", location.href).href, fetch: (request) => Submission.fetch(request, send) });

api.use({
  onResponse: async ({ response }) => {
    if (response.ok) return;
    const error = await problem(response);
    if (response.status === 401) error.message = "Your session has ended. Reload this page to log in again.";
    throw error;
  },
});
