/** Validates the runs of a plan with a dry run, before anything is uploaded or created. */
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { type TrialDefinition, trialDefinitions } from "#api/workflows/trials.ts";
import type { Client } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import { beforeUpload, dryRunClient } from "#sdk/definitions/store.ts";
import { asTrial, usedTemplates } from "#sdk/definitions/trial.ts";
import type { SubmitDeps } from "./definitions.ts";
import { rejectEditedRuntime } from "./edited-runtimes.ts";
import type { Manifest } from "./manifest.ts";
import { member } from "./members.ts";
import type { Execution, Plan } from "./plan.ts";
import { ManifestError, type Problem } from "./problem.ts";
import { causeProblem, isRejection, rejectionProblems } from "./rejection.ts";

export type ValidatedRun = Execution & {
  readonly kind: "WorkflowRun";
  /** The Workflows and Actions of the files that the run uses. */
  readonly templates: readonly Manifest[];
};

/** Adds the definitions that a trial uses to its spec. Any other run uses none, and stays as it was written. */
export const carrying = (spec: WorkflowRunSpec, templates: readonly Manifest[]): WorkflowRunSpec =>
  spec?.trial === undefined ? spec : asTrial(spec, templates);

/** @throws ManifestError */
export async function validateRuns(plan: Plan, deps: SubmitDeps): Promise<ValidatedRun[]> {
  const runs: ValidatedRun[] = [];
  for (const execution of plan.executions.filter((execution) => execution.kind === "WorkflowRun")) {
    const { metadata, spec } = execution.object;
    const scope = { client: deps.client, namespace: metadata.namespace ?? "default" };
    const run = { ...execution, templates: await usedTemplates(spec, plan.definitions, scope) };
    await validate(run, plan, deps);
    runs.push(run);
  }

  return runs;
}

async function validate(run: ValidatedRun, plan: Plan, deps: SubmitDeps): Promise<void> {
  const { client } = deps;
  const { object, uploads, templates } = run;
  const inputs = uploads && { inputs: { ...object.spec?.inputs, ...uploads.preview() } };
  const spec = carrying({ ...object.spec, ...inputs }, templates.map(beforeUpload));

  const error = await dryRun({ ...object, spec }, client);
  if (error === undefined) return deps.checkRun?.({ ...object, spec });
  if (!isRejection(error)) throw error;

  if (isAboutJobFlags(error, run.manifest)) await deps.checkRun?.({ ...object, spec });

  rejectEditedRuntime(error, plan.definitions, object.metadata.namespace);
  throw new ManifestError(problemsOf(run, trialDefinitions(spec), error));
}

/** Returns the error with which the cluster would reject a run. */
async function dryRun(run: WorkflowRun, client: Client): Promise<StatusError | undefined> {
  try {
    await dryRunClient(client).of(workflowRuns).create(run);
    return undefined;
  } catch (error) {
    if (error instanceof StatusError) return error;
    throw error;
  }
}

const jobListFields = ["spec.onlyJobs", "spec.reuse.rerun", "spec.reuse.keep"];

/** Whether the cluster has rejected only lists of jobs that come from flags, so that the file is not the cause. */
function isAboutJobFlags({ status }: StatusError, { object }: Manifest): boolean {
  const fields = status.details?.causes?.map(({ field = "" }) => field) ?? [];
  const isFromFlag = (field: string) =>
    jobListFields.includes(field) && member(object, ...field.split(".")) === undefined;
  return fields.length > 0 && fields.every(isFromFlag);
}

/** Reports the errors in a carried definition at their positions in its file. */
function problemsOf(run: ValidatedRun, trialDefinitions: readonly TrialDefinition[], error: StatusError): Problem[] {
  const problems = (error.status.details?.causes ?? []).flatMap(({ field = "", message = "" }) => {
    const definition = trialDefinitions.find(({ path }) => `${field}.`.startsWith(`${path}.`));
    const manifest = run.templates.find(
      ({ resource, object }) => resource.kind === definition?.kind && object.metadata.name === definition.name,
    );
    if (definition === undefined || manifest === undefined) return [];
    return causeProblem(manifest, `spec${field.slice(definition.path.length)}`, message);
  });
  return problems.length > 0 ? problems : rejectionProblems(run.manifest, error);
}
