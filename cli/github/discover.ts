/** Finds the workflows that `krt local run` runs when it is given no file. */
import { relative } from "node:path";
import { parseWorkflow } from "#add-ons/github/file/parse.ts";
import type { InputFiles } from "../environment.ts";
import { CliError } from "../errors.ts";
import { readPath } from "../manifests/read-text.ts";
import { githubContext } from "./context.ts";
import { whyFiltered } from "./filters.ts";
import type { GithubOptions } from "./options.ts";
import { defaultPayload } from "./payload.ts";
import { isGithubFile } from "./recognize.ts";

const folder = ".github/workflows";

export interface Discovered {
  readonly paths: readonly string[];
  /** Explains why the other workflows that might have run were skipped. */
  readonly notes: readonly string[];
}

/**
 * Returns the workflows of the current repository that the event triggers.
 *
 * @param includeAll return the workflows for all events instead
 * @throws CliError if there are none
 */
export async function discoverWorkflows(
  options: GithubOptions,
  includeAll: boolean,
  files: InputFiles,
): Promise<Discovered> {
  const repository = await files.repositoryOf("ci.yml");
  const directory = `${repository.directory}/${folder}`;
  const names = ((await files.list(directory).catch(() => undefined)) ?? []).filter((name) => /\.ya?ml$/.test(name));
  if (names.length === 0) {
    throw new CliError(`no file specified, and there are no workflows in ${directory}`, {
      advice: "Specify the files to run, or run this command in a repository that has GitHub workflows.",
    });
  }

  const { event = "push", jobs } = options;
  const payload = options.payload ?? defaultPayload(event, repository, { types: [] });
  const changed = await files.changedFiles(repository.directory, event === "push" ? "upstream" : "default-branch");
  const triggered: string[] = [];
  const withJob: string[] = [];
  const invalid: string[] = [];
  const filtered: string[] = [];
  for (const name of names.toSorted()) {
    const path = relative(".", `${directory}/${name}`);
    const text = (await readPath(path, files))[0]?.[1];
    const workflow = text === undefined ? undefined : parseWorkflow(text).workflow;
    if (workflow === undefined) {
      // If the run might include an invalid file, the reader reports its errors. A file that cannot be decoded might
      // contain anything.
      const mentions = (word: string) => text?.includes(word) ?? true;
      const isWanted = jobs?.some(mentions) ?? (!includeAll && mentions(event));
      if (isWanted && (text === undefined || isGithubFile(name, text))) triggered.push(path);
      else invalid.push(`Skipping ${path}: it is not a valid workflow. To see why, use krt workflow lint.`);

      continue;
    }

    if (jobs !== undefined && !jobs.some((id) => Object.hasOwn(workflow.jobs, id))) continue;

    withJob.push(path);
    if (!includeAll && !Object.hasOwn(workflow.on, event)) continue;

    const github = githubContext(workflow.on, `${folder}/${name}`, repository, { event, payload });
    const reason = includeAll ? undefined : whyFiltered(workflow.on[event], github, changed);
    if (reason === undefined) triggered.push(path);
    else filtered.push(`Skipping ${path}: ${reason}`);
  }

  const notes = [...invalid, ...filtered];
  if (triggered.length > 0) return { paths: triggered, notes };
  // A job that the user names runs even if a push would not start its workflow.
  if (jobs !== undefined && options.event === undefined && withJob.length > 0)
    return { paths: withJob, notes: invalid };

  const problem =
    jobs !== undefined && withJob.length === 0
      ? `has the job ${jobs.join(" or ")}`
      : `is triggered by this ${event} event`;
  throw new CliError(`no workflow in ${directory} ${problem}`, {
    details: notes,
    advice: "Specify a file, or choose another event with --event. To see all jobs and events, use --list.",
  });
}
