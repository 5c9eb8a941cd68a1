import { Command } from "commander";
import { addArtifact } from "./commands/artifact.ts";
import { addBatch } from "./commands/batch.ts";
import { addCancel } from "./commands/cancel.ts";
import { rejectUnknownCommands } from "./commands/command.ts";
import { addCompletion } from "./commands/completion.ts";
import { addConsole } from "./commands/console.ts";
import { addDelete } from "./commands/delete.ts";
import { addDescribe } from "./commands/describe.ts";
import { addDoctor } from "./commands/doctor.ts";
import { addE2b } from "./commands/e2b.ts";
import { addExplain } from "./commands/explain.ts";
import { addFunction } from "./commands/function.ts";
import { addGet } from "./commands/get.ts";
import { addList } from "./commands/list.ts";
import { addLogs } from "./commands/logs.ts";
import { addMap } from "./commands/map.ts";
import { addMcp } from "./commands/mcp.ts";
import { addRun } from "./commands/run.ts";
import { addRuntime } from "./commands/runtime.ts";
import { addSession } from "./commands/session.ts";
import { addVersion } from "./commands/version.ts";
import { addWait } from "./commands/wait.ts";
import { addWorkflow } from "./commands/workflow.ts";
import type { Environment } from "./environment.ts";
import { type ExitCode, exitCodeMeanings } from "./exit-codes.ts";
import { acceptGlobalFlags } from "./global-flags.ts";
import { addDown } from "./local/down.ts";
import { addPod } from "./local/pod.ts";
import { addReset } from "./local/reset.ts";
import { addRun as addLocalRun } from "./local/run.ts";
import { addStatus } from "./local/status.ts";
import { addUp } from "./local/up.ts";

const exitCodeHelp = `
Exit codes:
${exitCodeMeanings.map(([code, meaning]) => `  ${String(code).padStart(3)}  ${meaning}`).join("\n")}`;

/** Listed in the order in which they appear in the help. */
const commands = [
  addRun,
  addMap,
  addList,
  addGet,
  addDescribe,
  addLogs,
  addWait,
  addCancel,
  addDelete,
  addSession,
  addMcp,
  addE2b,
  addWorkflow,
  addFunction,
  addBatch,
  addRuntime,
  addArtifact,
  addConsole,
  addExplain,
  addDoctor,
  addCompletion,
  addVersion,
];

const actions = ["suspend", "resume", "stop", "terminate", "retry"];

/** Commands that users of other tools commonly try, and what to use instead. */
const elsewhere: Readonly<Record<string, string>> = {
  rerun: "Use `krt workflow retry NAME`.",
  view: "Use `krt workflow get NAME`, or `krt describe NAME` for a Run.",
  validate: "Use `krt workflow lint FILE`.",
  apply: "Use `kubectl apply -f FILE`. To run the workflow in a file, use `krt workflow run -f FILE`.",
  create: "Use `kubectl create -f FILE`. To run the workflow in a file, use `krt workflow run -f FILE`.",
  exec: "Use `krt run -- COMMAND`, or `krt session exec NAME -- COMMAND` for a session.",
  shell: "Use `krt session shell`.",
  cp: "Use `krt session cp`.",
  ps: "Use `krt list`.",
  watch: "Use `krt workflow watch NAME`, `krt logs -f NAME` or `krt wait NAME`.",
  call: "Use `krt function call NAME`.",
  invoke: "Use `krt function call NAME`.",
  deploy: "Use `krt function deploy FILE|DIR`.",
  events: "Use `krt describe NAME` to see the Events of a Run.",
  lint: "Use `krt workflow lint FILE`.",
  ui: "Use `krt console`.",
  dashboard: "Use `krt console`.",
  up: "Use `krt local up`.",
  down: "Use `krt local down`.",
  status: "Use `krt list`, `krt workflow list` or `krt local status`.",
  ...Object.fromEntries(
    actions.map((word) => [word, `Use \`krt workflow ${word} NAME\`. To cancel a Run, use \`krt cancel NAME\`.`]),
  ),
};

/**
 * Creates the `krt` command tree. Each command is defined in a separate file.
 *
 * @param end called with the exit code of the command that was run
 */
export function createProgram(env: Environment, end: (code: ExitCode) => void): Command {
  const program = new Command(env.invokedAs)
    .description("Runs scripts, workflows, sandboxes and functions on warm Kubernetes Pods.")
    .version(env.version, "--version", "show the version")
    .helpOption("-h, --help", "show help")
    .configureOutput({
      writeOut: (text) => env.out.write(text),
      writeErr: (text) => env.err.write(text),
      outputError: (text, write) => write(text.replace(/^error: /, "krt: ")),
      getOutHelpWidth: () => env.out.columns(),
      getErrHelpWidth: () => env.err.columns(),
      getOutHasColors: () => env.out.color,
      getErrHasColors: () => env.err.color,
    })
    .enablePositionalOptions()
    .exitOverride();
  program.addHelpText("after", exitCodeHelp);
  program.showHelpAfterError(`     See ${env.invokedAs} --help.`);
  for (const add of commands) add(program, env, end);
  rejectUnknownCommands(program, env, "", elsewhere);
  const local = program.command("local").description("run and manage a local cluster, without Kubernetes");
  local.showHelpAfterError(`     See ${env.invokedAs} local --help.`);
  for (const add of [addLocalRun, addUp, addDown, addStatus, addPod, addReset]) add(local, env, end);
  rejectUnknownCommands(local, env, "local", {});
  acceptGlobalFlags(program, env);
  return program;
}
