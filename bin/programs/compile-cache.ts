import { existsSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { tmpdir } from "node:os";

// The cache speeds up the second start. With TypeScript sources it also saves 30 MB, because the compiler is not loaded. Node
// would retry forever to create a missing directory below /proc.
// A step of a GitHub workflow starts with an empty temporary directory, so it can only reuse the cache of a local cluster.
const stepCache = process.env.KRUNTIMES_COMPILE_CACHE;
if (process.argv[2] !== "github-step") {
  if (existsSync(tmpdir())) enableCompileCache();
} else if (stepCache !== undefined) enableCompileCache(stepCache);
