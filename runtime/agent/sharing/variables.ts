/** The variables that Runs with `shared` pass to each other through files, as on a GitHub Actions runner. */

import type { Run } from "#api/kinds/run.ts";
import { deniedNodeOptionsVariable } from "#api/runs/environment.ts";
import { sharedOf } from "#api/runs/spec.ts";
import type { RunLayout } from "#files/layout.ts";
import type { Files } from "#files/port.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { canSpanLines, endsInLineBreak } from "#util/injected-entries.ts";
import { type CheckedFile, checkEntries, type SharedFile } from "./entries.ts";
import { readShared, readSharedFiles, recordWriter, replaceShared } from "./shared-files.ts";

export type SharedVariables = Pick<ExecuteRequest, "env" | "platformEnv" | "pathPrefix">;

/**
 * Returns the variables of a Run with `shared`. Values that earlier Runs wrote override its `env`, and its `ownEnv`
 * overrides both.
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
  const found = await readSharedFiles(files, workspace);
  const startWith = async (file: SharedFile): Promise<CheckedFile> => {
    const current = found[file];
    const restored = canBeRetried ? await beforeFirstAttempt(files, workspace[file], metadata.uid, current) : undefined;
    const checked = restored === undefined ? current : checkEntries(file, restored);
    if (restored !== undefined || current.problem !== undefined)
      await replaceShared(files, workspace[file], checked.content);
    return checked;
  };

  const [written, directories] = await Promise.all([startWith("env"), startWith("path")]);
  const ownNames = sharedOf(spec)?.ownEnv ?? [];
  const inherited = written.entries.filter(({ key }) => !ownNames.includes(key));
  const { TMPDIR = workspace.sharedTmp, ...passedEnv } = Object.fromEntries(
    inherited.map(({ key, value }) => [key, value]),
  );
  // The record can be saved with the workspace, so it omits the values of Secrets.
  const literals = (spec.env ?? []).flatMap(({ value }) => value ?? []);
  const received = [...literals, ...Object.values(passedEnv)];
  // A single line matters only if it can follow another value's line break.
  const values = received.some(endsInLineBreak) ? received : received.filter(canSpanLines);
  const deniedOptions = env[deniedNodeOptionsVariable]?.split("\n") ?? [];
  const needsRecord = values.length > 0 || deniedOptions.length > 0 || Object.values(env).some(canSpanLines);
  const hasStaleRecord = found.values.length > 0 || found.deniedOptions.length > 0;
  if (needsRecord || hasStaleRecord)
    await recordWriter(files, workspace, { env: written, path: directories, values, deniedOptions });

  const combinedEnv = {
    ENV: workspace.env,
    PATH: workspace.path,
    STEP_SUMMARY: summary,
    WORKSPACE: workspace.directory,
  };
  const withPrefix = (prefix: string) =>
    Object.fromEntries(Object.entries(combinedEnv).map(([name, value]) => [prefix + name, value]));
  return {
    env: {
      CI: "true",
      RUNNER_TEMP: workspace.sharedTmp,
      GITHUB_OUTPUT: outputs,
      ...withPrefix("GITHUB_"),
      ...env,
      ...passedEnv,
    },
    platformEnv: { ...withPrefix("KRUNTIME_"), TMPDIR },
    pathPrefix: directories.entries
      .map(({ value }) => value)
      .reverse()
      .join(":"),
  };
}

/**
 * Returns the content of a shared file from before the Run's first attempt, or undefined during that attempt. The first
 * attempt keeps a copy in the workspace, so that the copy survives a restart of the agent.
 */
async function beforeFirstAttempt(
  files: Files,
  path: string,
  runUid: string,
  current: CheckedFile,
): Promise<Uint8Array | undefined> {
  const copy = `${path}-before-${runUid}`;
  const saved = await readShared(files, copy);
  if (saved instanceof Uint8Array) return saved;

  await replaceShared(files, copy, current.content);
  return undefined;
}
