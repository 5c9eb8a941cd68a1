/** Starts the programs in `programs/`. */
import type { Files } from "#files/port.ts";
import { writeFiles } from "../source.ts";
import { programs } from "./gen/programs.gen.ts";

export type HelperAction = "probe" | "collect" | "clone" | "refresh" | "subtract" | "link";

/** Writes the program and its request into a directory, and returns the command that runs it. */
export async function helperCommand(files: Files, directory: string, action: HelperAction, request: object) {
  const texts = { "node-modules.mjs": programs["node-modules.mjs"], "node-modules.json": JSON.stringify(request) };
  await writeFiles(files, texts, directory);
  return {
    args: ["node", `${directory}/node-modules.mjs`, action, `${directory}/node-modules.json`],
    // The options can load a package that is not installed yet.
    platformEnv: { NODE_OPTIONS: "" },
  };
}

/** Returns a command that runs `args` with the Pod's mirror in place of the public registry in yarn.lock. */
export async function throughMirror(files: Files, directory: string, args: readonly string[]): Promise<string[]> {
  await writeFiles(files, { "yarn-mirror.mjs": programs["yarn-mirror.mjs"] }, directory);
  return ["node", `${directory}/yarn-mirror.mjs`, ...args];
}

/** Returns the command that makes Yarn 2 or later use the proxy of the standard variables. */
export async function yarnProxyCommand(files: Files, directory: string) {
  await writeFiles(files, { "yarn-proxy.mjs": programs["yarn-proxy.mjs"] }, directory);
  return { args: ["node", `${directory}/yarn-proxy.mjs`], platformEnv: { NODE_OPTIONS: "" } };
}
