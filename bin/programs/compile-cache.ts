import { existsSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { tmpdir } from "node:os";

// The second start is faster, and from TypeScript sources 30 MB smaller: the compiler is not even loaded.
// Node would try for ever to make a missing
// directory below /proc.
// A step of a GitHub workflow starts with an empty temporary directory, so it can only reuse the cache of a local cluster.
const stepCache = process.env.KRUNTIMES_COMPILE_CACHE;
if (process.argv[2] !== "github-step") {
  if (existsSync(tmpdir())) enableCompileCache();
} else if (stepCache !== undefined) enableCompileCache(stepCache);
