/** Starts `programs/node-modules.mjs`. */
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
