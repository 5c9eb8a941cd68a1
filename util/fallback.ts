/** Returns the result of a call, or undefined if it throws. */
export function tryOrUndefined<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

/**
 * Returns the result of a system call, or undefined if it fails with one of the error codes. Rethrows any other error.
 */
export function unlessErrno<T>(codes: readonly string[], call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (codes.includes((error as { code?: string }).code ?? "")) return undefined;
    throw error;
  }
}
