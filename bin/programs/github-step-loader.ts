/** The entry point of the compiled step runner. It loads `github-step.ts`, which the build names `runner.cjs`. */
import { chunkLoader } from "../../system/code-cache.ts";

chunkLoader(import.meta.dirname)("./runner.cjs");
