/** Builds the command that continues a run with the current code. krt, the controller and the console all print it. */

import { shellArgument } from "#util/shell-quote.ts";
import { lookupName } from "../archive/api.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { annotations } from "../labels.ts";
import { isTrial } from "./trials.ts";

/** A longer list of paths would hide the rest of a message. */
const maxPathsLength = 300;

/** Returns the annotation that records the files from which krt starts a run, unless they cannot be printed. */
export function submittedFilesAnnotation(paths: readonly string[]): Record<string, string> {
  const text = JSON.stringify(paths);
  return isPathList(paths) && text.length <= maxPathsLength ? { [annotations.submittedFiles]: text } : {};
}

const isPathList = (list: unknown): list is string[] =>
  Array.isArray(list) &&
  list.length > 0 &&
  list.every((path) => typeof path === "string" && /^(?!-)[^\p{C}\p{Zl}\p{Zp}`]+$/u.test(path));

/** The creator of a run can write anything into the annotation. */
function submittedFiles({ metadata }: WorkflowRun): string[] | undefined {
  const text = metadata.annotations?.[annotations.submittedFiles] ?? "";
  try {
    const list: unknown = text.length <= maxPathsLength && JSON.parse(text);
    return isPathList(list) ? list : undefined;
  } catch {
    return undefined;
  }
}

/** Whether the run executes a GitHub workflow, which cannot reuse results. */
export const isGithubRun = ({ spec, status }: WorkflowRun): boolean =>
  spec.github !== undefined || status?.trigger !== undefined;

/** Whether the run executes definitions that are not stored in the cluster. */
export const carriesDefinitions = ({ spec }: WorkflowRun): boolean =>
  spec.jobs !== undefined || Object.keys({ ...spec.trial?.workflows, ...spec.trial?.actions }).length > 0;

/**
 * Returns the command without the name of the program and without the cluster's flags. It has the placeholder `FILE` if
 * the run comes from unknown files.
 *
 * @param rerun jobs that must run even if they could be kept
 */
export function reuseCommand(run: WorkflowRun, rerun: readonly string[] = []): string {
  const { onlyJobs } = run.spec;
  const files = submittedFiles(run) ?? (carriesDefinitions(run) ? ["FILE"] : []);
  const flags = (flag: string, values: Iterable<string>) => [...values].flatMap((value) => [flag, value]);

  const words = [
    ...flags("-f", files),
    ...(isTrial(run) && files.length === 0 && onlyJobs === undefined ? ["--trial"] : []),
    ...["--reuse", lookupName(run)],
    // Without the same selection, the new run would start the jobs that the user has left out.
    ...(onlyJobs === undefined ? flags("--rerun", rerun) : flags("--job", new Set([...onlyJobs, ...rerun]))),
  ];
  return `workflow run ${words.map(shellArgument).join(" ")}`;
}
