/** Reads GitHub workflow files, and the workflows that they call, as Workflows. */

import { basename, isAbsolute, relative, resolve, sep } from "node:path";
import { type ConvertedWorkflow, convertWorkflow } from "#add-ons/github/file/convert.ts";
import type { Finding, GithubWorkflow } from "#add-ons/github/file/model.ts";
import { type ParsedWorkflow, parseWorkflow } from "#add-ons/github/file/parse.ts";
import { calledWorkflows, type Origin, originOf, parseReference } from "#add-ons/github/file/references.ts";
import { githubToken } from "#add-ons/github/plan/secrets.ts";
import { loadDialects } from "#add-ons/index.ts";
import type { GithubSettings } from "#api/kinds/github.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflows } from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isInside } from "#util/paths.ts";
import { suggestion } from "../closest.ts";
import type { InputFiles, Repository } from "../environment.ts";
import { CliError } from "../errors.ts";
import { defaultBranchContext, githubContext } from "../github/context.ts";
import type { GithubOptions } from "../github/options.ts";
import { hostingOf } from "../github/payload.ts";
import { Sources } from "../github/sources.ts";
import type { Manifest } from "./manifest.ts";
import { pastedProblem } from "./pasted.ts";
import type { DialectFiles } from "./read.ts";
import { localRunner, machine, machineObjects, thisMachine } from "./this-machine.ts";

/** What the workflows are read for. */
export type Target =
  /** A run on this machine, which has the secrets with these names. */
  | { readonly kind: "local"; readonly secrets: readonly string[] }
  /**
   * `lint` and `list` treat the files as a local run does. An imported workflow runs on a cluster, at a later commit.
   */
  | { readonly kind: "lint" | "list" | "cluster" | "import" };

interface ReadContext {
  readonly namespace: string;
  readonly target: Target;
  readonly options: GithubOptions;
  readonly files: InputFiles;
}

interface WorkflowFile extends Required<Pick<ParsedWorkflow, "workflow" | "locate">> {
  /** The name of the file in messages. */
  readonly file: string;
  /** The path of the file in its repository. */
  readonly path: string;
  readonly origin?: Origin | undefined;
}

/** What a workflow shares with all workflows that it calls. */
interface CallTree {
  readonly settings: GithubSettings;
  readonly submission: Required<Pick<Manifest, "defaultContext">> | undefined;
  readonly sources: Sources;
  /** Returns the name for messages of a file in the top-level workflow's repository. */
  fileName(path: string): string;
  /** The called workflows by their full names, or why they cannot be called. */
  readonly called: Map<string, ConvertedWorkflow | string>;
}

/** GitHub has the same limit. */
const maxCalledWorkflows = 50;

/** @throws CliError if `--job` names a job that none of the files has */
export async function readGithub(
  fileTexts: readonly (readonly [file: string, text: string])[],
  readContext: ReadContext,
): Promise<DialectFiles> {
  await loadDialects();

  const reader = new Reader(readContext);
  const parsed = fileTexts.flatMap(([file, text]) => reader.parse(file, text) ?? []);
  const { jobs } = readContext.options;
  const known = [...new Set(parsed.flatMap(({ workflow }) => Object.keys(workflow.jobs)))];
  const unknown = jobs?.find((id) => !known.includes(id));
  if (unknown !== undefined && parsed.length === fileTexts.length) {
    const advice = suggestion(unknown, known) ?? `Available jobs: ${known.join(", ")}.`;
    throw new CliError(`--job: there is no job "${unknown}"`, { advice });
  }

  for (const workflowFile of parsed) {
    const onlyJobs = jobs?.filter((id) => Object.hasOwn(workflowFile.workflow.jobs, id));
    if (onlyJobs?.length !== 0) await reader.add(workflowFile, onlyJobs);
  }

  return reader.result();
}

class Reader {
  readonly #readContext: ReadContext;
  readonly #isLocal: boolean;
  readonly #found: Omit<DialectFiles, "manifests"> = { problems: [], warnings: [], texts: new Map() };
  /** The Workflows, by the absolute paths or full names of their files. */
  readonly #workflows = new Map<string, Manifest>();
  readonly #repositories = new Map<string, { readonly repository: Repository; readonly sources: Sources }>();

  constructor(readContext: ReadContext) {
    this.#readContext = readContext;
    this.#isLocal = readContext.target.kind !== "cluster" && readContext.target.kind !== "import";
  }

  result(): DialectFiles {
    const manifests = [...this.#workflows.values()];
    const [first] = manifests;
    if (first === undefined || !this.#isLocal) return { ...this.#found, manifests };

    const runtime = machineObjects(thisMachine, this.#readContext.namespace, (resource, object) => ({
      ...first,
      resource,
      object: object as Manifest["object"],
    }));
    return { ...this.#found, manifests: [...runtime, ...manifests] };
  }

  /** Returns undefined if the file has errors. */
  parse(file: string, text: string): Omit<WorkflowFile, "path"> | undefined {
    this.#found.texts.set(file, text);
    const pasted = pastedProblem(file, text);
    if (pasted !== undefined) {
      this.#found.problems.push(pasted);
      return undefined;
    }

    const { workflow, findings, locate } = parseWorkflow(text);
    this.#report(file, findings);
    return workflow && { file, workflow, locate };
  }

  /** Adds a workflow that the user has named. */
  async add(parsed: Omit<WorkflowFile, "path">, onlyJobs: readonly string[] | undefined): Promise<void> {
    const { file, workflow, locate } = parsed;
    const { repository, sources } = await this.#repositoryOf(file);
    const isInRepository = isInside({
      path: resolve(file),
      directory: resolve(repository.directory),
      separator: sep,
      ignoreCase: sep === "\\",
    });
    const path = isInRepository
      ? relative(repository.directory, file).replaceAll(sep, "/")
      : `.github/workflows/${basename(file)}`;
    const fileName = (other: string) => {
      const absolute = resolve(repository.directory, other);
      return isAbsolute(file) ? absolute : relative(".", absolute);
    };

    const { event } = this.#readContext.options;
    if (Object.keys(workflow.on).length === 0) {
      const message = "on: the workflow has no triggers, so GitHub rejects it";
      this.#found.warnings.push({ file, ...locate("on"), message, advice: "Add a trigger, such as on: push." });
    } else if (event !== undefined && !Object.hasOwn(workflow.on, event)) {
      const message = `on: GitHub does not run this workflow for the event ${event}`;
      const advice = `The workflow's events are: ${Object.keys(workflow.on).join(", ")}.`;
      this.#found.warnings.push({ file, ...locate("on"), message, advice });
    }

    const settings = this.#settings(workflow, path, repository);
    const isSubmitted = this.#readContext.target.kind === "cluster";
    const submission = isSubmitted
      ? { defaultContext: defaultBranchContext(workflow.on, path, repository) }
      : undefined;
    const tree = { settings, submission, sources, fileName, called: new Map() };
    tree.called.set(`./${path}`, circular);
    await this.#convert({ ...parsed, path }, tree, { isCalled: false, onlyJobs });
  }

  async #repositoryOf(file: string): Promise<{ readonly repository: Repository; readonly sources: Sources }> {
    const { files } = this.#readContext;
    const folder = resolve(file, "..");
    const known = this.#repositories.get(folder);
    if (known !== undefined) return known;

    const repository = await files.repositoryOf(file);
    const found = { repository, sources: new Sources(repository.directory, hostingOf(repository).server, files) };
    this.#repositories.set(folder, found);
    return found;
  }

  #settings({ on }: GithubWorkflow, path: string, repository: Repository): GithubSettings {
    const { target, options, files } = this.#readContext;
    const { sha: _, commit: __, baseSha: ___, ...withoutCommit } = repository;
    const isImport = target.kind === "import";
    const context = githubContext(on, path, isImport ? withoutCommit : repository, options, isImport);
    const { directory, origin } = repository;
    if (!this.#isLocal) return { ...options.settings, context, runner: { RUNNER_SOURCE: origin ?? directory } };

    const actionCache = files.downloadDirectory(hostingOf(repository).server);
    const runner = { ...localRunner(directory), RUNNER_ACTION_CACHE: actionCache };
    return { ...options.settings, context, runner, machine };
  }

  async #convert(
    parsed: WorkflowFile,
    tree: CallTree,
    { isCalled, onlyJobs }: { readonly isCalled: boolean; readonly onlyJobs?: readonly string[] | undefined },
  ): Promise<ConvertedWorkflow> {
    const { file, workflow, path, origin } = parsed;
    const { target, namespace, files } = this.#readContext;
    const errorsBefore = this.#found.problems.length;
    for (const uses of calledWorkflows(workflow, origin)) await this.#call(uses, tree);
    if (target.kind !== "list") await tree.sources.readActions(workflow, origin);

    const converted = convertWorkflow(parsed, {
      path,
      origin,
      onlyJobs,
      checksCluster: target.kind === "lint",
      isolated: this.#readContext.options.isolated,
      settings: tree.settings,
      // GitHub does not run the schedule of another repository's workflow for this repository.
      schedule: target.kind === "lint" ? "check" : this.#isLocal || origin !== undefined ? "warn" : "store",
      announcesSchedule: target.kind === "import",
      action: tree.sources.action,
      called: (uses) => tree.called.get(uses) ?? `a workflow can call at most ${maxCalledWorkflows} other workflows`,
      hasProgram: this.#isLocal ? files.hasProgram : undefined,
      // Only a local run knows its secrets, but GitHub's own token is missing unless the user provides one.
      hasSecret: (name) => (target.kind === "local" ? target.secrets.includes(name) : name !== githubToken),
    });
    this.#report(file, converted.findings);
    const key = origin === undefined ? resolve(file) : converted.name;
    // A file that is both named and called keeps the settings for its own run. A call passes the caller's settings.
    if (this.#found.problems.length === errorsBefore && !(isCalled && this.#workflows.has(key))) {
      const object = { metadata: { name: converted.name, namespace }, spec: converted.spec };
      const text = this.#found.texts.get(file) ?? "";
      this.#workflows.set(key, {
        file,
        resource: workflows as ResourceType<KubeObject>,
        object,
        ...tree.submission,
        at: converted.locate,
        scalar: () => undefined,
        line: (number) => text.split(/\r?\n/, number)[number - 1] ?? "",
      });
    }

    return converted;
  }

  async #call(uses: string, tree: CallTree): Promise<void> {
    if (tree.called.has(uses) || tree.called.size > maxCalledWorkflows) return;

    // This stays in place while the workflow's own calls are read.
    tree.called.set(uses, circular);
    tree.called.set(uses, await this.#readCalled(uses, tree));
  }

  async #readCalled(uses: string, tree: CallTree): Promise<ConvertedWorkflow | string> {
    const source = await tree.sources.read(uses);
    if ("error" in source) return source.error;

    const reference = parseReference(uses);
    const origin = originOf(uses);
    const path = reference !== undefined && "path" in reference ? reference.path : uses;
    const parsed = this.parse(origin === undefined ? tree.fileName(path) : uses, source.text);
    if (parsed === undefined) return "the called workflow has errors";
    return this.#convert({ ...parsed, path, origin }, tree, { isCalled: true });
  }

  #report(file: string, findings: readonly Finding[]): void {
    for (const { path, line, column, message, advice, severity } of findings) {
      const problem = { file, line, column, message: path === "" ? message : `${path}: ${message}` };
      this.#found[severity === "error" ? "problems" : "warnings"].push({ ...problem, advice: advice || undefined });
    }
  }
}

const circular = "the workflows call each other in a cycle";
