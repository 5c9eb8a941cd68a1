import { clusterOptions } from "./cluster/options.ts";
import type { AddCommand } from "./commands/command.ts";

/** Listed in the order in which they appear in the help. */
const commands: Readonly<Record<string, () => Promise<AddCommand>>> = {
  run: async () => (await import("./commands/run.ts")).addRun,
  map: async () => (await import("./commands/map.ts")).addMap,
  list: async () => (await import("./commands/list.ts")).addList,
  get: async () => (await import("./commands/get.ts")).addGet,
  describe: async () => (await import("./commands/describe.ts")).addDescribe,
  logs: async () => (await import("./commands/logs.ts")).addLogs,
  wait: async () => (await import("./commands/wait.ts")).addWait,
  cancel: async () => (await import("./commands/cancel.ts")).addCancel,
  delete: async () => (await import("./commands/delete.ts")).addDelete,
  session: async () => (await import("./commands/session.ts")).addSession,
  mcp: async () => (await import("./commands/mcp.ts")).addMcp,
  e2b: async () => (await import("./commands/e2b.ts")).addE2b,
  workflow: async () => (await import("./commands/workflow.ts")).addWorkflow,
  function: async () => (await import("./commands/function.ts")).addFunction,
  batch: async () => (await import("./commands/batch.ts")).addBatch,
  runtime: async () => (await import("./commands/runtime.ts")).addRuntime,
  artifact: async () => (await import("./commands/artifact.ts")).addArtifact,
  console: async () => (await import("./commands/console.ts")).addConsole,
  explain: async () => (await import("./commands/explain.ts")).addExplain,
  doctor: async () => (await import("./commands/doctor.ts")).addDoctor,
  completion: async () => (await import("./commands/completion.ts")).addCompletion,
  version: async () => (await import("./commands/version.ts")).addVersion,
  local: async () => (await import("./commands/local.ts")).addLocal,
};

const aliases: Readonly<Record<string, string>> = { ls: "list", wf: "workflow", fn: "function" };

/** Loads only the command that the arguments name. Help, completion and an unknown command need all commands. */
export function loadCommands([word = "", ...rest]: readonly string[]): Promise<AddCommand[]> {
  const [flag, value] = word.split("=");
  if (clusterOptions().some(({ short, long }) => flag === short || flag === long)) {
    return loadCommands(value === undefined ? rest.slice(1) : rest);
  }
  const all = Object.entries(commands);
  const named = all.filter(([name]) => name === word || name === aliases[word]);
  return Promise.all((named.length > 0 || word === "--version" ? named : all).map(([, load]) => load()));
}
