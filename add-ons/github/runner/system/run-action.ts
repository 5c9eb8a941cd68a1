/** Runs one stage of a JavaScript action or a built-in action. */
import { resolve } from "node:path";
import type { BuiltInContext } from "../built-in.ts";
import type { StepRecord } from "../job-state.ts";
import { mapValues, stringOf, type Text, trustedText } from "../text.ts";
import { scriptOf } from "../values/script.ts";
import type { Action } from "./action-source.ts";
import type { Invocation } from "./invocation.ts";
import type { Job } from "./job.ts";
import { withRealHome } from "./short-directory.ts";
import { nodeCommand } from "./toolchains.ts";

export type Stage = "pre" | "main" | "post";

export interface ActionCall {
  readonly stage: Stage;
  readonly inputs: Readonly<Record<string, Text>>;
  readonly record: StepRecord;
  readonly signal: AbortSignal;
}

/** Resolves to the exit code of the action's script. */
export async function runJavascript(
  job: Job,
  invocation: Invocation,
  { scripts, location }: Action & { readonly kind: "javascript" },
  { stage, inputs, record }: ActionCall,
): Promise<number> {
  const env: Record<string, string> = { PWD: job.directories.workspace };
  for (const [name, value] of Object.entries(inputs))
    env[`INPUT_${name.replaceAll(" ", "_").toUpperCase()}`] = stringOf(value);
  for (const [name, value] of Object.entries(record.saved)) env[`STATE_${name}`] = value;
  if (location.repository?.toLowerCase() === "actions/github-script" && inputs.script !== undefined) {
    // This input is code, so it gets the same protection as a script with `shell: node {0}`.
    const { source, variables } = scriptOf(inputs.script, "node");
    Object.assign(env, variables, { INPUT_SCRIPT: source });
  }

  invocation.inputs = Object.values(inputs).flat();
  const [node, ...options] = nodeCommand(job.directories);
  return (await invocation.exec(node, [...options, resolve(location.directory, scripts[stage] ?? "")], { env })).code;
}

export async function runBuiltIn(
  job: Job,
  invocation: Invocation,
  { implementation, location }: Action & { readonly kind: "built-in" },
  { stage, inputs, record, signal }: ActionCall,
): Promise<number> {
  if (implementation.hasTrustedOutputs) invocation.origin = (_, value) => trustedText(value);

  // A cache can only be restored if its paths are the same in every job.
  const real = (text: string) => withRealHome(job.directories, text);
  const values = Object.fromEntries(
    Object.entries(inputs).map(([name, value]) => [name.toLowerCase(), real(stringOf(value))]),
  );
  const context: BuiltInContext = {
    ref: location.ref ?? "",
    inputs: values,
    input: (name) => values[name.toLowerCase()]?.trim() ?? "",
    env: () => mapValues(invocation.environment(), real),
    directories: job.directories,
    // The runner has moved the staging directory from the workspace to the job's directory.
    artifacts: (job.request.artifacts ?? []).map((artifact) =>
      artifact.path === undefined ? artifact : { ...artifact, path: resolve(job.directories.job, artifact.path) },
    ),
    runCreationTime: job.request.runCreationTime,
    state: record.saved,
    signal,
    setOutput: (name, value) => invocation.setOutput(name, value),
    exportVariable: (name, value) => invocation.exportVariable(name, value),
    addPath: (directory) => invocation.addPath(directory),
    saveState: (name, value) => invocation.saveState(name, value),
    addMask(value) {
      job.mask(value);
      job.command("add-mask", value);
    },
    log: (text) => job.log(text),
    warning: (message) => job.warn(message),
    exec: (program, args, options) => invocation.exec(program, args, options),
  };
  await (stage === "post" ? implementation.post?.(context) : implementation.main(context));
  return 0;
}
