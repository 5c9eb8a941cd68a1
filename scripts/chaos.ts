/**
 * `npm run chaos -- --minutes N` starts rounds of test/cluster/long/chaos.test.ts for N minutes. Without the option, it runs one
 * round.
 */
import { spawnSync } from "node:child_process";
import { parseArgs } from "node:util";

const { minutes } = parseArgs({ options: { minutes: { type: "string", default: "0" } } }).values;
if (!/^\d{1,4}$/.test(minutes)) throw new Error(`--minutes must be an integer below 10000, but is ${minutes}`);
const args = ["run", "--config", "test/cluster/long/vitest.config.ts", "chaos"];
process.exitCode =
  spawnSync("vitest", args, { stdio: "inherit", env: { ...process.env, KRT_CHAOS_MINUTES: minutes } }).status ?? 1;
