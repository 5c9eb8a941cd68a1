import { rmSync } from "node:fs";
import { mkdtemp, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { maxSocketRoot } from "#local/node/layout.ts";
import { errorMessage } from "#util/error-message.ts";
import type { StateDirectories } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";

export const systemStateDirectories: StateDirectories = {
  async make() {
    for (const parent of [tmpdir(), "/tmp"]) {
      const prefix = join(await realpath(parent).catch(() => parent), "krt-");
      if (Buffer.byteLength(prefix) + 6 > maxSocketRoot) continue;

      try {
        return await mkdtemp(prefix);
      } catch (error) {
        const reason = errorMessage(error);
        throw new CliError(`cannot create a temporary directory: ${reason}`, {
          advice: "Set TMPDIR to a writable directory.",
          exitCode: exitCodes.platform,
          cause: error,
        });
      }
    }

    throw new CliError("the path of the temporary directory is too long for Unix sockets", {
      advice: `Set TMPDIR to a directory with a path of at most ${maxSocketRoot - 11} bytes.`,
      exitCode: exitCodes.platform,
    });
  },
  async remove(path) {
    await rm(path, { recursive: true, force: true, maxRetries: 3 });
    await (await import("#local/node/linked-volumes.ts")).removeAbandonedVolumes();
  },
  removeOnAbruptExit(path) {
    const remove = () => {
      try {
        rmSync(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });
      } catch {
        // Processes of terminating Pods may still be writing to the directory.
        process.stderr.write(`krt: ${path} could not be removed\n`);
      }
    };

    process.once("exit", remove);
    return () => process.off("exit", remove);
  },
};
