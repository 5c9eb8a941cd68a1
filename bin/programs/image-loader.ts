/**
 * The entry point of the kruntimes image, which the build names `kruntimes.cjs`. It starts the agent and the executor
 * without Node's loader for ES modules.
 */
import { start as startAgent, main as startExecutor } from "./pod-loader.ts";
import { runComponent } from "./run-component.ts";

const [name = "", ...args] = process.argv.slice(2);

if (name === "agent") void runComponent(startAgent, args);
else if (name === "executor") void runComponent(startExecutor, args);
else void import(`${import.meta.dirname}/kruntimes.mjs`);
