import { chmodSync, closeSync, openSync } from "node:fs";

/** Files that SQLite keeps beside a database. It makes them with the mode of the database (findCreateFileMode in os_unix.c). */
const besides = ["-wal", "-shm", "-journal"];

/**
 * Makes the file of a database before SQLite does, which would let everybody read it; one that is there, and what lies beside
 * it, is taken from everybody but its owner.
 *
 * A file that is there is never opened: when a process closes a file, all locks go that it has on it (fcntl(2)).
 */
export function keepPrivate(file: string): void {
  try {
    closeSync(openSync(file, "wx", 0o600));
  } catch (error) {
    if (!isErrno(error, "EEXIST")) throw error;
    chmodSync(file, 0o600);
  }
  for (const end of besides) {
    try {
      chmodSync(file + end, 0o600);
    } catch (error) {
      if (!isErrno(error, "ENOENT")) throw error;
    }
  }
}

const isErrno = (error: unknown, code: string) => error instanceof Error && "code" in error && error.code === code;
