import { ApiError } from "../api/client";
import type { Load } from "./load";

/** A load without its last response, if the object has been deleted since. */
export function unlessGone<T>(load: Load<T>): Load<T> {
  return load.error instanceof ApiError && load.error.status === 404 ? { ...load, data: undefined } : load;
}
