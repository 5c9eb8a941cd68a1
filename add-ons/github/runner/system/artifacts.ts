/** Moves artifacts between the agent's directories and the job's directory. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { resultLimits } from "#workflows/step-runner/protocol.ts";
import { artifactId } from "../../artifact-names.ts";
import type { JobDirectories } from "../built-in.ts";
import type { Job } from "./job.ts";

/** The directory in the PersistentWorkspace where the agent puts the artifacts that a step can download. */
const staging = ".krt-artifacts";
/**
 * Other jobs see only the artifacts of successful Runs. A failed composite action's files wait here for the job's next
 * Run.
 */
const postponed = "postponed-artifacts";
/** Has an empty file for each artifact that must not replace an earlier upload. */
const newNames = "new-artifacts";

export function setNameMustBeNew({ job }: JobDirectories, name: string, mustBeNew: boolean): void {
  mkdirSync(`${job}/${newNames}`, { recursive: true });
  if (mustBeNew) writeFileSync(`${job}/${newNames}/${name}`, "");
  else rmSync(`${job}/${newNames}/${name}`, { force: true });
}

/** Returns the IDs of the artifacts that this Run will store, and that must not replace an earlier upload. */
export function newArtifactIds({ directories: { job }, inherited }: Job): string[] {
  const { KRUNTIME_ARTIFACTS_DIR: directory } = inherited;
  const names = directory === undefined ? [] : namesIn(`${job}/${newNames}`);
  return names
    .filter((name) => existsSync(`${directory}/${name}`))
    .slice(0, resultLimits.newArtifacts)
    .map(artifactId);
}

export function prepareArtifacts({ directories: { job }, root, inherited }: Job): void {
  // Scripts and actions/checkout must not see the downloads in the workspace.
  moveEntries(`${root}/${staging}`, `${job}/${staging}`);
  rmSync(`${root}/${staging}`, { recursive: true, force: true });
  if (inherited.KRUNTIME_ARTIFACTS_DIR !== undefined)
    moveEntries(`${job}/${postponed}`, inherited.KRUNTIME_ARTIFACTS_DIR);
}

export function finishArtifacts(job: Job, hasSucceeded: boolean): void {
  const { directories, inherited, request } = job;
  rmSync(`${directories.job}/${staging}`, { recursive: true, force: true });
  if (hasSucceeded || request.native || inherited.KRUNTIME_ARTIFACTS_DIR === undefined) return;
  // No Run follows the job's last step, so the agent stores its artifacts as a failed step's files.
  if (request.task.phase === "complete") return;

  moveEntries(inherited.KRUNTIME_ARTIFACTS_DIR, `${directories.job}/${postponed}`);
}

const namesIn = (directory: string): string[] => (existsSync(directory) ? readdirSync(directory) : []);

function moveEntries(source: string, target: string): void {
  for (const name of namesIn(source)) {
    mkdirSync(target, { recursive: true });
    rmSync(`${target}/${name}`, { recursive: true, force: true });
    renameSync(`${source}/${name}`, `${target}/${name}`);
  }
}
