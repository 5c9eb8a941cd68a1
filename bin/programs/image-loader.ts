/**
 * The entry point of the kruntimes image, which the build names `kruntimes.cjs`. Every new Pod starts an agent and an
 * executor, so each has a separate build with bytecode (see scripts/build/pod-programs.ts).
 */
import { chunkLoader } from "../../workflows/github/runner/system/code-cache.ts";
import { runComponent } from "./run-component.ts";

type Start = (args: readonly string[]) => Promise<void>;

const [name = "", ...args] = process.argv.slice(2);
const load = () => chunkLoader(`${import.meta.dirname}/${name}`)("./main.cjs") as { start: Start; main: Start };

if (name === "agent") void runComponent(load().start, args);
else if (name === "executor") void runComponent(load().main, args);
else void import(`${import.meta.dirname}/kruntimes.mjs`);
