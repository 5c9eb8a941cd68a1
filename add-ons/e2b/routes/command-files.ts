/**
 * File operations as commands, for paths such as `/tmp` that the agent cannot see. The commands have the permissions of
 * the sandbox's own code. Paths are passed as arguments, and never become part of a script.
 */
import { posix } from "node:path";
import type { SessionFile } from "#api/sessions/api.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";
import { timestamp } from "#util/time.ts";
import type { SandboxSession } from "./connections.ts";
import { homeDirectory } from "./sandbox.ts";
import type { SandboxFiles } from "./sandbox-call.ts";
import { entryBytes, isInHome } from "./sandbox-call.ts";

/** Marks these commands, which are not part of the sandbox's process list. */
export const helperIdPrefix = "e2b-files-";

export const missingExitCode = 44;
export const requireTarget = `[ -e "$1" ] || exit ${missingExitCode}`;
const requireEntry = `[ -L "$1" ] || ${requireTarget}`;
/** Prints three strings for each file: its attributes, its name and the target of a link. This needs GNU find. */
const printFile = String.raw`-printf '%y %s %m %U %G %T@\0%f\0%l\0'`;
const maxListingBytes = 8 * 1024 * 1024;
const maxErrorLength = 2000;

/**
 * The commands start in the home directory. On a local cluster, its absolute path would lead to a directory of the
 * machine.
 */
const argumentOf = (path: string): string => (isInHome(path) ? `./${posix.relative(homeDirectory, path)}` : path);

/** Runs a script, and yields its standard output. @param args the first is the path that errors refer to */
export async function* helperOutput(
  session: SandboxSession,
  script: string,
  args: readonly string[],
  input?: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const argv = ["sh", "-c", script, "sh", ...args.map(argumentOf)];
  const command = session.begin({ command: { argv, background: true, input: input !== undefined } }, helperIdPrefix);
  const fed = input && command.input.feed(input);
  // A command whose input has failed would wait forever.
  fed?.catch((error: unknown) => command.abandon(error));
  let stderr = "";
  for await (const { stream, data, afterGap } of command.output()) {
    if (afterGap) throw new OperationFailedError("Lost", "the connection to the sandbox broke; try again");
    if (stream === "stdout") yield data;
    else stderr = (stderr + Buffer.from(data).toString()).slice(0, maxErrorLength);
  }

  await fed;
  const { exitCode, message } = await command.result;
  if (exitCode === missingExitCode) throw new OperationFailedError("NotFound", `${args[0]}: no such file or directory`);
  if (exitCode === 0) return;

  const explanation = [stderr.trim(), message].filter(Boolean).join("\n");
  throw new OperationFailedError("FileFailed", explanation || `exit status ${exitCode}`);
}

export function commandFiles(session: SandboxSession): SandboxFiles {
  async function run(
    script: string,
    paths: readonly string[],
    { input, onData }: { input?: AsyncIterable<Uint8Array>; onData?: (data: Uint8Array) => Promise<void> } = {},
  ): Promise<void> {
    for await (const data of helperOutput(session, script, paths, input)) await onData?.(data);
  }

  async function find(script: string, path: string): Promise<SessionFile[]> {
    const chunks: Uint8Array[] = [];
    let size = 0;
    const onData = async (data: Uint8Array) => {
      size += data.byteLength;
      if (size > maxListingBytes) throw new OperationFailedError("FileFailed", `${path} has too many entries to list`);

      session.reserve(data.byteLength);
      chunks.push(data);
    };

    await run(`${script} ${printFile}`, [path], { onData });
    const files = parseFiles(Buffer.concat(chunks).toString());
    session.reserve(files.length * entryBytes);
    return files;
  }

  return {
    async stat(path, followLinks) {
      const script = followLinks ? `${requireTarget}; find -L` : `${requireEntry}; find`;
      const [file] = await find(`${script} "$1" -maxdepth 0`, path);
      if (file === undefined) throw new OperationFailedError("FileFailed", `${path}: find printed no result`);
      return file;
    },
    list: (path) => find(`${requireTarget}; find -H "$1" -mindepth 1 -maxdepth 1`, path),
    read: (path, onData) => run(`${requireTarget}; exec cat "$1"`, [path], { onData }),
    write: (path, input) => run('mkdir -p "$2" && exec cat > "$1"', [path, posix.dirname(path)], { input }),
    makeDirectory: (path) => run('exec mkdir -p "$1"', [path]),
    remove: (path) => run('exec rm -rf "$1"', [path]),
    rename: (from, to) => run(`${requireEntry}; exec mv -fT "$1" "$2"`, [from, to]),
  };
}

const kinds: Readonly<Record<string, SessionFile["kind"]>> = { f: "File", d: "Directory", l: "Symlink" };
export const kindOf = (letter: string): SessionFile["kind"] => kinds[letter] ?? "Other";
const record = /(\w) (\d{1,15}) ([0-7]{1,4}) (\d{1,10}) (\d{1,10}) (-?\d{1,11}(?:\.\d+)?)\0([^\0]*)\0([^\0]*)\0/gy;

/** The sandbox's code can replace `find`, so parsing stops at anything that is not a record. */
function parseFiles(output: string): SessionFile[] {
  const files = [...output.matchAll(record)].map(
    ([, type = "", size, mode = "", uid, gid, time, name = "", target]) => ({
      name,
      kind: kindOf(type),
      sizeBytes: Number(size),
      mode: Number.parseInt(mode, 8),
      modifiedAt: timestamp(Number(time) * 1000),
      uid: Number(uid),
      gid: Number(gid),
      ...(target && { target }),
    }),
  );
  return files.sort((one, other) => (one.name < other.name ? -1 : 1));
}
