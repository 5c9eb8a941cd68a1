import "../../bin/programs/compile-cache.ts";
import { flushCompileCache } from "node:module";

// This runs before each test file. The other workers then reuse what this worker has compiled so far.
flushCompileCache();
