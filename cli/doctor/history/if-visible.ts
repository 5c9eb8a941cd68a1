import { isInvisible } from "../../kinds/filters.ts";

/** Resolves with undefined if the user may not read a resource, or the cluster does not have it. */
export const ifVisible = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch((error: unknown) => {
    if (isInvisible(error)) return undefined;
    throw error;
  });
