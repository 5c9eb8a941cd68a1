/** Finds the Secrets and ConfigMaps that jobs read with `valueFrom`. */

import { maxMaskedKeys } from "#api/kinds/run-program.ts";
import { type Reference, referencesIn, type ValueFrom } from "#api/runs/references.ts";
import { tooLong } from "#api/validation/rule.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { jobKind } from "../jobs/kinds.ts";
import { type EnvPlan, fetchOf, gateOf, type JobPlan, stepsOf } from "../plan.ts";

interface Variable {
  readonly valueFrom: ValueFrom;
  readonly path: string;
  /** Set if the variable belongs to an Action. `path` is then the field that names the Action. */
  readonly isInAction?: true;
}

function variablesIn(env: EnvPlan, owner: string): Variable[] {
  return [...env].flatMap(([name, { external }]) =>
    external ? [{ valueFrom: external.valueFrom, path: under(owner, "env", name, "valueFrom") }] : [],
  );
}

export function variablesOf(job: JobPlan, workflowEnv: EnvPlan): Variable[] {
  const hasOnlyGates = job.work.kind === "steps" && stepsOf(job).every(gateOf);
  if (hasOnlyGates || !jobKind(job.work).inheritsEnv) return [];

  const inherited = new Map([...workflowEnv].filter(([name]) => !job.env.has(name)));
  const variables = [...variablesIn(inherited, "spec"), ...variablesIn(job.env, job.path)];
  for (const { env, path, work } of stepsOf(job)) {
    variables.push(...variablesIn(env, path));
    if (work.kind !== "action") continue;

    for (const { valueFrom } of [work.plan, ...work.plan.steps].flatMap((each) => variablesIn(each.env, path)))
      variables.push({ valueFrom, path: under(path, "uses"), isInAction: true });
  }

  return variables;
}

/** Returns the objects that the job's Runtime must list. */
export function referencesOfJob(job: JobPlan, workflowEnv: EnvPlan): Reference[] {
  const fetch = fetchOf(job);
  if (fetch !== undefined) {
    const name = fetch.git.credentialsSecretName;
    return name === undefined ? [] : [{ kind: "Secret", name, path: under(job.path, "credentialsSecretName") }];
  }

  return variablesOf(job, workflowEnv).flatMap(({ valueFrom, path, isInAction }) =>
    referencesIn(valueFrom, path).map((reference) => (isInAction ? { ...reference, path } : reference)),
  );
}

/** Sets the `maskedKeys` of a job, and adds any problems to `errors`. */
export function withMaskedKeys(job: JobPlan, workflowEnv: EnvPlan, errors: FieldError[]): JobPlan {
  const secretRefs = variablesOf(job, workflowEnv).flatMap(({ valueFrom }) => valueFrom.secretKeyRef ?? []);
  const keys = new Map(secretRefs.map(({ name, key }) => [`${name}/${key}`, { name, key }]));
  if (keys.size > maxMaskedKeys) {
    const message = `the job reads ${keys.size} keys of Secrets, but the limit is ${maxMaskedKeys}`;
    errors.push(tooLong(job.path, message, "Split the job."));
  }

  return keys.size === 0 ? job : { ...job, maskedKeys: [...keys.values()] };
}
