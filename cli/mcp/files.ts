/**
 * The files that the tools read and write. The Pod's agent has a token, so it only opens the session's directories. A
 * command opens any other path, such as `/etc/hosts`, with exactly the access that `run_command` has.
 */
import type { SessionFile } from "#api/sessions/api.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";
import type { Sandbox } from "#sdk/sessions/sandbox.ts";

type DirectoryEntry = Pick<SessionFile, "name" | "kind" | "sizeBytes">;

const timeoutSeconds = 60;
/** The sandbox's code can replace the programs that the scripts call, so their output needs a limit. */
const maxOutputBytes = 8 * 2 ** 20;
const maxErrorLength = 2000;

/** Each script gets its path as `$1`. The scripts must also work with BusyBox and on macOS. */
const prelude = `p=$1; case $p in "~" | "~/"*) p=$HOME\${p#"~"} ;; /*) ;; *) p=./$p ;; esac
fail() { printf '%s\\n' "$*" >&2; exit 1; }`;
const requirePath = '[ -e "$p" ] || fail "$1: no such file or directory"';
/** A pipe or a device could block forever. */
const rejectOtherKinds = '[ -f "$p" ] || [ ! -e "$p" ] || fail "$1 is not a regular file"';
const readScript = `${requirePath}; ${rejectOtherKinds}; exec < "$p"; tail -c "+$2" | head -c "$3"`;
const writeScript = (redirect: string) =>
  `${rejectOtherKinds}; mkdir -p "$(dirname "$p")" && exec cat ${redirect} "$p"`;
/** Prints the line of `ls` and the name of each entry. The first `ls` reports a directory that cannot be read. */
const listScript = `${requirePath}; [ -d "$p" ] || fail "$1 is not a directory"; ls "$p/" > /dev/null && cd "$p" || exit 1
left=$2
for name in .[!.]* ..?* *; do
  line=$(ls -ldn "./$name" 2> /dev/null) || continue
  printf '%s\\0%s\\0' "$line" "$name"
  [ $((left -= 1)) -gt 0 ] || break
done`;

export function readBytes(session: Sandbox, path: string, offset: number, length: number): Promise<Buffer> {
  const direct = async () => Buffer.concat(await Array.fromAsync(session.readStream(path, { offset, length })));
  return orWithCommand(direct(), path, async () =>
    (await runScript(session, readScript, [path, `${offset + 1}`, `${length}`])).subarray(0, length),
  );
}

export function writeText(session: Sandbox, path: string, text: string, append: boolean): Promise<void> {
  return orWithCommand(session.writeFile(path, text, { append }), path, async () => {
    await runScript(session, writeScript(append ? ">>" : ">"), [path], text);
  });
}

/** Returns up to `limit` entries, sorted by name. */
export function listDirectory(session: Sandbox, path: string, limit: number): Promise<DirectoryEntry[]> {
  async function direct(): Promise<DirectoryEntry[]> {
    const entries: DirectoryEntry[] = [];
    for await (const entry of session.listFiles(path)) if (entries.push(entry) === limit) break;
    return entries;
  }

  return orWithCommand(direct(), path, async () =>
    parseListing(`${await runScript(session, listScript, [path, `${limit}`])}`).slice(0, limit),
  );
}

/** The session rejects a path or a link that leaves its directories as `Invalid`. */
function orWithCommand<T>(direct: Promise<T>, path: string, withCommand: () => Promise<T>): Promise<T> {
  return direct.catch((error: unknown) => {
    const isRejected = error instanceof OperationFailedError && error.reason === "Invalid";
    const isPath = path !== "" && !path.includes("\0") && path.isWellFormed();
    return isRejected && isPath ? withCommand() : Promise.reject(error);
  });
}

/** A background command does not wait for the command that is running. @returns the standard output */
async function runScript(session: Sandbox, script: string, args: readonly string[], input = ""): Promise<Buffer> {
  const argv = ["sh", "-c", `${prelude}\n${script}`, "sh", ...args];
  const command = session.spawn(argv, { directory: ".", background: true, input: true, timeoutSeconds });
  // The result reports why the input was not accepted.
  Promise.all([command.write(input), command.end()]).catch(() => {});
  const chunks: Buffer[] = [];
  let outputBytes = 0;
  let stderr = "";
  for await (const { stream, data, afterGap } of command.output) {
    outputBytes += data.length;
    if (afterGap || outputBytes > maxOutputBytes) {
      command.cancel();
      throw new OperationFailedError("FileFailed", `${args[0]} could not be read completely; try again`);
    }

    if (stream === "stdout") chunks.push(data);
    else stderr = (stderr + data).slice(0, maxErrorLength);
  }

  const { exitCode, message } = await command.result;
  if (exitCode === 0) return Buffer.concat(chunks);

  const explanation = [stderr.trim(), message].filter(Boolean).join("\n");
  throw new OperationFailedError("FileFailed", explanation || `exit code ${exitCode}`);
}

const kinds: Readonly<Record<string, SessionFile["kind"]>> = { "-": "File", d: "Directory", l: "Symlink" };

function parseListing(output: string): DirectoryEntry[] {
  const entries = [...output.matchAll(/([^\0]*)\0([^\0]*)\0/gy)].map(([, line = "", name = ""]): DirectoryEntry => {
    const kind = kinds[line.charAt(0)] ?? "Other";
    return { name, kind, sizeBytes: kind === "Other" ? 0 : Number(line.split(/ +/)[4]) || 0 };
  });
  return entries.sort((one, other) => (one.name < other.name ? -1 : 1));
}
