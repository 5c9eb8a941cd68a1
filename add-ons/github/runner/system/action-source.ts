/** Finds the action that a step uses, and downloads it if necessary. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute, resolve } from "node:path";
import { errorMessage } from "#util/error-message.ts";
import { loadBuiltIn } from "../../builtin/registry.ts";
import { type ActionDefinition, actionDefinitionOf } from "../action-definition.ts";
import { type ActionReference, containerAction, parseActionReference } from "../action-reference.ts";
import type { BuiltInAction } from "../built-in.ts";
import type { ActionLocation, Composite } from "../scope.ts";
import { StepError } from "../step-error.ts";
import type { Job } from "./job.ts";
import { runProcess } from "./process.ts";

export type Action =
  | {
      readonly kind: "built-in";
      readonly implementation: BuiltInAction;
      readonly location: Omit<ActionLocation, "directory">;
    }
  | (ActionDefinition & { readonly location: ActionLocation });

const maxDefinitionBytes = 1024 * 1024;
const fetchTimeoutMs = 5 * 60_000;

/** @param composite the action that contains the step, if there is one */
export async function loadAction(
  job: Job,
  uses: string,
  composite: Composite | undefined,
  signal: AbortSignal,
): Promise<Action> {
  const reference = parseActionReference(uses);
  if (reference.kind === "remote") {
    const { repository, path, ref } = reference;
    const implementation = await loadBuiltIn(path === "" ? repository : `${repository}/${path}`);
    if (implementation !== undefined) return { kind: "built-in", implementation, location: { repository, ref } };
  }

  const location = await locate(job, reference, composite, signal);
  return { ...(await readDefinition(location, uses)), location };
}

async function locate(
  job: Job,
  reference: ActionReference,
  composite: Composite | undefined,
  signal: AbortSignal,
): Promise<ActionLocation> {
  const { request, directories, inherited } = job;
  const within = (root: string, origin: object = {}) => ({
    ...origin,
    root,
    directory: resolve(root, `./${reference.path}`),
  });
  if (reference.kind === "workspace") return { directory: resolve(directories.workspace, reference.path) };
  if (reference.kind === "same-repository" && composite?.location.root !== undefined) {
    return within(composite.location.root, composite.location);
  }

  const origin = reference.kind === "remote" ? reference : request.origin;
  if (origin !== undefined) {
    const { repository, ref } = origin;
    const root = `${directories.job}/actions/${repository}/${encodeURIComponent(ref)}`;
    // krt has downloaded the actions of a local run, with the user's Git settings.
    const cached = `${inherited.RUNNER_ACTION_CACHE}/${repository}/${encodeURIComponent(ref)}`;
    const url = `${request.contexts.github.server_url || "https://github.com"}/${repository}`;
    await provide(root, async (target) => {
      if (inherited.RUNNER_ACTION_CACHE !== undefined && existsSync(cached)) copy(cached, target);
      else await fetchCommit(job, { url, ref, target }, signal);
    });
    return within(root, { repository, ref });
  }

  const url = inherited.RUNNER_SOURCE ?? "";
  // In a local run, the repository is the working tree, including its uncommitted changes.
  if (isAbsolute(url)) return within(url);
  if (url === "")
    throw new StepError(
      `$/${reference.path} is in the workflow's repository, whose address is unknown. Set RUNNER_SOURCE.`,
    );

  const root = `${directories.job}/actions/self`;
  const ref = String(request.contexts.github.sha || request.contexts.github.ref || "HEAD");
  await provide(root, (target) => fetchCommit(job, { url, ref, target }, signal));
  return within(root);
}

/** Creates a directory once for the job. It appears only when it is complete. */
async function provide(directory: string, fill: (target: string) => Promise<void>): Promise<void> {
  if (existsSync(directory)) return;

  mkdirSync(dirname(directory), { recursive: true });
  const target = mkdtempSync(`${directory}.`);
  try {
    await fill(target);
    renameSync(target, directory);
  } finally {
    rmSync(target, { recursive: true, force: true });
  }
}

/** Each job gets a copy, because some actions install packages into their own directory. */
function copy(source: string, target: string): void {
  cpSync(source, target, { recursive: true, verbatimSymlinks: true, filter: (path) => basename(path) !== ".git" });
}

async function fetchCommit(
  job: Job,
  { url, ref, target }: Readonly<Record<"url" | "ref" | "target", string>>,
  signal: AbortSignal,
): Promise<void> {
  const commands = [
    ["init", "-q"],
    ["fetch", "-q", "--depth", "1", "--", url, ref],
    ["checkout", "-q", "FETCH_HEAD"],
  ];
  for (const args of commands) {
    let output = "";
    const code = await runProcess("git", args, {
      cwd: target,
      // In a local run, the user's Git settings can point the server to a mirror.
      env: { ...job.inherited, HOME: job.inherited.RUNNER_USER_HOME ?? job.directories.home, GIT_TERMINAL_PROMPT: "0" },
      signal: AbortSignal.any([signal, AbortSignal.timeout(fetchTimeoutMs)]),
      ownGroup: true,
      onOutput: (_, chunk) => {
        output = `${output}${chunk}`.slice(-1024);
      },
    });
    if (code === 127)
      throw new StepError(`cannot download ${url}, because git is not installed. Use an image that contains git.`);
    if (code !== 0) throw new StepError(`cannot download ${ref} of ${url}: ${output.trim() || "git timed out"}`);
  }
}

async function readDefinition({ directory, root }: ActionLocation, uses: string): Promise<ActionDefinition> {
  const find = (...names: string[]) => names.map((name) => `${directory}/${name}`).find(existsSync);
  const file = find("action.yml", "action.yaml");
  if (file === undefined) {
    if (find("Dockerfile", "dockerfile") !== undefined) throw containerAction(uses);

    const advice =
      root === undefined ? "Check the path, and run actions/checkout before this step." : "Check the path and the ref.";
    throw new StepError(`cannot find the action.yml of ${uses}. ${advice}`);
  }

  if (statSync(file).size > maxDefinitionBytes) throw new StepError(`the action.yml of ${uses} is larger than 1 MiB`);

  // Loading the parser takes as long as the rest of the runner, and most steps do not need it.
  const { parse } = await import("yaml");
  let document: unknown;
  try {
    document = parse(readFileSync(file, "utf8"), { logLevel: "error" });
  } catch (error) {
    throw new StepError(`the action.yml of ${uses} is not valid YAML: ${errorMessage(error).split("\n")[0]}`);
  }

  return actionDefinitionOf(document, uses);
}
