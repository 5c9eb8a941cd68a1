/**
 * Watches directories that the agent cannot see. A command compares each listing with the previous listing, which is in
 * a file in the sandbox, so any replica can continue a watcher.
 */
import type { FileEvent } from "#api/sessions/files.ts";
import { helperOutput, kindOf, missingExitCode, requireTarget } from "./command-files.ts";
import type { SandboxSession } from "./connections.ts";
import { httpError } from "./errors.ts";

/** The same limit as in the agent. */
const maxEntries = 20_000;
const maxReportBytes = 8 * 1024 * 1024;

export interface CommandWatcher {
  readonly id: string;
  readonly path: string;
  readonly recursive: boolean;
}

/**
 * `report` prints the records that differ, each ending with NUL, and then an empty record. `comm` puts a tab before a
 * new record. As in the agent, the size and the times of a directory are ignored.
 */
const prelude = String.raw`export LC_ALL=C; directory=$1 state=$TMPDIR/.e2b-watcher-$2 depth=$3
scan() {
  find -H "$directory" -mindepth 1 -maxdepth "$depth" ! -name '.e2b-watcher-*' \
    \( -type d -printf 'd %m %P\0' -o -printf '%y %m,%s,%C@ %P\0' \) 2> /dev/null | head -zn ${maxEntries + 1} | sort -z > "$state.$$" || exit
  [ "$(tr -cd '\0' < "$state.$$" | wc -c)" -le ${maxEntries} ] && return
  echo "$directory has too many entries to watch; watch a smaller directory" >&2; exit 1
}
keep() { mv "$state.$$" "$state" && sleep 0.02 && printf '\0' || exit; }
report() { scan; comm -z3 "$state" "$state.$$" || exit; keep; }
trap 'rm -f "$state.$$"' EXIT; trap 'exit 1' TERM
`;
const create = `${requireTarget}; [ -d "$1" ] && [ -r "$1" ] || { echo "$1 is not a readable directory" >&2; exit 1; }; scan; keep`;
const requireWatcher = `[ -e "$state" ] || exit ${missingExitCode}`;
const scripts = {
  create,
  read: `${requireWatcher}; report`,
  remove: `${requireWatcher}; rm "$state"`,
  stream: `trap 'rm -f "$state" "$state.$$"' EXIT; ${create}; while sleep 0.25; do report; ${requireTarget}; done`,
};

/**
 * Yields the changes of each comparison. The first result of `create` and `stream` is empty, and means that the watch
 * is ready.
 */
export async function* commandWatch(
  session: SandboxSession,
  action: keyof typeof scripts,
  { id, path, recursive }: CommandWatcher,
): AsyncGenerator<FileEvent[]> {
  let pending = "";
  let records: string[] = [];
  let size = 0;
  let reserved = 0;
  let reports = 0;
  const decoder = new TextDecoder();
  for await (const data of helperOutput(session, prelude + scripts[action], [path, id, recursive ? "4096" : "1"])) {
    size += data.byteLength;
    if (size > maxReportBytes || records.length > 2 * maxEntries) {
      throw httpError(400, `${path} has too many changes to report; watch a smaller directory`);
    }

    if (size > reserved) session.reserve(size - reserved);

    reserved = Math.max(reserved, size);
    const complete = (pending + decoder.decode(data, { stream: true })).split("\0");
    pending = complete.pop() ?? "";
    for (const record of complete) {
      if (record !== "") records.push(record);
      else {
        // The sandbox's code can replace the programs, and only a stream is sent without being collected first.
        if (++reports > 1 && action !== "stream") throw httpError(400, `could not watch ${path}: unexpected output`);

        yield changesIn(records);
        records = [];
        size = 0;
      }
    }
  }
}

/** A directory is created before its entries, and removed after them. */
function changesIn(records: readonly string[]): FileEvent[] {
  const changes = new Map<string, FileEvent>();
  for (const record of records) {
    const [, isNew, letter = "", path] = /^(\t?)(\w) \S+ (.+)$/s.exec(record) ?? [];
    if (path === undefined) continue;

    const type = changes.has(letter + path) ? "Modified" : isNew ? "Created" : "Removed";
    changes.set(letter + path, { type, path, kind: kindOf(letter) });
  }

  const sorted = [...changes.values()].sort((one, other) => (one.path < other.path ? -1 : 1));
  const isRemoval = ({ type }: FileEvent) => type === "Removed";
  return [...sorted.filter(isRemoval).reverse(), ...sorted.filter((change) => !isRemoval(change))];
}
