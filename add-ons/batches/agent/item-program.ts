/**
 * Builds the worker of a chunk: one process that runs the items in order, so that an item costs no request to the
 * executor.
 */

import { itemPlaceholder } from "#api/batches/children.ts";
import { maxItemOutputBytes } from "#api/batches/limits.ts";
import { programs } from "#runtime/agent/handlers/gen/programs.gen.ts";
import { programFiles } from "#runtime/agent/handlers/program-files.ts";
import type { Handler } from "#runtime/agent/workers/handler.ts";
import { jsonProblem, parseJson } from "#util/json.ts";
import { shellQuote } from "#util/shell-quote.ts";
import type { Item, ItemList } from "./item-list.ts";

export interface ItemProgram {
  readonly packages?: Handler["packages"];
  /** Returns why the program cannot receive the item, if it cannot. */
  reject(item: Item): string | undefined;
  /** Returns the files to write, by path, and the command. `prefix` is an unused path in `directory`. */
  launch(items: ItemList, worker: WorkerNames): { files: Record<string, Buffer>; args: string[] };
}

export interface WorkerNames {
  readonly mark: string;
  readonly directory: string;
  readonly prefix: string;
  /** The parent of the items' working directories. It is empty if the items share the worker's directory. */
  readonly itemsRoot: string;
}

/** A JSON string is passed without its quotes, and any other JSON value as it is written. */
const argumentOf = ({ line, isJson }: Item): string => (isJson && /^\s*"/.test(line) ? JSON.parse(line) : line);

function syntaxProblem({ line, isJson }: Item): string | undefined {
  try {
    if (isJson) parseJson(line);
    return undefined;
  } catch (error) {
    return `the item ${jsonProblem(error)}`;
  }
}

function argumentProblem(argument: string): string | undefined {
  if (argument.includes("\0")) return "the item contains a NUL byte, so it cannot be an argument";
  return argument.isWellFormed() ? undefined : "the item is not valid Unicode, so it cannot be an argument";
}

/**
 * Encodes one line for each item, in slices. A string for each of many items would survive until a full garbage
 * collection.
 */
function bytesOf(items: ItemList, lineOf: (item: Item) => string): Buffer {
  const parts: Buffer[] = [];
  let text = "";
  for (const item of items) {
    text += lineOf(item);
    if (text.length < 16_384) continue;

    parts.push(Buffer.from(text));
    text = "";
  }

  return Buffer.concat([...parts, Buffer.from(text)]);
}

/**
 * Runs a command for each item.
 * @param fixed the start of the command, in which `{}` is not replaced
 */
export function commandProgram(fixed: readonly string[], args: readonly string[]): ItemProgram {
  const words = args.some((arg) => arg.includes(itemPlaceholder)) ? args : [...args, itemPlaceholder];
  const templates = [...fixed.map((word) => [word]), ...words.map((word) => word.split(itemPlaceholder))];
  // The constant parts are written once, so that the size of the script does not depend on the length of the command.
  const command = templates.map((parts) => parts.map(shellQuote).join('"$2"')).join(" ");
  return {
    reject: (item) => syntaxProblem(item) ?? argumentProblem(argumentOf(item)),
    launch(items, { mark, prefix, itemsRoot }) {
      const calls = Array.from(items, (item) => `__krt_run ${item.index} ${shellQuote(argumentOf(item))}\n`);
      const script = `${programs["items.sh"]}__krt_run() { __krt_item "$1" ${command}; }\n${calls.join("")}`;
      return {
        files: { [`${prefix}.sh`]: Buffer.from(script) },
        args: ["/bin/sh", `${prefix}.sh`, mark, prefix, itemsRoot],
      };
    },
  };
}

/** The extra `./` makes BASH_SOURCE differ from `$0`, which is how a file detects that it is not the main program. */
const bashCall = `__krt_file=\${0%/*}/./\${0##*/} __krt_function=$1 __krt_item=$2
${programs["handler.sh"]}
[[ -z $__krt_error ]] || { echo "$__krt_error" >&2; exit 127; }
"$__krt_function" "$__krt_item" <<<"$__krt_item"`;

/**
 * Calls a handler for each item. A Bash function gets the item as its argument and, as in a Function, on standard
 * input.
 */
export function handlerProgram({ program, interpreter, args, packages }: Handler): ItemProgram {
  if (program === "worker.sh") return commandProgram(["bash", "-c", bashCall, ...args], []);

  const name = program === "worker.py" ? "items.py" : "items.mjs";
  return {
    packages,
    reject: syntaxProblem,
    launch(items, { mark, directory, prefix, itemsRoot }) {
      const lines = bytesOf(items, ({ index, line, isJson }) => `${index} ${isJson ? line : JSON.stringify(line)}\n`);
      return {
        files: { ...programFiles(directory, name), [`${prefix}.items`]: lines },
        args: [...interpreter, `${directory}/${name}`, mark, prefix, itemsRoot, String(maxItemOutputBytes), ...args],
      };
    },
  };
}
