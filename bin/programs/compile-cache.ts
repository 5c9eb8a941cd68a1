import { existsSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { tmpdir } from "node:os";

// The second start is faster, and from TypeScript sources 30 MB smaller: the compiler is not even loaded.
// Node would try for ever to make a missing
// directory below /proc.
if (existsSync(tmpdir())) enableCompileCache();
