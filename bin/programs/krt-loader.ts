/**
 * Replaces `cli/main.ts` in the compiled programs. It loads the chunks of krt with the V8 bytecode from the first
 * successful run of the same command. Node's own compile cache is created before a file runs, so it lacks the functions
 * that the command calls.
 */
import { closeSync, fstatSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire, getCompileCacheDir } from "node:module";
import { join } from "node:path";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";
import type { main as krt } from "#cli/main.ts";
import { tryOrUndefined } from "#util/fallback.ts";

/**
 * V8 compares only the length of the source. This small file has no content hash in its name, so it must not be cached.
 */
const entry = "./krt-main.cjs";

/** The flags that can precede a word of the command, and take the next argument as their value. */
const globalFlag = /^(-n|--namespace|--context|--kubeconfig)$/;
const maxCommandWords = 3;

/** Returns the words that can name the command. Only the parser knows where the names of objects begin. */
function leadingWords(argv: readonly string[]): string[] {
  if (argv.includes("--help") || argv.includes("-h")) return ["help"];

  return argv
    .filter((arg, at) => /^\w[\w-]{0,31}$/.test(arg) && !globalFlag.test(argv[at - 1] ?? ""))
    .slice(0, maxCommandWords);
}

export function main(argv: readonly string[]): Promise<never> {
  const directory = import.meta.dirname;
  const requireOther = createRequire(import.meta.url);
  const cacheDirectory = getCompileCacheDir();
  const words = leadingWords(argv);
  const modules = new Map<string, { exports: unknown }>();
  /** `wordCount` is the number of words in the name of the cache file that V8 has accepted. */
  const scripts = new Map<string, { script: Script; wordCount: number | undefined }>();
  let commandWordCount = 1;

  const cacheOf = (name: string, wordCount: number) =>
    join(cacheDirectory ?? "", `${name}.${words.slice(0, wordCount).join(".")}.bin`);

  function findBytecode(name: string): { cachedData: Buffer; wordCount: number } | undefined {
    for (let wordCount = words.length || 1; wordCount > 0; wordCount--) {
      const cachedData = tryOrUndefined(() => readBytecode(cacheOf(name, wordCount)));
      if (cachedData !== undefined) return { cachedData, wordCount };
    }

    return undefined;
  }

  function load(name: string): unknown {
    if (!name.startsWith("./krt-")) return requireOther(name);

    const loaded = modules.get(name);
    if (loaded !== undefined) return loaded.exports;

    const module = { exports: {} };
    modules.set(name, module);
    const filename = join(directory, name);
    const isCached = Boolean(cacheDirectory) && name !== entry;
    const { cachedData, wordCount } = (isCached && findBytecode(name)) || {};
    // Each chunk is one function in ASCII, so it needs no decoding and no copy.
    const script = new Script(readFileSync(filename).toString("latin1"), { filename, cachedData });
    if (isCached) scripts.set(name, { script, wordCount: script.cachedDataRejected ? undefined : wordCount });

    script.runInThisContext()(module.exports, load, module, filename, directory);
    return module.exports;
  }

  process.once("exit", (code) => {
    if (code !== 0) return;

    for (const [name, { script, wordCount }] of scripts) {
      if (wordCount !== commandWordCount)
        tryOrUndefined(() => writeBytecode(cacheOf(name, commandWordCount), script.createCachedData()));
    }
  });
  return (load(entry) as { main: typeof krt }).main(argv, (path) => {
    commandWordCount = path.split(" ").length;
  });
}

/** V8 can crash on damaged bytecode. */
const checksum = (bytes: Buffer): Buffer => Buffer.from(Uint32Array.of(crc32(bytes)).buffer);

/** `NODE_COMPILE_CACHE` can select a shared directory, where another user could plant code. */
function readBytecode(path: string): Buffer | undefined {
  const file = openSync(path, "r");
  try {
    if (fstatSync(file).uid !== (process.geteuid?.() ?? 0)) return undefined;

    const bytes = readFileSync(file);
    const bytecode = bytes.subarray(0, -4);
    return checksum(bytecode).equals(bytes.subarray(-4)) ? bytecode : undefined;
  } finally {
    closeSync(file);
  }
}

/** Another krt can read the file at any time. */
function writeBytecode(path: string, bytes: Buffer): void {
  const partial = `${path}.${process.pid}`;
  try {
    writeFileSync(partial, Buffer.concat([bytes, checksum(bytes)]), { flag: "wx", mode: 0o600 });
    renameSync(partial, path);
  } finally {
    rmSync(partial, { force: true });
  }
}
