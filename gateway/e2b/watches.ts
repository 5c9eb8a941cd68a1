/** The methods of envd's filesystem service that watch a directory, either as a stream or by polling. */
import { posix } from "node:path";
import { Type } from "@sinclair/typebox";
import type { Infer } from "#api/contract.ts";
import type { FileEvent } from "#api/sessions/files.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import { requestOf, sendStream } from "./connect-protocol.ts";
import type { SandboxSession } from "./connections.ts";
import { Entries, unlessMissing } from "./entries.ts";
import { httpError, unsupported } from "./errors.ts";
import { parseJson } from "./exchange.ts";
import { sandboxFiles } from "./files.ts";
import { Path } from "./filesystem.ts";
import { homeDirectory } from "./sandbox.ts";
import { absolutePath, isInHome, type SandboxRoutes } from "./sandbox-call.ts";

const WatchRequest = Type.Object({
  path: Path,
  recursive: Type.Optional(Type.Boolean()),
  includeEntry: Type.Optional(Type.Boolean()),
});
type WatchRequest = Infer<typeof WatchRequest>;

/** The ID that an SDK receives contains everything that a replica needs to know about the watcher. */
const Watcher = Type.Object({ ...WatchRequest.properties, id: Type.String() });
const WatcherRequest = Type.Object({ watcherId: Type.String() });
const watcherOf = ({ watcherId }: Infer<typeof WatcherRequest>) =>
  parseJson(Watcher, Buffer.from(watcherId, "base64url"));

export const watchRoutes: SandboxRoutes = {
  async "POST /filesystem.Filesystem/WatchDir"({ exchange, session }) {
    const request = await requestOf(exchange, WatchRequest);
    const watch = session.begin({ watch: targetOf(request) });
    async function* messages() {
      if (await watch.started) yield { start: {} };
      for await (const filesystem of eventsOf(session, watch, request)) yield { filesystem };
    }
    await sendStream(exchange, messages(), { keepalive: {} });
  },
  async "POST /filesystem.Filesystem/CreateWatcher"({ exchange, session }) {
    const { path, recursive, includeEntry } = await exchange.readJson(WatchRequest);
    const { id, result } = session.begin({
      createWatcher: targetOf({ path: path ?? "", recursive: recursive ?? false }),
    });
    await result;
    exchange.send(200, { watcherId: Buffer.from(JSON.stringify({ id, path, includeEntry })).toString("base64url") });
  },
  async "POST /filesystem.Filesystem/GetWatcherEvents"({ exchange, session }) {
    const watcher = watcherOf(await exchange.readJson(WatcherRequest));
    const changes = session.begin({ readWatcher: { id: watcher.id } });
    exchange.send(200, { events: await Array.fromAsync(eventsOf(session, changes, watcher)) });
  },
  async "POST /filesystem.Filesystem/RemoveWatcher"({ exchange, session }) {
    const { id } = watcherOf(await exchange.readJson(WatcherRequest));
    await session.begin({ removeWatcher: { id } }).result;
    exchange.send(200, {});
  },
};

function targetOf(request: WatchRequest): { path: string; recursive: boolean } {
  const path = absolutePath(request.path);
  if (!isInHome(path)) throw unsupported(`watching ${path}`, `watch a directory in ${homeDirectory}`);
  return { path, recursive: request.recursive ?? false };
}

async function* eventsOf(
  session: SandboxSession,
  operation: RemoteOperation,
  request: WatchRequest,
): AsyncGenerator<object> {
  const entries = new Entries(sandboxFiles(session));
  for await (const { data } of operation.output()) {
    for (const event of JSON.parse(Buffer.from(data).toString()) as FileEvent[]) {
      const path = posix.join(absolutePath(request.path), event.path);
      const entry =
        request.includeEntry && event.type !== "Removed" ? await unlessMissing(entries.at(path)) : undefined;
      for (const type of typesOf(event, path)) yield { name: event.path, type: `EVENT_TYPE_${type}`, entry };
    }
  }
  await operation.result;
}

function typesOf({ type, kind }: FileEvent, path: string): readonly string[] {
  switch (type) {
    case "Created":
      // The session does not separate creating a file from setting its mode and content. envd reports all three for an upload.
      return kind === "File" ? ["CREATE", "CHMOD", "WRITE"] : ["CREATE"];
    case "Modified":
      return [kind === "Directory" ? "CHMOD" : "WRITE"];
    case "Removed":
      return ["REMOVE"];
    case "Dropped":
      throw httpError(400, `${path} is unreadable or has too many entries to watch; watch a smaller directory`);
  }
}
