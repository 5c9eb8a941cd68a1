/** envd's filesystem service, apart from watching. */
import { Type } from "@sinclair/typebox";
import { Entries, ignoreNotFound } from "./entries.ts";
import { httpError } from "./errors.ts";
import { sandboxFiles } from "./files.ts";
import { absolutePath, type SandboxRoutes } from "./sandbox-call.ts";

/** Protobuf's JSON omits an empty string, which means the home directory. */
export const Path = Type.Optional(Type.String({ maxLength: 4096 }));

const PathRequest = Type.Object({ path: Path });
const ListRequest = Type.Object({ path: Path, depth: Type.Optional(Type.Integer({ minimum: 0 })) });
const MoveRequest = Type.Object({ source: Path, destination: Path });

export const filesystemRoutes: SandboxRoutes = {
  async "POST /filesystem.Filesystem/Stat"({ exchange, session }) {
    const path = absolutePath((await exchange.readJson(PathRequest)).path);
    exchange.send(200, { entry: await new Entries(sandboxFiles(session)).at(path) });
  },
  async "POST /filesystem.Filesystem/ListDir"({ exchange, session }) {
    const request = await exchange.readJson(ListRequest);
    const files = sandboxFiles(session);
    const path = absolutePath(request.path);
    if ((await files.stat(path, true)).kind !== "Directory") throw httpError(400, `${path} is not a directory`);

    exchange.send(200, { entries: await new Entries(files).below(path, request.depth ?? 1) });
  },
  async "POST /filesystem.Filesystem/MakeDir"({ exchange, session }) {
    const files = sandboxFiles(session);
    const path = absolutePath((await exchange.readJson(PathRequest)).path);
    const existing = await ignoreNotFound(files.stat(path, true));
    if (existing?.kind === "Directory") throw httpError(409, `directory ${path} already exists`);
    if (existing !== undefined) throw httpError(400, `${path} already exists, and is not a directory`);

    await files.makeDirectory(path);
    exchange.send(200, { entry: await new Entries(files).at(path) });
  },
  async "POST /filesystem.Filesystem/Move"({ exchange, session }) {
    const { source, destination } = await exchange.readJson(MoveRequest);
    const files = sandboxFiles(session);
    const path = absolutePath(destination);
    await files.stat(absolutePath(source));
    await files.makeDirectory(absolutePath(`${path}/..`));
    await files.rename(absolutePath(source), path);
    exchange.send(200, { entry: await new Entries(files).at(path) });
  },
  async "POST /filesystem.Filesystem/Remove"({ exchange, session }) {
    await sandboxFiles(session).remove(absolutePath((await exchange.readJson(PathRequest)).path));
    exchange.send(200, {});
  },
};
