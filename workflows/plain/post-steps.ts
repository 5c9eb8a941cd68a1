/** The steps that save a job's caches, which kruntimes adds after the steps that the author wrote. */
import { JobSpec } from "#api/kinds/job.ts";
import { namePart } from "#api/names.ts";
import { boundOf } from "#api/schema/kind.ts";
import { truncateName } from "../compile/step-names.ts";
import { builtinInfo } from "../step-runner/built-in-actions.ts";
import type { StepTask } from "../step-runner/protocol.ts";
import type { PlainStep } from "./model.ts";

const maxSteps = boundOf(JobSpec.properties.steps);
const maxNameLength = 63;

const actionOf = (task: StepTask | undefined) => (task?.phase === "main" ? task.step : {});

/** Whether the task of a step can leave a cache for a post step to save. */
export function maySaveCache(task: StepTask | undefined): boolean {
  const { uses = "", with: inputs } = actionOf(task);
  return builtinInfo(uses)?.maySaveCache(typeof inputs === "object" ? inputs : {}) ?? false;
}

const isCacheAction = ({ task }: PlainStep): boolean =>
  builtinInfo(actionOf(task).uses ?? "")?.name === "actions/cache";

/**
 * Adds the post steps of a job. A status lists steps by position, and a stored job of release 0.4.0 has only the post
 * steps of `actions/cache`. Those steps must therefore come before the post steps of the setup actions.
 */
export function withPostSteps(steps: readonly PlainStep[]): PlainStep[] {
  const saving = steps.filter(({ task }) => maySaveCache(task)).reverse();
  const caches = saving.filter(isCacheAction);
  // Some setup actions cache by default, which must not make a job invalid. It must not make a job depend on its Pod
  // while a final gate waits, either.
  const capacity = steps.at(-1)?.suspend ? 0 : Math.max(0, maxSteps - steps.length - caches.length);
  const setups = saving.filter((step) => !isCacheAction(step)).slice(0, capacity);

  const all = [...steps];
  for (const step of [...caches, ...setups]) all.push(postStep(step, freeName(`post-${step.name}`, all)));
  return all;
}

function freeName(wanted: string, steps: readonly PlainStep[]): string {
  const taken = new Set(steps.map(({ name }) => namePart(name)));
  for (let count = 1; ; count++) {
    const numbered = count === 1 ? wanted : `${wanted}-${count}`;
    const name = numbered.length > maxNameLength ? truncateName(numbered) : numbered;
    if (!taken.has(namePart(name))) return name;
  }
}

function postStep({ name: key, title = key, origin, task, timeout, env = {} }: PlainStep, name: string): PlainStep {
  // These variables select the store and the entries, so the save must see the same values as the restore.
  const settings = Object.entries(env).filter(([variable]) => variable.startsWith("RUNNER_"));
  return {
    name,
    title: `Post ${title}`,
    origin,
    if: `steps['${key}'].outcome == 'success'`,
    // The job's work is done, so a failed save must neither fail the job nor repeat it.
    "continue-on-error": true,
    ...(timeout !== undefined && { timeout }),
    ...(settings.length > 0 && { env: Object.fromEntries(settings) }),
    task: { phase: "post", key, step: { uses: actionOf(task).uses ?? "" } },
  };
}
