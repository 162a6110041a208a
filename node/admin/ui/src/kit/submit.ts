import { useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { Submission } from "../api/submission";

/** Runs send as an attempt of a submission, and explains a failure. It returns true if an earlier attempt had succeeded. */
export async function attempt(submission: Submission, send: () => unknown): Promise<boolean> {
  const repeats = submission.unconfirmed;
  try {
    return await submission.run(send);
  } catch (error) {
    if (!(error instanceof ApiError) || !submission.unconfirmed) throw error;
    const isLost = [0, 502, 504].includes(error.status); // the last two are a balancer's
    error.unconfirmed = isLost || (repeats && error.passing);
    if (isLost) error.message = "The gateway did not respond, and may have made the change. You can try again: it will not be made twice.";
    // Another node, or this one after a restart, does not know the first attempt, and only sees its result.
    else if (repeats && [404, 412].includes(error.status)) error.message = `Your first attempt has probably succeeded. Nothing more was changed. ${error.message}`;
    throw error;
  }
}

export const firstSucceeded = "Your first attempt had already succeeded. Nothing more was changed, but somebody else may have changed it since.";

/** A value as it was when the component first appeared. A form changes what its user has seen, while its page follows the object. */
export function useOpened<T>(value: T): T {
  return useState(() => value)[0];
}
