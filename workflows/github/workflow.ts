import type { FieldError } from "../field-error.ts";
import { plainTriggers } from "../plain/triggers.ts";
import { timeErrors } from "../schedule.ts";
import type { Names } from "./expressions.ts";
import { translateText } from "./expressions.ts";
import { translateJob } from "./job.ts";
import { markersIn } from "./markers.ts";
import {
  isMap,
  type JobSpec,
  type Map_,
  membersOf,
  type Surroundings,
  type TranslatedWorkflow,
  type WorkflowSpec,
  workflowName,
} from "./model.ts";
import { setUp } from "./shell.ts";
import { beginTranslation, translated } from "./translation.ts";
import { unheeded } from "./unheeded.ts";
import { placedIn, withInlinedEnv } from "./variables.ts";

/** Members of `github` that programs get as GITHUB_NAME. */
const asVariables = [
  "sha",
  "ref",
  "ref_name",
  "ref_type",
  "head_ref",
  "base_ref",
  "repository",
  "repository_owner",
  "event_name",
  "run_number",
  "actor",
  "server_url",
  "api_url",
  "workflow",
];

/** Whether a YAML document is a workflow of GitHub Actions, and none of our objects. */
export const isGithubWorkflow = (value: unknown): value is Map_ =>
  isMap(value) && isMap(value.jobs) && !("apiVersion" in value) && !("kind" in value);

/**
 * A workflow of GitHub Actions as a Workflow.
 *
 * @param file its name, for a workflow without one
 * @param composite the definitions of actions that are at hand, by what `uses` says
 */
export function translateWorkflow(
  written: Map_,
  file: string,
  around: Surroundings,
  composite: (uses: string) => Map_ | undefined = () => undefined,
): TranslatedWorkflow {
  const workflow = withInlinedEnv(written);
  const translation = beginTranslation(workflow, file, around, composite);
  const { inputs, runtimes, findings, origins, unknownSecrets, note, warn, namesAt } = translation;
  for (const [path, message] of unheeded(workflow)) warn(path, message);
  const jobs: Record<string, JobSpec> = {};
  for (const [id, job] of membersOf(workflow.jobs)) {
    if (isMap(job)) jobs[id] = translateJob(id, job, translation);
    else note(`jobs.${id}`, "a job is a map", "Write runs-on and steps.");
  }
  for (const name of unknownSecrets) {
    note(
      "jobs",
      `secrets.${name} has no value here and is the empty text`,
      `On this machine give it with krt local run --secret ${name}.`,
      "warning",
    );
  }
  const github = namesAt("env", []);
  const env = {
    ...Object.fromEntries(
      asVariables.map((name) => [`GITHUB_${name.toUpperCase()}`, `\${{ ${inputs.find("github", [name])} }}`]),
    ),
    GITHUB_RUN_ID: "${{ run.uid }}",
    GITHUB_RUN_ATTEMPT: "${{ run.attempt }}",
    ...around.runner,
    ...translation.env,
  };
  for (const [id, job] of Object.entries(jobs)) {
    const [first, ...others] = job.steps ?? [];
    if (first?.name === "set-up-job")
      jobs[id] = {
        ...job,
        steps: [
          { ...first, run: setUp(markersIn([env, job]), placedIn(workflow, (workflow.jobs as Map_)[id])) },
          ...others,
        ],
      };
  }
  const outputs = outputsOf(workflow.on, github);
  const whole = ["run-name", "concurrency"]
    .filter((key) => key in workflow)
    .map((key) => [key, translated(workflow[key], namesAt(key, []))]);
  const schedule = around.isLocal ? [] : scheduleOf(workflow.on, inputs.declared);
  // A local run has no schedule, so a mistake in it does not prevent the run.
  for (const { path, message, advice = "" } of githubScheduleErrors(workflow.on))
    note(path, message, advice, around.isLocal && !around.isLint ? "warning" : "error");
  if (schedule.length > 0)
    note(
      "on.schedule",
      "the cluster starts the Workflow at these times from now on",
      "Delete it to end that.",
      "warning",
    );
  const spec = {
    ...(typeof workflow.name === "string" && { name: workflow.name }),
    ...Object.fromEntries(whole),
    ...(schedule.length > 0 && { on: { schedule } }),
    inputs: inputs.declared,
    env,
    ...(outputs !== undefined && { outputs }),
    jobs,
  };
  return { name: workflowName(file), spec, runtimes: [...runtimes], findings, origins };
}

/** What a workflow that others call hands back. */
function outputsOf(on: unknown, names: Names): WorkflowSpec["outputs"] {
  const call = isMap(on) && isMap(on.workflow_call) ? on.workflow_call : {};
  const all = membersOf(call.outputs).flatMap(([name, output]) =>
    isMap(output) ? [[name, { value: translateText(String(output.value ?? ""), names) }] as const] : [],
  );
  return all.length === 0 ? undefined : Object.fromEntries(all);
}

/** Checks `on.schedule` as a cluster does. The paths are those of the GitHub file. */
function githubScheduleErrors(on: unknown): FieldError[] {
  if (!isMap(on) || on.schedule === undefined) return [];
  const errors: FieldError[] = [];
  const { schedule } = plainTriggers({ on: { schedule: on.schedule } }, "spec", errors);
  errors.push(...schedule.flatMap((entry, index) => timeErrors(entry, `spec.on.schedule[${index}]`)));
  return errors.map((error) => ({ ...error, path: error.path.replace(/^spec\./, "") }));
}

/** A run that the clock starts takes the newest commit, and not the one of today. */
function scheduleOf(on: unknown, declared: object): Map_[] {
  const entries = isMap(on) && Array.isArray(on.schedule) ? on.schedule.filter(isMap) : [];
  const which = (cron: unknown) => ("github_event_schedule" in declared ? { github_event_schedule: cron } : {});
  return entries.map((entry) => ({
    ...entry,
    inputs: { github_event_name: "schedule", github_sha: "", ...which(entry.cron) },
  }));
}
