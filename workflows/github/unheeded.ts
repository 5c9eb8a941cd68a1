/** What a file of GitHub says and has no effect here. */

import { isPartlyBraced } from "./expressions.ts";
import { isMap, type Map_, membersOf, minutes } from "./model.ts";
import { isVariable } from "./variables.ts";

const keys = {
  workflow: "name run-name on true permissions concurrency env defaults jobs",
  job: "name permissions needs if runs-on environment concurrency outputs env defaults strategy container services uses with secrets timeout-minutes continue-on-error steps",
  step: "id if name uses run working-directory shell with env continue-on-error timeout-minutes",
  container: "image env",
  service: "image env ports options",
};

type Unheeded = readonly [path: string, message: string];

/** The members of a map that mean something here. */
export const heeded = (what: keyof typeof keys, value: unknown): Map_ =>
  Object.fromEntries(membersOf(value).filter(([key]) => keys[what].split(" ").includes(key)));

function* strange(what: keyof typeof keys, value: unknown, before: string): Iterable<Unheeded> {
  const known = heeded(what, value);
  for (const [key] of membersOf(value))
    if (!Object.hasOwn(known, key)) yield [before + key, `"${key}" is no key of a ${what} here`];
  for (const [name] of what === "service" ? [] : membersOf(known.env))
    if (!isVariable(name))
      yield [`${before}env.${name}`, "only expressions get a value of such a name here, and no program"];
  if (isPartlyBraced(String(known.if)))
    yield [
      `${before}if`,
      "with braces around a part of it GitHub takes a condition for a text, which is always true; here it is evaluated",
    ];
  const limit = known["timeout-minutes"];
  if (limit !== undefined && minutes(limit) === undefined)
    yield [`${before}timeout-minutes`, "only a number counts here"];
}

/** All of it, in the order of the file. */
export function* unheeded(workflow: Map_): Iterable<Unheeded> {
  yield* strange("workflow", workflow, "");
  for (const [id, job] of membersOf(workflow.jobs)) {
    if (!isMap(job)) continue;
    const at = `jobs.${id}.`;
    yield* strange("job", job, at);
    if (job.environment !== undefined)
      yield [`${at}environment`, "the approvals and secrets of an environment are not known here"];
    for (const [key, value] of membersOf(job.strategy)) {
      if (key !== "matrix" && typeof value === "string")
        yield [`${at}strategy.${key}`, "an expression does not count here"];
    }
    yield* strange("container", job.container, `${at}container.`);
    for (const [name, service] of membersOf(job.services)) {
      yield* strange("service", service, `${at}services.${name}.`);
      if (job.container !== undefined)
        yield [`${at}services.${name}`, "a service is at localhost here, and has no host name"];
    }
    for (const [index, step] of (Array.isArray(job.steps) ? job.steps : []).entries())
      yield* strange("step", step, `${at}steps[${index}].`);
  }
}
