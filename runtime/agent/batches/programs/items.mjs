/**
 * Loads one handler and calls it for each item; see item-stream.ts for the other side.
 *
 * Usage: items.mjs MARK PREFIX LIMIT FILE FUNCTION DIRECTORY. Each line of the file PREFIX.items has an index and a JSON value.
 */
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { inspect, types } from "node:util";

const [mark, prefix, limit, file, name, directory] = process.argv.splice(2);
delete process.env.KRUNTIME_ARTIFACTS_DIR;
delete process.env.KRUNTIME_OUTPUTS;

// Writes to a pipe are synchronous on Linux, so each mark follows the output of its item.
const [out, err] = [process.stdout, process.stderr].map((stream) => stream.write.bind(stream));

/** An error's other properties are left out, because they often hold credentials. */
const describe = (thrown) =>
  types.isNativeError(thrown) ? `${thrown.name}: ${thrown.message}` : inspect(thrown, { maxStringLength: null });

/** JSON.stringify would silently write these as {}. */
const replacer = (_, value) =>
  types.isSet(value) ? [...value] : types.isMap(value) ? Object.fromEntries(value) : value;

async function call(handler, index, item) {
  try {
    const value = await handler(JSON.parse(item), { index: Number(index) });
    const text = JSON.stringify(value ?? null, replacer);
    if (text === undefined) throw new TypeError(`a ${typeof value} cannot be returned as JSON`);
    return Buffer.byteLength(text) > Number(limit) ? "l" : `v${text}`;
  } catch (error) {
    const trace = String(error?.stack ?? describe(error)).split("\n");
    err(`${trace.filter((line) => !line.includes(import.meta.url)).join("\n")}\n`);
    // The agent cannot mask a Secret that is cut in two, so a long message is left out.
    const message = JSON.stringify(describe(error));
    return `e${Buffer.byteLength(message) > Number(limit) ? '"the error is too large to record"' : message}`;
  }
}

let handler;
try {
  const module = await import(pathToFileURL(resolve(directory, file)).href);
  handler = module[name] ?? module.default?.[name];
  if (typeof handler !== "function") throw new TypeError(`the file does not export a function named "${name}"`);
} catch (error) {
  err(`the handler ${name} of ${file} cannot be loaded: ${describe(error)}\n`);
  process.exit(1);
}
out(`${mark}ready\n`);
err(`${mark}ready\n`);
for (const line of readFileSync(`${prefix}.items`, "utf8").split("\n").slice(0, -1)) {
  if (existsSync(`${prefix}.stop`)) break;
  const index = line.slice(0, line.indexOf(" "));
  out(`${mark}${index} ${await call(handler, index, line.slice(index.length))}\n`);
  err(`${mark}${index}\n`);
}
out(`${mark}end\n`);
process.exit(0);
