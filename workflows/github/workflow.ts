import { lacks } from "./absent.ts";
import type { Names } from "./expressions.ts";
import { markersIn, translateCondition, translateText } from "./expressions.ts";
import {
  type GithubFinding,
  isMap,
  type JobSpec,
  listed,
  type Map_,
  membersOf,
  minutes,
  type Surroundings,
  type TranslatedWorkflow,
  type WorkflowSpec,
  workflowName,
} from "./model.ts";
import { Inputs } from "./names.ts";
import { Questions } from "./questions.ts";
import { placeOf, withoutLeft } from "./runners.ts";
import { setUp } from "./shell.ts";
import { nameSteps } from "./step-names.ts";
import { envOf, type PlacedStep, type StepsAround, translateStep } from "./steps.ts";
import { heeded, unheeded } from "./unheeded.ts";
import { Uploads } from "./uploads.ts";
import { fixedIn, placedIn, withInlinedEnv } from "./variables.ts";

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
  const findings: GithubFinding[] = [];
  const origins = new Map<string, string>();
  const inputs = new Inputs(workflow.on, {
    ...around,
    github: { workflow: String(workflow.name ?? workflowName(file)), ...around.github },
  });
  const runtimes = new Set<string>();
  const jobs: Record<string, JobSpec> = {};
  const variables = Object.keys(isMap(workflow.env) ? workflow.env : {});
  const uploads = new Uploads(workflow.jobs);
  const note = (path: string, message: string, advice: string, severity: GithubFinding["severity"] = "error") =>
    findings.push({ path, message, advice, severity });
  const unknownSecrets = new Set<string>();
  const namesAt = (
    path: string,
    known: readonly string[],
    byId = new Map<string, string>(),
    ask: Names["ask"] = () => undefined,
  ): Names => ({
    ask,
    secret: (name) => {
      if (around.hasSecret(name.toUpperCase())) return `secrets.${name}`;
      unknownSecrets.add(name);
      return "''";
    },
    input: (context, parts) => {
      if (context === "vars")
        note(
          path,
          `vars.${parts[0]} is the empty text unless it is given`,
          `Write --set vars_${parts[0]}=VALUE.`,
          "warning",
        );
      return inputs.find(context === "event" ? "inputs" : context, parts);
    },
    isAbsent(context, member) {
      const isAbsent = lacks(
        membersOf(workflow.jobs).find(([id]) => id === path.split(".")[1])?.[1],
        { context, member },
        around,
      );
      if (isAbsent) note(path, `there is no ${context}.${member}: it is empty`, "Is that its name?", "warning");
      return isAbsent;
    },
    hasVariable: (name) => known.includes(name),
    step: (id) => byId.get(id.toLowerCase()) ?? id,
    runner: { os: "Linux", name: "krt", environment: "self-hosted", debug: "" },
    problem: (message, advice) => void note(path, message, advice),
  });
  const warn = (path: string, message: string) => note(path, message, "The workflow runs without it.", "warning");
  for (const [path, message] of unheeded(workflow)) warn(path, message);
  for (const [id, job] of membersOf(workflow.jobs)) {
    const path = `jobs.${id}`;
    if (!isMap(job)) {
      note(path, "a job is a map", "Write runs-on and steps.");
      continue;
    }
    const head = namesAt(path, []);
    const shared = headOf(job, head);
    if (typeof job.uses === "string") {
      const called = workflowName(job.uses);
      const given = Object.fromEntries(
        membersOf(job.with).map(([name, value]) => [name, translateText(String(value), head)]),
      );
      for (const [name, value] of membersOf(job.secrets)) {
        const handed = translateText(String(value), head).toUpperCase();
        if (handed === translateText(`\${{ secrets.${name} }}`, head).toUpperCase()) continue;
        const advice = "Use one name in both files: a called workflow has all secrets, as with inherit.";
        note(`${path}.secrets.${name}`, "a secret cannot be handed over under another name", advice);
      }
      jobs[id] = { ...shared, uses: called, ...(Object.keys(given).length > 0 && { with: given }) };
      continue;
    }
    const strategy = isMap(job.strategy) ? job.strategy : {};
    const place = placeOf(job["runs-on"], strategy.matrix, around);
    for (const name of place.runtimes) runtimes.add(name);
    if (place.left !== undefined) {
      const values = place.left.labels.join(", ");
      note(
        `${path}.strategy.matrix`,
        `there is no machine for ${values} here: these combinations are left out`,
        "Run them elsewhere.",
        "warning",
      );
    }
    if (place.runsOn === undefined) {
      const labels = listed(job["runs-on"]).join(", ");
      note(
        `${path}.runs-on`,
        `there is no machine for ${labels} here: the job is skipped`,
        "Run it elsewhere.",
        "warning",
      );
      jobs[id] = {
        ...shared,
        if: "false",
        "runs-on": [...runtimes][0] ?? around.runtimeOf("ubuntu-latest") ?? "ubuntu",
        steps: [{ name: "nothing", run: "true" }],
      };
      continue;
    }
    const steps = (Array.isArray(job.steps) ? job.steps : []).filter(isMap);
    const { names, byId } = nameSteps(steps);
    const fixed = fixedIn([workflow, job], steps);
    const stepsAround: StepsAround = {
      names: (at, more, ask) => namesAt(at, [...fixed, ...more], byId, ask),
      defaults: { ...runDefaults(workflow), ...runDefaults(job) },
      composite,
      warn,
      artifacts: (given, at) => uploads.taken(id, given, (message, advice) => void note(at, message, advice)),
    };
    const done = steps.map((step, index) =>
      translateStep(step, names[index] ?? "", `${path}.steps[${index}]`, stepsAround),
    );
    // What an action leaves for the end of the job comes in the order in which it leaves on GitHub: the last one first.
    const all: PlacedStep[] = [
      { path, step: { name: "set-up-job", env: { JOB: id } } },
      ...done.flatMap((one) => one.steps),
      ...done.flatMap((one) => one.after).reverse(),
    ];
    for (const [index, one] of all.entries()) origins.set(`spec.jobs.${id}.steps[${index}]`, one.path);
    const matrix = translated(isMap(strategy.matrix) ? withoutLeft(strategy.matrix, place) : strategy.matrix, head);
    const needs = [...new Set([...listed(job.needs), ...uploads.producersOf(id)])];
    const env = {
      ...envOf(isMap(job.container) && job.container.env, head),
      ...envOf(job.env, namesAt(path, variables)),
    };
    if (around.isLocal && job.container !== undefined)
      warn(`${path}.container`, "the job runs on this machine, and not in its image");
    const last = new Questions("look-at-the-end");
    const outputs = Object.fromEntries(
      membersOf(job.outputs).map(([name, value]) => [
        name,
        translateText(String(value), namesAt(path, fixed, byId, last.ask), undefined, "output"),
      ]),
    );
    const end = last.step("look-at-the-end");
    jobs[id] = {
      ...shared,
      ...(needs.length > 0 && { needs }),
      "runs-on": place.runsOn,
      ...containersOf(job, head, around),
      ...(Object.keys(env).length > 0 && { env }),
      ...(Object.keys(outputs).length > 0 && { outputs }),
      ...(matrix !== undefined && {
        strategy: {
          matrix,
          ...(typeof strategy["max-parallel"] === "number" && { "max-parallel": strategy["max-parallel"] }),
          ...(typeof strategy["fail-fast"] === "boolean" && { "fail-fast": strategy["fail-fast"] }),
        },
      }),
      steps: [...all.map(({ step }) => step), ...end],
    };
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
      [
        "sha",
        "ref",
        "ref_name",
        "ref_type",
        "repository",
        "repository_owner",
        "event_name",
        "run_number",
        "actor",
        "server_url",
        "api_url",
        "workflow",
      ].map((name) => [`GITHUB_${name.toUpperCase()}`, `\${{ ${inputs.find("github", [name])} }}`]),
    ),
    GITHUB_RUN_ID: "${{ run.uid }}",
    GITHUB_RUN_ATTEMPT: "${{ run.attempt }}",
    ...around.runner,
    ...envOf(workflow.env, github),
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

function headOf(job: Map_, names: Names): Partial<JobSpec> {
  const timeout = minutes(job["timeout-minutes"]);
  const flag = job["continue-on-error"];
  const needs = listed(job.needs);
  return {
    ...(needs.length > 0 && { needs }),
    ...(job.if !== undefined && { if: translateCondition(job.if, names) }),
    ...(job.concurrency !== undefined && { concurrency: translated(job.concurrency, names) }),
    ...(timeout !== undefined && job.uses === undefined && { timeout }),
    ...(flag !== undefined && { "continue-on-error": typeof flag === "string" ? translateText(flag, names) : flag }),
  };
}

function runDefaults(of: Map_): StepsAround["defaults"] {
  const run = isMap(of.defaults) && isMap(of.defaults.run) ? of.defaults.run : {};
  return {
    ...(typeof run.shell === "string" && { shell: run.shell }),
    ...(typeof run["working-directory"] === "string" && { "working-directory": run["working-directory"] }),
  };
}

/** Any value with its expressions in our words. */
function translated(value: unknown, names: Names): unknown {
  if (typeof value === "string") return translateText(value, names, undefined, "output");
  if (Array.isArray(value)) return value.map((item) => translated(item, names));
  return isMap(value)
    ? Object.fromEntries(Object.entries(value).map(([key, member]) => [key, translated(member, names)]))
    : value;
}

/** `container` and `services` of a job. */
function containersOf({ container, services }: Map_, names: Names, { isLocal }: Surroundings): Partial<JobSpec> {
  const all = membersOf(services).map(([id, service]) => [id, translated(heeded("service", service), names)]);
  return {
    ...(container !== undefined &&
      !isLocal && { container: translated(isMap(container) ? container.image : container, names) }),
    ...(all.length > 0 && { services: Object.fromEntries(all) }),
  };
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
