/** The files of a sandbox. The session handles the home directory, and commands handle everything else. */
import { type SessionFile, sessionChunkBytes } from "#api/sessions/api.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import { commandFiles } from "./command-files.ts";
import type { SandboxSession } from "./connections.ts";
import { hasFailed } from "./errors.ts";
import { entryBytes, isInHome, type SandboxFiles } from "./sandbox-call.ts";

/** How far the agent reads ahead of a slow client. */
const readAheadBytes = 4 * 1024 * 1024;

function sessionFiles(session: SandboxSession): SandboxFiles {
  const finish = async ({ result }: RemoteOperation) => void (await result);
  return {
    stat: async (path, followLinks = false) =>
      (await session.begin({ stat: { path, followLinks } }).result).file as SessionFile,
    async list(path) {
      const entries: SessionFile[] = [];
      for (let after: string | undefined = ""; after !== undefined; ) {
        const operation: RemoteOperation = session.begin({ listFiles: { path, limit: 10_000, after } });
        const { files = [], next } = await operation.result;
        session.reserve(files.length * entryBytes);
        entries.push(...files);
        after = next;
      }

      return entries;
    },
    async read(path, onData) {
      const operation = session.begin({ readFile: { path } });
      let isLarge = false;
      for await (const { data } of operation.output()) {
        if (!isLarge && data.byteLength >= sessionChunkBytes) session.reserve(readAheadBytes);

        isLarge ||= data.byteLength >= sessionChunkBytes;
        await onData(data);
      }

      await operation.result;
    },
    async write(path, content) {
      const operation = session.begin({ writeFile: { path } });
      await Promise.all([operation.input.feed(content), operation.result]);
    },
    makeDirectory: (path) => finish(session.begin({ makeDirectory: { path } })),
    remove: (path) => finish(session.begin({ remove: { path } })),
    rename: (from, to) => finish(session.begin({ rename: { from, to } })),
  };
}

/** Whether the session accepts a path, which does not have to exist. */
export async function isSessionPath(session: SandboxSession, path: string): Promise<boolean> {
  if (!isInHome(path)) return false;
  return session.begin({ stat: { path, followLinks: true } }).result.then(
    () => true,
    (error: unknown) => !hasFailed(error, "Invalid"),
  );
}

export function sandboxFiles(session: SandboxSession): SandboxFiles {
  const direct = sessionFiles(session);
  const commands = commandFiles(session);
  /** The session also rejects a path in the home directory if a link leads out of it. */
  const either = <T>(paths: readonly string[], use: (files: SandboxFiles) => Promise<T>): Promise<T> =>
    paths.every(isInHome)
      ? use(direct).catch((error: unknown) => (hasFailed(error, "Invalid") ? use(commands) : Promise.reject(error)))
      : use(commands);
  return {
    stat: (path, followLinks) => either([path], (files) => files.stat(path, followLinks)),
    list: (path) => either([path], (files) => files.list(path)),
    read: (path, onData) => either([path], (files) => files.read(path, onData)),
    // The content can be read only once, so there is no second try.
    write: async (path, content) => ((await isSessionPath(session, path)) ? direct : commands).write(path, content),
    makeDirectory: (path) => either([path], (files) => files.makeDirectory(path)),
    remove: (path) => either([path], (files) => files.remove(path)),
    rename: (from, to) => either([from, to], (files) => files.rename(from, to)),
  };
}
