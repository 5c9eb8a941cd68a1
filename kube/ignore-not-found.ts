import { isNotFound } from "#kube/transport.ts";

/** Returns the result of a read, or undefined if the object does not exist. Rethrows any other error. */
export async function ignoreNotFound<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
