/** The variables that Runs with `shared` pass to each other through files, as on a GitHub Actions runner. */
import { isReservedVariable } from "#api/environment.ts";
import type { Run } from "#api/kinds/run.ts";
import type { RunLayout } from "#files/layout.ts";
import { type Files, isFilesError } from "#files/port.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { parseOutputs } from "#runtime/outputs/parse.ts";

/** The shared files are invalid. This prevents a later Run from starting without the variables that it depends on. */
export class SharedFileError extends Error {
  override readonly name = "SharedFileError";
}

/** These stay within the Linux limits for one variable and for all variables (execve(2)). */
const limits = { keys: 1024, valueBytes: 120 * 1024, totalBytes: 1024 * 1024 };

export type SharedVariables = Pick<ExecuteRequest, "env" | "platformEnv" | "pathPrefix">;

/**
 * Returns the variables of a Run with `shared`. Values that earlier Runs wrote override its `env`, and its `ownEnv` overrides
 * both.
 *
 * @param env the Run's variables
 * @throws SharedFileError
 */
export async function sharedVariables(
  files: Files,
  { metadata, spec }: Run,
  layout: RunLayout,
  env: SharedVariables["env"],
): Promise<SharedVariables> {
  const { workspace, summary, outputs } = layout;
  if (workspace === undefined) return { env };
  const canBeRetried = (spec.retryPolicy?.maxAttempts ?? 1) > 1;
  const read = async (path: string) =>
    canBeRetried ? resetForAttempt(files, path, metadata.uid) : ((await readShared(files, path)) ?? new Uint8Array());
  const [written, directories] = await Promise.all([read(workspace.env), read(workspace.path)]);
  const own = spec.mode?.task?.shared?.ownEnv ?? [];
  const { TMPDIR = workspace.tmp, ...handed } = Object.fromEntries(
    variablesIn(written).filter(([name]) => !own.includes(name)),
  );
  const both = {
    ENV: workspace.env,
    PATH: workspace.path,
    STEP_SUMMARY: summary,
    WORKSPACE: workspace.directory,
  };
  const named = (prefix: string) =>
    Object.fromEntries(Object.entries(both).map(([name, value]) => [prefix + name, value]));
  return {
    env: { CI: "true", GITHUB_OUTPUT: outputs, ...named("GITHUB_"), ...env, ...handed },
    platformEnv: { ...named("KRUNTIME_"), TMPDIR },
    pathPrefix: new TextDecoder().decode(directories).split(/\r?\n/).filter(Boolean).reverse().join(":"),
  };
}

function readShared(files: Files, path: string): Promise<Uint8Array | undefined> {
  return files.readFile(path, limits.totalBytes + 1).catch((error: Error) => {
    if (isFilesError(error, "Missing")) return undefined;
    throw new SharedFileError(`${path} cannot be read: ${error.message}`);
  });
}

/**
 * Discards what the Run's earlier attempts wrote to a shared file, and returns its content. The first attempt keeps a copy in
 * the workspace, so that the copy survives a restart of the agent.
 */
async function resetForAttempt(files: Files, path: string, runUid: string): Promise<Uint8Array> {
  const copy = `${path}-before-${runUid}`;
  const saved = await readShared(files, copy);
  const content = saved ?? (await readShared(files, path)) ?? new Uint8Array();
  await files.writeFile(saved === undefined ? copy : path, content);
  return content;
}

function variablesIn(file: Uint8Array): [string, string][] {
  const refuse = (why: string) => new SharedFileError(`invalid content in $KRUNTIME_ENV ($GITHUB_ENV): ${why}`);
  // A malformed line may be part of a secret.
  const parsed = parseOutputs(file, () => "...", limits);
  if (!parsed.ok) throw refuse(parsed.message.replace(/^outputs /, ""));
  const reserved = Object.keys(parsed.outputs).find((name) => name !== "TMPDIR" && isReservedVariable(name));
  if (reserved !== undefined) throw refuse(`${reserved} is set by kruntimes; choose another name`);
  return Object.entries(parsed.outputs);
}
