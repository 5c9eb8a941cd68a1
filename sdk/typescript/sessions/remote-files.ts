import type { SessionOperation } from "#api/sessions/api.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import { systemCopies } from "./copy-files.ts";
import { OperationFailedError } from "./errors.ts";
import type { FolderCopyDeps } from "./folder-copy.ts";
import { downloadFolder, uploadFolder } from "./folders.ts";
import type { RemoteOperation } from "./remote-operation.ts";
import { RemoteWatch } from "./remote-watch.ts";
import type { SessionFiles } from "./session-files.ts";

const folderOptionNames = ["maxBytes", "signal"];

/** Implements {@link SessionFiles} with the operations of a session. */
export function fileMethods(
  session: FolderCopyDeps["session"],
  begin: (content: SessionOperation, signal?: AbortSignal) => RemoteOperation,
): SessionFiles {
  const deps = { files: systemCopies, session };
  const stat: SessionFiles["stat"] = async (path, options = {}) => {
    rejectUnknownOptions(options, ["followLinks"]);
    const { followLinks } = options;
    const { file } = await begin({ stat: { path, ...(followLinks && { followLinks }) } }).result;
    if (file === undefined) throw new OperationFailedError("Lost", `the session did not describe ${path}`);
    return file;
  };

  return {
    stat,
    async exists(path) {
      try {
        await stat(path, { followLinks: true });
        return true;
      } catch (error) {
        if (error instanceof OperationFailedError && error.reason === "NotFound") return false;
        throw error;
      }
    },
    async watch(path = ".", options = {}) {
      rejectUnknownOptions(options, ["recursive", "exclude", "signal"]);
      const { recursive, exclude, signal } = options;
      return RemoteWatch.open(() => {
        signal?.throwIfAborted();
        return begin({ watch: { path, ...(recursive && { recursive }), ...(exclude && { exclude }) } }, signal);
      });
    },
    async uploadFolder(localPath, path = ".", options = {}) {
      rejectUnknownOptions(options, folderOptionNames);
      return uploadFolder(deps, localPath, path, options);
    },
    async downloadFolder(path, localPath, options = {}) {
      rejectUnknownOptions(options, folderOptionNames);
      return downloadFolder(deps, path, localPath, options);
    },
  };
}
