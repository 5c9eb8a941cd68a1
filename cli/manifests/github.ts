import { type Document, LineCounter, parseDocument, visit } from "yaml";
import type { KubeObject } from "#api/meta.ts";
import { workflows } from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";
import { decodeText } from "#kube/text-file.ts";
import { checkYamlNesting, YamlNestingError } from "#kube/yaml.ts";
import { isBuiltIn } from "#workflows/github/actions.ts";
import { handingOn } from "#workflows/github/called.ts";
import {
  type GithubFinding,
  isMap,
  type Map_,
  membersOf,
  type Surroundings,
  type WorkflowSpec,
} from "#workflows/github/model.ts";
import { isGithubWorkflow, translateWorkflow } from "#workflows/github/workflow.ts";
import { namedLike } from "#workflows/runtime-name.ts";
import type { InputFiles, Repository } from "../environment.ts";
import { locate } from "./locate.ts";
import type { Manifest } from "./manifest.ts";
import { pastedProblem } from "./pasted.ts";
import type { Problem } from "./problem.ts";
import { isThisMachine, machineObjects, runnerHere } from "./this-machine.ts";

/**
 * Where the jobs run: on this machine with the named secrets, or on cluster Runtimes that are named after the runner labels. `kept`
 * is for an imported workflow, which runs on a cluster later and uses the latest commit at that time.
 */
export type Machines = { readonly secrets: readonly string[]; readonly isLint?: boolean } | "cluster" | "kept";

export interface GithubFile {
  readonly manifests: readonly Manifest[];
  readonly problems: readonly Problem[];
  /** Differences from GitHub that do not prevent the workflow from running. */
  readonly warnings: readonly Problem[];
}

/** Whether a file may be a workflow of GitHub Actions: these have jobs, and no kind. */
const mayBeGithub = (text: string) =>
  /^["']?jobs["']?\s*:/m.test(text) && !/^["']?(apiVersion|kind)["']?\s*:/m.test(text);

/**
 * Reads a GitHub Actions workflow as kruntimes objects. Returns undefined if the file is not such a workflow.
 *
 * @param namespace of the objects
 */
export async function readGithub(
  file: string,
  text: string,
  namespace: string,
  machines: Machines,
  files: InputFiles,
): Promise<GithubFile | undefined> {
  // The manifest reader reports YAML that is nested too deeply.
  if (!mayBeGithub(text) || !isShallow(text)) return undefined;
  const pasted = pastedProblem(file, text);
  if (pasted !== undefined) return { manifests: [], warnings: [], problems: [pasted] };
  const counter = new LineCounter();
  // YAML 1.2, as on GitHub: yes, on and 0123 are strings.
  const document = parseDocument(text, {
    version: "1.2",
    prettyErrors: false,
    lineCounter: counter,
    logLevel: "error",
  });
  const [error] = document.errors;
  const positionOf = (offset: number) => {
    const { line, col } = counter.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  if (error !== undefined) {
    return { manifests: [], warnings: [], problems: [{ file, ...positionOf(error.pos[0]), message: error.message }] };
  }
  const value: unknown = document.toJS();
  if (!isGithubWorkflow(value)) return undefined;
  const repository = await files.repositoryOf(file);
  const context = surroundings(repository, machines);
  const definitions = await definitionsOf(value, repository, context, files);
  const translated = translateWorkflow(value, file, context, (uses) => definitions.get(uses));
  const at = (path: string) => positionOf(locate(document.contents, path));
  const problem = ({ path, message, advice }: GithubFinding): Problem => ({
    file,
    ...at(path),
    message: `${path}: ${message}`,
    advice,
  });
  const lines = text.split(/\r?\n/);
  const manifest = (resource: ResourceType<KubeObject>, object: object): Manifest => ({
    file,
    resource,
    object: object as Manifest["object"],
    at: (path) => at(originOf(path, translated.origins)),
    scalar: () => undefined,
    line: (number) => lines[number - 1] ?? "",
  });
  const called = await calledBy(value, repository, namespace, machines, files);
  const specs = called
    .flatMap((one) => one.manifests.slice(-1))
    .map(({ object }) => [object.metadata.name, object.spec as WorkflowSpec] as const);
  const workflow = manifest(workflows as ResourceType<KubeObject>, {
    metadata: { name: translated.name, namespace },
    spec: handingOn(translated.spec, new Map(specs)),
  });
  const machinesHere =
    typeof machines === "object"
      ? translated.runtimes.flatMap((name) => machineObjects(name, namespace, manifest))
      : [];
  const { findings } = translated;
  return {
    manifests: [...machinesHere, ...called.flatMap((one) => one.manifests), workflow],
    problems: [
      ...findings.filter(({ severity }) => severity === "error").map(problem),
      ...called.flatMap((one) => one.problems),
    ],
    warnings: [
      ...changedNumbers(document).map(({ offset, ...warning }) => ({ file, ...positionOf(offset), ...warning })),
      ...findings.filter(({ severity }) => severity === "warning").map(problem),
      ...called.flatMap((one) => one.warnings),
    ],
  };
}

function isShallow(text: string): boolean {
  try {
    checkYamlNesting(text);
    return true;
  } catch (error) {
    if (error instanceof YamlNestingError) return false;
    throw error;
  }
}

/** Finds numbers that change when they are parsed: Python 3.10 becomes 3.1. */
function changedNumbers(document: Document) {
  const found: { offset: number; message: string; advice: string }[] = [];
  visit(document, {
    Scalar(_, { value, source, range }) {
      if (typeof value !== "number" || String(value) === source) return;
      const message = `${source} is read as the number ${value}, as on GitHub`;
      found.push({ offset: range?.[0] ?? 0, message, advice: "Put the value in quotes." });
    },
  });
  return found;
}

/** Reads the workflows in the same repository that this workflow's jobs call. */
async function calledBy(
  workflow: Map_,
  { directory }: Repository,
  namespace: string,
  machines: Machines,
  files: InputFiles,
): Promise<readonly GithubFile[]> {
  const uses = membersOf(workflow.jobs).flatMap(([, job]) =>
    isMap(job) && typeof job.uses === "string" ? [job.uses] : [],
  );
  const read = [...new Set(uses)].map(async (used) => {
    if (!used.startsWith("./")) return undefined;
    const file = `${directory}/${used.slice(2)}`;
    const bytes = await files.read(file).catch(() => undefined);
    // Workflows that call each other are read once. The compiler reports the cycle.
    const others = {
      ...files,
      read: (path: string) => (path === file ? Promise.reject(new Error("circular workflow call")) : files.read(path)),
    };
    return bytes && readGithub(file, decodeText(bytes) ?? "", namespace, machines, others);
  });
  return (await Promise.all(read)).filter((one) => one !== undefined);
}

/** Maps a path in the spec to the corresponding path in the GitHub workflow file. */
function originOf(path: string, origins: ReadonlyMap<string, string>): string {
  const [from, to] =
    [...origins].filter(([start]) => path.startsWith(start)).sort(([a], [b]) => b.length - a.length)[0] ?? [];
  return from === undefined ? path.replace(/^spec\.?/, "") : `${to}${path.slice(from.length)}`;
}

function surroundings(
  { directory, sha: today = "", branch = "", origin = "", defaultBranch = "main" }: Repository,
  machines: Machines,
): Surroundings {
  const sha = machines === "kept" ? "" : today;
  const [, server = "https://github.com", repository = directory.replace(/^.*\//, "")] =
    /^(https?:\/\/[^/]+)\/(.+?)(?:\.git)?\/?$/.exec(origin.replace(/^git@([^:]+):/, "https://$1/")) ?? [];
  const [owner = ""] = repository.split("/");
  const github = {
    sha,
    ref: branch === "" ? sha : `refs/heads/${branch}`,
    ref_name: branch,
    ref_type: "branch",
    repository,
    repository_owner: owner,
    server_url: server,
    api_url: server === "https://github.com" ? "https://api.github.com" : `${server}/api/v3`,
    event_name: "push",
    run_number: "1",
    actor: "krt",
    triggering_actor: "krt",
    "event.repository.default_branch": defaultBranch,
    "event.repository.name": repository.replace(/^.*\//, ""),
    "event.ref": branch === "" ? "" : `refs/heads/${branch}`,
    "event.head_commit.id": sha,
  };
  if (typeof machines === "string") {
    // GitHub generates this token for each run, and many actions request it without needing it.
    const hasSecret = (name: string) => name !== "GITHUB_TOKEN";
    return { github, isLocal: false, runner: { RUNNER_SOURCE: origin || directory }, runtimeOf: namedLike, hasSecret };
  }
  return {
    github,
    isLocal: true,
    isLint: machines.isLint === true,
    runner: runnerHere(directory),
    hasSecret: (name) => machines.secrets.includes(name),
    runtimeOf: (label) => (isThisMachine(label) ? "this-machine" : undefined),
  };
}

/** Reads the definitions of the GitHub actions that are not built in, from this repository and from others. */
async function definitionsOf(
  workflow: Map_,
  { directory }: Repository,
  { github, isLocal }: Surroundings,
  files: InputFiles,
): Promise<ReadonlyMap<string, Map_>> {
  const found = new Map<string, Map_>();
  const seen = new Set<string>();
  const open = membersOf(workflow.jobs).flatMap(([, job]) => usedIn(job));
  for (let uses = open.pop(); uses !== undefined; uses = open.pop()) {
    if (seen.has(uses) || isBuiltIn(uses) || uses.startsWith("docker://")) continue;
    seen.add(uses);
    const place = uses.startsWith("./")
      ? `${directory}/${uses.slice(2)}`
      : await files.actionSource(uses, github.server_url ?? "");
    for (const name of place === undefined ? [] : ["action.yml", "action.yaml"]) {
      const text = await files.read(`${place}/${name}`).catch(() => undefined);
      const definition: unknown = text && definitionIn(decodeText(text) ?? "");
      if (!isMap(definition)) continue;
      found.set(uses, { ...definition, place: isLocal ? place : uses });
      open.push(...usedIn(definition.runs));
      break;
    }
  }
  return found;
}

const definitionIn = (text: string): unknown => isShallow(text) && parseDocument(text, { version: "1.2" }).toJS();

function usedIn(of: unknown): string[] {
  const steps = isMap(of) && Array.isArray(of.steps) ? of.steps : [];
  return steps.flatMap((step) => (isMap(step) && typeof step.uses === "string" ? [step.uses] : []));
}
