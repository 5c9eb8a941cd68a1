/** The methods of envd's filesystem service that watch a directory, either as a stream or by polling. */
import { posix } from "node:path";
import { Type } from "@sinclair/typebox";
import type { Infer } from "#api/schema/contract.ts";
import type { FileEvent } from "#api/sessions/files.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import { commandWatch } from "./command-watches.ts";
import { readOnlyMessage, sendStream } from "./connect-protocol.ts";
import type { SandboxSession } from "./connections.ts";
import { Entries, ignoreNotFound } from "./entries.ts";
import { httpError } from "./errors.ts";
import { parseJson } from "./exchange.ts";
import { isSessionPath, sandboxFiles } from "./files.ts";
import { Path } from "./filesystem.ts";
import { absolutePath, type SandboxRoutes } from "./sandbox-call.ts";

const WatchRequest = Type.Object({
  path: Path,
  recursive: Type.Optional(Type.Boolean()),
  includeEntry: Type.Optional(Type.Boolean()),
});
type WatchRequest = Infer<typeof WatchRequest>;

/** The ID that an SDK receives contains everything that a replica needs to know about the watcher. */
const Watcher = Type.Object({
  ...WatchRequest.properties,
  id: Type.String({ pattern: "^[\\w-]+$", "x-expected": "letters, digits, hyphens and underscores" }),
  usesCommands: Type.Optional(Type.Boolean()),
});
const WatcherRequest = Type.Object({ watcherId: Type.String() });
const watcherOf = ({ watcherId }: Infer<typeof WatcherRequest>) =>
  parseJson(Watcher, Buffer.from(watcherId, "base64url"));

export const watchRoutes: SandboxRoutes = {
  async "POST /filesystem.Filesystem/WatchDir"({ exchange, session, random }) {
    const request = await readOnlyMessage(exchange, WatchRequest);
    const watch = targetOf(request);
    const changes = (await isSessionPath(session, watch.path))
      ? streamChanges(session.begin({ watch }))
      : commandWatch(session, "stream", { ...watch, id: random.uuid() });
    async function* messages() {
      await changes.next(); // the first list is empty, and means that the watch is ready
      yield { start: {} };
      for await (const filesystem of streamEvents(session, changes, request)) yield { filesystem };
    }

    await sendStream(exchange, messages(), { keepalive: {} });
  },
  async "POST /filesystem.Filesystem/CreateWatcher"({ exchange, session, random }) {
    const request = await exchange.readJson(WatchRequest);
    const target = targetOf(request);
    const operation = (await isSessionPath(session, target.path))
      ? session.begin({ createWatcher: target })
      : undefined;
    const id = operation?.id ?? random.uuid();
    const watcher = { ...target, id, includeEntry: request.includeEntry, usesCommands: operation === undefined };
    await (operation?.result ?? Array.fromAsync(commandWatch(session, "create", watcher)));
    exchange.send(200, { watcherId: Buffer.from(JSON.stringify(watcher)).toString("base64url") });
  },
  async "POST /filesystem.Filesystem/GetWatcherEvents"({ exchange, session }) {
    const { id, usesCommands, ...request } = watcherOf(await exchange.readJson(WatcherRequest));
    const changes = usesCommands
      ? commandWatch(session, "read", { ...targetOf(request), id })
      : streamChanges(session.begin({ readWatcher: { id } }));
    exchange.send(200, { events: await Array.fromAsync(streamEvents(session, changes, request)) });
  },
  async "POST /filesystem.Filesystem/RemoveWatcher"({ exchange, session }) {
    const { id, usesCommands, ...request } = watcherOf(await exchange.readJson(WatcherRequest));
    if (usesCommands) await Array.fromAsync(commandWatch(session, "remove", { ...targetOf(request), id }));
    else await session.begin({ removeWatcher: { id } }).result;

    exchange.send(200, {});
  },
};

const targetOf = ({ path, recursive = false }: WatchRequest) => ({ path: absolutePath(path), recursive });

async function* streamChanges(operation: RemoteOperation): AsyncGenerator<FileEvent[]> {
  for await (const { data } of operation.output()) yield JSON.parse(Buffer.from(data).toString());
  await operation.result;
}

async function* streamEvents(
  session: SandboxSession,
  changes: AsyncIterable<FileEvent[]>,
  request: WatchRequest,
): AsyncGenerator<object> {
  const entries = new Entries(sandboxFiles(session));
  for await (const events of changes) {
    for (const event of events) {
      const path = posix.join(absolutePath(request.path), event.path);
      const entry =
        request.includeEntry && event.type !== "Removed" ? await ignoreNotFound(entries.at(path)) : undefined;
      for (const type of typesOf(event, path)) yield { name: event.path, type: `EVENT_TYPE_${type}`, entry };
    }
  }
}

function typesOf({ type, kind }: FileEvent, path: string): readonly string[] {
  switch (type) {
    case "Created":
      // The session does not separate creating a file from setting its mode and content. envd reports all three for an
      // upload.
      return kind === "File" ? ["CREATE", "CHMOD", "WRITE"] : ["CREATE"];
    case "Modified":
      return [kind === "Directory" ? "CHMOD" : "WRITE"];
    case "Removed":
      return ["REMOVE"];
    case "Dropped":
      throw httpError(400, `${path} is unreadable or has too many entries to watch; watch a smaller directory`);
  }
}
