import type { Names } from "./expressions.ts";
import { asExpression, translateCondition, translateText } from "./expressions.ts";
import { knownInstances, withEnv, writtenOutputs } from "./known.ts";
import {
  isMap,
  type JobSpec,
  listed,
  type Map_,
  membersOf,
  minutes,
  type StepSpec,
  type Surroundings,
  workflowName,
} from "./model.ts";
import { Questions } from "./questions.ts";
import { fitsHere, type Placed, placeOf, withoutLeft } from "./runners.ts";
import { nameSteps } from "./step-names.ts";
import { envOf, type PlacedStep, type StepsAround, translateStep } from "./steps.ts";
import { type Translation, translated } from "./translation.ts";
import { heeded } from "./unheeded.ts";
import { fixedIn } from "./variables.ts";

/** A job in our words. Its first step gets its script later, when the whole file is known. */
export function translateJob(id: string, job: Map_, translation: Translation): JobSpec {
  const { around, runtimes, namesAt } = translation;
  const path = `jobs.${id}`;
  const shared = headOf(job, namesAt(path, []));
  if (typeof job.uses === "string") return { ...shared, ...callOf(path, job, translation) };
  const place = placeJob(path, job, translation);
  const { runsOn } = place;
  if (runsOn !== undefined) return { ...shared, ...workOf(id, job, { ...place, runsOn }, translation) };
  return {
    ...(shared.needs !== undefined && { needs: shared.needs }),
    if: "false",
    ...(isMap(job.outputs) && { outputs: Object.fromEntries(Object.keys(job.outputs).map((name) => [name, ""])) }),
    "runs-on": [...runtimes][0] ?? around.runtimeOf("ubuntu-latest") ?? "ubuntu",
    steps: [{ name: "nothing", run: "true" }],
  };
}

function callOf(path: string, job: Map_, { note, namesAt }: Translation): JobSpec {
  const head = namesAt(path, []);
  const given = Object.fromEntries(
    membersOf(job.with).map(([name, value]) => [name, translateText(String(value), head)]),
  );
  for (const [name, value] of membersOf(job.secrets)) {
    const handed = translateText(String(value), head).toUpperCase();
    if (handed === translateText(`\${{ secrets.${name} }}`, head).toUpperCase()) continue;
    const advice = "Use one name in both files: a called workflow has all secrets, as with inherit.";
    note(`${path}.secrets.${name}`, "a secret cannot be handed over under another name", advice);
  }
  return { uses: workflowName(String(job.uses)), ...(Object.keys(given).length > 0 && { with: given }) };
}

function placeJob(path: string, job: Map_, { around, runtimes, note }: Translation): Placed {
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
  if (place.chosen !== undefined && around.isLocal) {
    const message = "the runner is chosen when the job begins: for another system than this one its steps are skipped";
    note(`${path}.runs-on`, message, "Run those elsewhere.", "warning");
  }
  if (place.runsOn === undefined) {
    const labels = listed(job["runs-on"]).join(", ");
    note(
      `${path}.runs-on`,
      `there is no machine for ${labels} here: the job is skipped`,
      "Run it elsewhere.",
      "warning",
    );
  }
  return place;
}

function workOf(id: string, job: Map_, place: Placed & { readonly runsOn: string }, translation: Translation): JobSpec {
  const { workflow, around, composite, uploads, origins, note, warn, namesAt } = translation;
  const path = `jobs.${id}`;
  const head = namesAt(path, []);
  const variables = Object.keys(isMap(workflow.env) ? workflow.env : {});
  const strategy = isMap(job.strategy) ? job.strategy : {};
  const steps = (Array.isArray(job.steps) ? job.steps : []).filter(isMap);
  const { names, byId } = nameSteps(steps);
  const fixed = fixedIn([workflow, job], steps);
  const matrix = translated(isMap(strategy.matrix) ? withoutLeft(strategy.matrix, place) : strategy.matrix, head);
  const env = {
    ...envOf(isMap(job.container) && job.container.env, head),
    ...envOf(job.env, namesAt(path, variables)),
  };
  const stepsAround: StepsAround = {
    outputs: writtenOutputs(steps),
    instances: withEnv(withEnv(knownInstances(matrix), translation.env), env),
    names: (at, more, ask) => namesAt(at, [...fixed, ...more], byId, ask),
    defaults: { ...runDefaults(workflow), ...runDefaults(job) },
    composite,
    warn,
    artifacts: (given, at) =>
      uploads.taken(
        id,
        given,
        (message, advice) => void note(at, message, advice),
        (message) => warn(at, message),
      ),
  };
  const done = steps.map((step, index) =>
    translateStep(step, names[index] ?? "", `${path}.steps[${index}]`, stepsAround),
  );
  // What an action leaves for the end of the job comes in the order in which it leaves on GitHub: the last one first.
  const all: PlacedStep[] = [
    { path, step: { name: "set-up-job", env: { JOB: id, WORKFLOW_RUN_UID: "${{ run.uid }}" } } },
    ...done.flatMap((one) => one.steps),
    ...done.flatMap((one) => one.after).reverse(),
  ];
  for (const [index, one] of all.entries()) origins.set(`spec.jobs.${id}.steps[${index}]`, one.path);
  const needs = [...new Set([...listed(job.needs), ...uploads.producersOf(id)])];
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
  const isLate = around.isLocal && place.chosen !== undefined;
  const fits = isLate ? fitsHere(asExpression(translateText(place.chosen, head)), around) : "";
  return {
    ...(needs.length > 0 && { needs }),
    "runs-on": place.chosen === place.runsOn ? translateText(place.runsOn, head) : place.runsOn,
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
    steps: [...all.map(({ step }, index) => (index === 0 ? step : onlyWhere(fits, step))), ...end],
  };
}

const onlyWhere = (condition: string, step: StepSpec): StepSpec =>
  condition === "" ? step : { ...step, if: step.if === undefined ? condition : `${condition} && (${step.if})` };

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

/** `container` and `services` of a job. */
function containersOf({ container, services }: Map_, names: Names, { isLocal }: Surroundings): Partial<JobSpec> {
  const all = membersOf(services).map(([id, service]) => [id, translated(heeded("service", service), names)]);
  return {
    ...(container !== undefined &&
      !isLocal && { container: translated(isMap(container) ? container.image : container, names) }),
    ...(all.length > 0 && { services: Object.fromEntries(all) }),
  };
}
