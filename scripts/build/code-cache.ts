/**
 * `node code-cache.ts FILE...` writes the V8 bytecode of CommonJS files. It changes V8's flags, so it runs as a
 * separate process.
 */
import { writeFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { cachePath, compile } from "#system/code-cache.ts";

for (const file of process.argv.slice(2)) {
  // By default, V8 compiles a function only when it is first called.
  setFlagsFromString("--no-lazy");
  const script = compile(file);
  // The bytecode records the flags, which must match the flags of the process that loads it.
  setFlagsFromString("--lazy");
  writeFileSync(cachePath(file), script.createCachedData());
}
