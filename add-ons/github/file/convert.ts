/** Stores a parsed workflow file as the spec of a Workflow. Expressions and steps are stored as they are written. */

import type { GithubSettings } from "#api/kinds/github.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { workflowSecrets } from "#api/labels.ts";
import { isObject, jsonBytes } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { listOf, under } from "#workflows/compile/field-error.ts";
import { maxJobs } from "#workflows/compile/workflow.ts";
import { listed, membersOf } from "#workflows/compile/written-values.ts";
import { maxWrittenSteps } from "#workflows/plain/github-steps.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { timeErrors } from "#workflows/schedules/schedule.ts";
import { maxTemplateBytes } from "#workflows/templates/collect-templates.ts";
import { secretsIn } from "../plan/secrets.ts";
import { type ActionSources, stepInspector } from "./actions.ts";
import { callErrors, declaredName, type PermissionRequest, permissionErrors } from "./calls.ts";
import { declaredInputs, overrideInputs } from "./inputs.ts";
import {
  error,
  type Finding,
  type GithubJob,
  type GithubWorkflow,
  type Position,
  type Problem,
  warning,
} from "./model.ts";
import { jobIds, stepIds } from "./names.ts";
import { located, type ParsedWorkflow } from "./parse.ts";
import { knownPlacements } from "./placements.ts";
import { type Origin, resolveWorkflow, storedName } from "./references.ts";
import { scriptWarnings } from "./script-warnings.ts";
import { sequentialSteps } from "./steps.ts";
import { dockerWarnings, expressionWarnings, jobWarnings, stepWarnings } from "./warnings.ts";

export interface ConvertOptions extends ActionSources {
  /** The path of the file in its repository. */
  readonly path: string;
  /** Set if the file comes from another repository. */
  readonly origin?: Origin | undefined;
  /** A called workflow must be converted with the settings of its caller. */
  readonly settings: GithubSettings;
  /** The IDs of the jobs to run. The jobs that they need also run. */
  readonly onlyJobs?: readonly string[] | undefined;
  /** Whether each job asks for an isolated Pod. */
  readonly isolated?: boolean | undefined;
  /** Whether to report what differs on a cluster, even if `settings` describe a local machine. */
  readonly checksCluster?: boolean | undefined;
  /** Whether to store `on.schedule`, only to check it, or to warn about its errors. */
  readonly schedule: "store" | "check" | "warn";
  /** Whether to warn that the schedule will start runs. A submission reports that after it has stored the Workflow. */
  readonly announcesSchedule?: boolean | undefined;
  /** Returns whether a secret has a value. The name is in upper case. Omit this function if that is not known. */
  readonly hasSecret?: ((name: string) => boolean) | undefined;
  /** Returns a called workflow by its full name, or a message that explains why it is not available. */
  called(uses: string): ConvertedWorkflow | string;
}

export interface ConvertedWorkflow {
  /** The name of the Workflow. */
  readonly name: string;
  /** Only valid if there are no errors. */
  readonly spec: WorkflowSpec;
  readonly workflow: GithubWorkflow;
  /** The Runtimes that its own jobs are known to run on. */
  readonly runtimes: readonly string[];
  /** Does not repeat the findings of the parser. */
  readonly findings: readonly Finding[];
  /** The permissions that its jobs ask for, including the jobs that they call. */
  readonly permissions: readonly PermissionRequest[];
  /** Returns the position in the file for a field of the spec, such as `spec.jobs.build.steps[0]`. */
  locate(specPath: string): Position;
}

/** What the conversion of the jobs collects. */
interface Conversion {
  readonly workflow: GithubWorkflow;
  readonly options: ConvertOptions;
  readonly inspect: ReturnType<typeof stepInspector>;
  readonly problems: Problem[];
  readonly runtimes: Set<string>;
  readonly permissions: PermissionRequest[];
  /** The called workflows, by the names of their Workflows. */
  readonly called: Map<string, ConvertedWorkflow & { readonly uses: string }>;
}

export function convertWorkflow(
  { workflow, locate }: Required<Pick<ParsedWorkflow, "workflow" | "locate">>,
  options: ConvertOptions,
): ConvertedWorkflow {
  const { path, origin } = options;
  const inspect = stepInspector(options);
  const conversion: Conversion = {
    workflow,
    options,
    inspect,
    problems: [],
    runtimes: new Set(),
    permissions: [],
    called: new Map(),
  };
  const { problems } = conversion;
  const ids = jobIds(Object.keys(workflow.jobs));
  const selected = selectedJobs(workflow, options.onlyJobs, problems);
  const jobs = Object.entries(workflow.jobs).map(
    ([id, job]) => [ids.get(id) ?? id, convertJob(id, job, ids, selected?.has(id) ?? true, conversion)] as const,
  );
  const spec = {
    ...headOf(conversion, selected && [...selected].map((id) => ids.get(id) ?? id)),
    jobs: Object.fromEntries(jobs),
  };
  if (jobs.length > maxJobs)
    problems.push(
      error(
        "jobs",
        `there are ${jobs.length} jobs, but the limit is ${maxJobs}`,
        "Move some jobs into a called workflow.",
      ),
    );
  if (jsonBytes(spec) > maxTemplateBytes)
    problems.push(
      error("jobs", `the workflow and its event are larger than ${maxTemplateBytes} bytes`, "Split the workflow."),
    );

  const written = new Map([...ids].map(([id, stored]) => [stored, id]));
  const fieldOf = (specPath: string) =>
    specPath
      .replace(/^spec\.(github\.workflow\.)?|\.github(\.step)?(?=\.|$)/g, "")
      .replace(/^jobs[.[]([\w-]+)\]?/, (_, id: string) => under("jobs", written.get(id) ?? id));
  return {
    name: storedName(path, origin),
    spec,
    workflow,
    runtimes: [...conversion.runtimes],
    findings: problems.map((problem) => located(problem, locate)),
    permissions: conversion.permissions,
    locate: (specPath) => locate(fieldOf(specPath)),
  };
}

function selectedJobs(
  { jobs }: GithubWorkflow,
  wanted: readonly string[] | undefined,
  problems: Problem[],
): Set<string> | undefined {
  if (wanted === undefined) return undefined;

  for (const id of wanted.filter((each) => !Object.hasOwn(jobs, each)))
    problems.push(error("jobs", `there is no job "${id}"`, `Available jobs: ${listOf(Object.keys(jobs))}.`));
  const selected = new Set(wanted);
  for (const id of selected) for (const need of listed(jobs[id]?.needs)) selected.add(need);
  return selected;
}

/** Removes the members that are undefined or empty. */
const present = <T extends object>(object: T) =>
  Object.fromEntries(
    Object.entries(object).filter(
      ([, value]) => value !== undefined && (!isObject(value) || Object.keys(value).length > 0),
    ),
  ) as { [Key in keyof T]?: Exclude<T[Key], undefined> };

function headOf(conversion: Conversion, onlyJobs: string[] | undefined): Omit<WorkflowSpec, "jobs"> {
  const { workflow, options, problems, called } = conversion;
  const { on, env, defaults, concurrency } = workflow;
  const name = String(workflow.name ?? "");
  const settings = { ...options.settings, context: { workflow: name || options.path, ...options.settings.context } };
  const { event_name: eventName, event } = options.settings.context ?? {};
  const schedule = scheduleOf(conversion);
  const needsInputs =
    schedule.length === 0 &&
    (/^workflow_(dispatch|call)$/.test(String(eventName)) || !Object.hasOwn(on, String(eventName)));
  const ownInputs = declaredInputs(
    workflow,
    (input) => needsInputs && !(isObject(event) && declaredName(event.inputs, input)),
  );
  const calledOverrides = [...called.values()].map(({ spec }) => spec.github?.overrides ?? {});
  const { inputs, overrides } = overrideInputs(workflow, settings, ownInputs.inputs, calledOverrides);
  const outputs = Object.entries(on.workflow_call?.outputs ?? {}).map(([output, { value }]) => [
    output,
    { value: String(value ?? "") },
  ]);
  problems.push(...expressionWarnings({ env } as object, "env"), ...missingSecrets(env, "env", conversion));
  return present({
    name: clip(name, 256) || undefined,
    on: schedule.length === 0 ? undefined : { schedule },
    inputs: { ...ownInputs.inputs, ...inputs },
    outputs: Object.fromEntries(outputs),
    github: present({
      workflow: present({ "run-name": workflow["run-name"], env, defaults, concurrency }),
      events: Object.keys(on),
      path: options.path,
      origin: options.origin,
      callInputs: ownInputs.callInputs,
      dispatchInputs: ownInputs.dispatchInputs,
      overrides,
      onlyJobs,
      settings,
    }),
  });
}

/** A scheduled run uses the latest commit, instead of the commit at the time of the import. */
function scheduleOf({ workflow: { on }, options, problems }: Conversion): object[] {
  if (on.schedule === undefined) return [];

  const errors: Parameters<typeof plainTriggers>[2] = [];
  const { schedule } = plainTriggers({ on: { schedule: on.schedule } }, "spec", errors);
  errors.push(...schedule.flatMap((entry, index) => timeErrors(entry, `spec.on.schedule[${index}]`)));
  const report = options.schedule === "warn" ? warning : error;
  problems.push(
    ...errors.map(({ path, message, advice = "" }) => report(path.replace(/^spec\./, ""), message, advice)),
  );
  if (options.schedule !== "store" || schedule.length === 0) return [];
  if (options.announcesSchedule)
    problems.push(
      warning(
        "on.schedule",
        "the cluster will start the Workflow at these times",
        "To stop the scheduled runs, delete the Workflow.",
      ),
    );
  return schedule.map((entry) => ({
    ...entry,
    inputs: { github_event_name: "schedule", github_sha: "", github_event_schedule: entry.cron },
  }));
}

function convertJob(
  id: string,
  job: GithubJob,
  ids: ReadonlyMap<string, string>,
  isSelected: boolean,
  conversion: Conversion,
): JobSpec {
  const path = under("jobs", id);
  const { name, needs, if: condition, permissions = conversion.workflow.permissions, steps, uses, ...rest } = job;
  const { snapshot: _, "cancel-timeout-minutes": __, ...keys } = rest;
  if (permissions !== undefined) conversion.permissions.push({ job: id, permissions });

  const matrix = typeof job.strategy === "object" ? job.strategy.matrix : undefined;
  const { github, ...work } =
    uses === undefined ? convertSteps(job, path, isSelected, conversion) : convertCall(job, uses, path, conversion);
  return {
    ...present({
      name: clip(String(name ?? ""), 256) || undefined,
      needs: needs === undefined ? undefined : [...new Set(listed(needs))].map((need) => ids.get(need) ?? need),
      if: condition ?? undefined,
    }),
    ...work,
    github: present({
      id: ids.get(id) === id ? undefined : id,
      ...keys,
      matrixKeys: isObject(matrix) ? Object.keys(matrix) : undefined,
      ...github,
    }),
  };
}

function convertSteps(job: GithubJob, path: string, isSelected: boolean, conversion: Conversion): JobSpec {
  const { workflow, options, inspect, problems, runtimes } = conversion;
  const { steps, warnings } = sequentialSteps(job, path);
  if (steps.length > maxWrittenSteps)
    problems.push(
      error(
        under(path, "steps"),
        `there are ${steps.length} steps, but the limit is ${maxWrittenSteps}`,
        "Split the job.",
      ),
    );

  const { shell } = { ...workflow.defaults?.run, ...job.defaults?.run };
  const isForCluster = options.checksCluster || options.settings.machine === undefined;
  const ids = stepIds(steps.map(({ step }) => step));
  const specs = steps.map(({ step, path: at }, index) => {
    const withShell = { ...(shell !== undefined && { shell }), ...step };
    const facts = inspect(withShell, options.origin);
    warnings.push(
      ...stepWarnings(step, at, facts),
      ...(isForCluster ? dockerWarnings(step, at) : []),
      ...scriptWarnings(withShell, at, workflow.on),
      ...missingSecrets(step, at, conversion),
    );
    const flags = present({
      pre: facts.pre || undefined,
      post: facts.post || undefined,
      downloads: facts.downloads || undefined,
    });
    return {
      ...present({ id: ids[index], name: clip(String(step.name ?? ""), 256) || undefined }),
      github: { step, ...flags },
    };
  });
  if (!isSelected) return { steps: specs };

  const { container: _, ...withoutContainer } = job;
  const placements = knownPlacements(
    options.isolated && options.checksCluster ? withoutContainer : job,
    path,
    options.settings,
  );
  for (const runtime of placements.runtimes) runtimes.add(runtime);
  problems.push(...placements.warnings);
  if (!placements.isLeftOut)
    problems.push(
      ...jobWarnings(job, path, options.isolated && isForCluster),
      ...missingSecrets([job.env, job.services], path, conversion),
      ...warnings,
    );
  return { ...present({ "runs-on": placements.fixed }), ...(options.isolated && { isolation: "Pod" }), steps: specs };
}

function convertCall(job: GithubJob, uses: string, path: string, conversion: Conversion): JobSpec {
  const { workflow, options, problems } = conversion;
  const fullName = resolveWorkflow(uses, options.origin);
  const called = options.called(fullName);
  if (typeof called === "string") {
    problems.push(error(under(path, "uses"), `cannot call ${fullName}: ${called}`, "Check the name and the ref."));
    return { uses: storedName(uses) };
  }

  const other =
    called.name === storedName(options.path, options.origin) ? options.path : conversion.called.get(called.name)?.uses;
  if (other !== undefined && other.toLowerCase() !== fullName.toLowerCase())
    problems.push(
      error(
        under(path, "uses"),
        `${fullName} and ${other} would both be stored as Workflow "${called.name}"`,
        "Rename one of the files.",
      ),
    );

  conversion.called.set(called.name, { ...called, uses: fullName });
  const allowed = job.permissions ?? workflow.permissions;
  if (allowed === undefined) conversion.permissions.push(...called.permissions);

  problems.push(
    ...callErrors(job, path, called.workflow),
    ...permissionErrors(allowed, called.permissions, path),
    ...jobWarnings(job, path),
    ...missingSecrets(job.secrets, under(path, "secrets"), conversion),
  );
  const declared = called.workflow.on.workflow_call?.inputs;
  const callInputs = membersOf(job.with).map(([name, value]) => [declaredName(declared, name) ?? name, value]);
  return { uses: called.name, github: { with: Object.fromEntries(callInputs) } };
}

/**
 * The secrets that a workflow declares for its callers can have other names there, so the calling job is checked
 * instead.
 */
function missingSecrets(value: unknown, path: string, { options, workflow }: Conversion): Problem[] {
  const advice = (name: string) =>
    `To set it, add --secret ${name} to krt local run. On a cluster, add the key to Secret ${workflowSecrets}.`;
  return secretsIn(value)
    .filter((name) => options.hasSecret?.(name) === false && !declaredName(workflow.on.workflow_call?.secrets, name))
    .map((name) => warning(path, `secrets.${name} has no value, so it is empty`, advice(name)));
}
