/**
 * `actions/download-artifact`. Before the step starts, the agent stages the artifacts of the workflow run that might
 * match.
 */

import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { minimatch } from "minimatch";
import { retentionDirectory } from "#api/artifacts/retention.ts";
import type { AvailableArtifact } from "#workflows/step-runner/protocol.ts";
import { artifactId } from "../../artifact-names.ts";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { isDirectory, namesIn } from "../files.ts";
import { booleanInput, isAtLeast, listInput, resolvePath } from "../inputs.ts";

export const downloadArtifact: BuiltInAction = {
  async main(context) {
    rejectOtherRuns(context);
    const target = resolvePath(context, context.input("path"));
    const available = new Map(availableArtifacts(context).map((artifact) => [artifact.name, artifact]));
    const names = selectNames(context, [...available.keys()]);
    const isFlat = isDownloadedFlat(context, names.length);
    mkdirSync(target, { recursive: true });
    for (const [name, artifact] of available)
      if (names.includes(name)) copyArtifact(context, artifact, isFlat ? target : join(target, name));

    if (names.length === 0) context.log("No artifacts match");

    context.setOutput("download-path", target);
  },
};

function rejectOtherRuns(context: BuiltInContext): void {
  const { GITHUB_REPOSITORY, GITHUB_RUN_ID } = context.env();
  for (const [input, currentValue] of Object.entries({ repository: GITHUB_REPOSITORY, "run-id": GITHUB_RUN_ID })) {
    if (context.input(input) === "" || context.input(input) === currentValue) continue;
    throw new StepError(`only artifacts of the current workflow run can be downloaded. Remove the input "${input}".`);
  }
}

/** A composite action can download what it uploaded in the same step, before the agent has stored it. */
function availableArtifacts(context: BuiltInContext): AvailableArtifact[] {
  const { KRUNTIME_ARTIFACTS_DIR: pending } = context.env();
  const ownUploads = pending ? namesIn(pending).map((name) => ({ name, path: join(pending, name) })) : [];
  return [...context.artifacts, ...ownUploads.filter(({ name }) => name !== retentionDirectory)];
}

function selectNames(context: BuiltInContext, names: readonly string[]): readonly string[] {
  const name = context.input("name");
  const pattern = context.input("pattern");
  const ids = listInput(context, "artifact-ids", /,/);
  const notFound = (what: string) =>
    new StepError(
      `the artifact ${what} was not found. Check that an earlier step, or a job in needs, uploads the artifact.`,
    );
  if (name !== "" && ids.length > 0) throw new StepError('set either the input "name" or "artifact-ids", not both.');
  if (name !== "") {
    if (!names.includes(name)) throw notFound(`"${name}"`);
    return [name];
  }

  if (ids.length === 0) return names.filter((candidate) => pattern === "" || minimatch(candidate, pattern));

  const missing = ids.filter((id) => !names.some((candidate) => artifactId(candidate) === id));
  if (missing.length === ids.length) throw notFound(`with the ID ${ids.join(", ")}`);
  if (missing.length > 0) context.warning(`no artifact has the ID ${missing.join(", ")}`);
  return names.filter((candidate) => ids.includes(artifactId(candidate)));
}

/** Whether the files go directly into `path`, instead of into one directory for each artifact. */
function isDownloadedFlat(context: BuiltInContext, count: number): boolean {
  if (booleanInput(context, "merge-multiple") || context.input("name") !== "") return true;
  return count === 1 && isAtLeast(context, 5, "its only artifact is extracted directly into the path");
}

function copyArtifact(context: BuiltInContext, { name, path }: AvailableArtifact, target: string): void {
  if (path === undefined) {
    throw new StepError(
      `the artifact "${name}" exceeds the number of artifacts that one step can download. Use several steps, each with a "name" or "pattern".`,
    );
  }

  // A step that writes to KRUNTIME_ARTIFACTS_DIR directly can store a single file as an artifact.
  cpSync(path, isDirectory(path) ? target : join(target, name), {
    recursive: true,
    preserveTimestamps: true,
  });
  context.log(`Downloaded the artifact "${name}" to ${target}`);
}
