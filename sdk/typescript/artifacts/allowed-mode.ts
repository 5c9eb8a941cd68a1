import { statSync } from "node:fs";

/**
 * Returns the permission bits that a download to this path may have. It never gets more than the file that it replaces.
 */
export function allowedMode(path: string): number {
  try {
    return statSync(path).mode & 0o777;
  } catch {
    // There is no file to replace, or the write reports the same error.
    return 0o777;
  }
}
