import { isUtf8 } from "node:buffer";
import { maxUploadBytes } from "#api/upload-api.ts";
import { countItems, type ItemList } from "#sdk/batches/items.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";

export interface ItemFlags {
  readonly json?: true;
  readonly null?: true;
}

/** Reads the items from standard input. @throws CliError if they are invalid or exceed a limit */
export async function readItems(flags: ItemFlags, { input, interrupted }: Environment): Promise<ItemList> {
  if (input.isTerminal) {
    throw new CliError("no items specified", { advice: "Pipe one item per line to this command, or use --count." });
  }
  const parts: Uint8Array[] = [];
  const { bytes: stream, close } = input.open(false);
  interrupted.addEventListener("abort", close);
  try {
    let size = 0;
    for await (const part of stream) {
      parts.push(part);
      size += part.length;
      if (size > maxUploadBytes) throw new CliError(`the items are larger than ${maxUploadBytes / 2 ** 20} MiB`);
    }
  } finally {
    interrupted.removeEventListener("abort", close);
    close();
    interrupted.throwIfAborted();
  }
  const list = listOf(Buffer.concat(parts), flags);
  try {
    countItems(list);
  } catch (error) {
    throw error instanceof RangeError ? new CliError(error.message) : error;
  }
  return list;
}

function listOf(input: Buffer, flags: ItemFlags): ItemList {
  if (!isUtf8(input)) throw new CliError("the items are not valid UTF-8", { advice: "Convert them with iconv." });
  if (flags.null) {
    const items = input.length === 0 ? [] : input.toString().replace(/\0$/, "").split("\0");
    return { bytes: Buffer.from(items.map((item) => `${JSON.stringify(item)}\n`).join("")), format: "JSON" };
  }
  if (input.includes(0)) {
    throw new CliError("the items contain a NUL byte", { advice: "If NUL bytes separate the items, use --null." });
  }
  const lines = input.includes("\r\n") ? Buffer.from(input.toString().replaceAll("\r\n", "\n")) : input;
  const bytes = lines.length === 0 || lines.at(-1) === 0x0a ? lines : Buffer.concat([lines, Buffer.from("\n")]);
  if (flags.json) checkJson(bytes);
  return { bytes, format: flags.json ? "JSON" : "Lines" };
}

function checkJson(bytes: Buffer): void {
  for (let [start, line] = [0, 1]; start < bytes.length; line++) {
    const end = bytes.indexOf(0x0a, start);
    try {
      JSON.parse(bytes.toString("utf8", start, end));
    } catch {
      throw new CliError(`line ${line} is not valid JSON`, {
        advice: "Write one JSON value on each line, as jq -c does.",
      });
    }
    start = end + 1;
  }
}
