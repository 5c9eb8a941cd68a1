import { clusterOptions } from "./cluster/options.ts";
import type { AddCommand } from "./commands/command.ts";
import type { VerbName } from "./kinds/commands.ts";
import { kinds } from "./kinds/kinds.ts";

const verb = (name: VerbName) => async () => (await import("./kinds/commands.ts")).addVerb(name);

/** Listed in the order in which they appear in the help. */
const explicitCommands: Readonly<Record<string, () => Promise<AddCommand>>> = {
  run: async () => (await import("./commands/run.ts")).addRun,
  map: async () => (await import("./commands/map.ts")).addMap,
  list: verb("list"),
  get: verb("get"),
  describe: verb("describe"),
  logs: verb("logs"),
  wait: verb("wait"),
  cancel: async () => (await import("./commands/cancel.ts")).addCancel,
  delete: verb("delete"),
  session: async () => (await import("./commands/session.ts")).addSession,
  mcp: async () => (await import("./commands/mcp.ts")).addMcp,
  e2b: async () => (await import("./commands/e2b.ts")).addE2b,
  workflow: async () => (await import("./commands/workflow.ts")).addWorkflow,
  function: async () => (await import("./commands/function.ts")).addFunction,
  batch: async () => (await import("./commands/batch.ts")).addBatch,
  artifact: async () => (await import("./commands/artifact.ts")).addArtifact,
  runtime: async () => (await import("./commands/runtime.ts")).addRuntime,
  persistentworkspace: async () => (await import("./commands/workspace.ts")).addWorkspace,
  console: async () => (await import("./commands/console.ts")).addConsole,
  explain: verb("explain"),
  doctor: async () => (await import("./commands/doctor.ts")).addDoctor,
  completion: async () => (await import("./commands/completion.ts")).addCompletion,
  version: async () => (await import("./commands/version.ts")).addVersion,
  local: async () => (await import("./commands/local.ts")).addLocal,
};

/** A kind that has no command above gets a command with only the verbs. */
const commands = {
  ...explicitCommands,
  ...Object.fromEntries(
    Object.values(kinds)
      .filter(({ command }) => !(command in explicitCommands))
      .map((kind) => [kind.command, async () => (await import("./kinds/commands.ts")).addKind(kind)]),
  ),
};

function commandByName(word: string): string | undefined {
  if (Object.hasOwn(commands, word)) return word;
  // `krt workflows` would differ from `krt workflow` by one letter, and delete another kind.
  if (word === "workflows") return undefined;
  return word === "ls" ? "list" : Object.values(kinds).find(({ spellings }) => spellings.includes(word))?.command;
}

/** Loads only the command that the arguments name. Help, completion and an unknown command need all commands. */
export function loadCommands([word = "", ...rest]: readonly string[]): Promise<AddCommand[]> {
  const [flag, value] = word.split("=");
  if (clusterOptions().some(({ short, long }) => flag === short || flag === long)) {
    return loadCommands(value === undefined ? rest.slice(1) : rest);
  }
  const entries = Object.entries(commands);
  const named = entries.filter(([name]) => name === commandByName(word));
  return Promise.all((named.length > 0 || word === "--version" ? named : entries).map(([, load]) => load()));
}
