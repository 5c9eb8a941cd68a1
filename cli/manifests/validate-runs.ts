/** Validates the runs of a plan before their definitions are stored, with a dry run of each run as a trial. */
import { workflowRuns } from "#api/resources.ts";
import { type TrialDefinition, trialDefinitions } from "#api/trials.ts";
import { maxSpecBytes } from "#api/validation/size.ts";
import type { StatusError } from "#kube/transport.ts";
import { beforeUpload, dryRunClient } from "#sdk/definitions/store.ts";
import { asTrial, usedTemplates } from "#sdk/definitions/trial.ts";
import { jsonBytes } from "#util/json.ts";
import { CliError } from "../errors.ts";
import type { SubmitDeps } from "./definitions.ts";
import type { Manifest } from "./manifest.ts";
import type { Execution, Plan } from "./plan.ts";
import { ManifestError, type Problem } from "./problem.ts";
import { causeProblem, isRejection, rejectionProblems } from "./rejection.ts";

export type ValidatedRun = Execution & {
  readonly kind: "WorkflowRun";
  /** The Workflows and Actions of the files that the run uses. */
  readonly templates: readonly Manifest[];
};

/** @throws ManifestError */
export async function validateRuns(plan: Plan, isTrial: boolean, deps: SubmitDeps): Promise<ValidatedRun[]> {
  const runs: ValidatedRun[] = [];
  for (const execution of plan.executions.filter((each) => each.kind === "WorkflowRun")) {
    const { metadata, spec } = execution.object;
    const scope = { client: deps.client, namespace: metadata.namespace ?? "default" };
    const run = { ...execution, templates: await usedTemplates(spec, plan.definitions, scope) };
    await validate(run, isTrial, deps);
    runs.push(run);
  }
  return runs;
}

async function validate(run: ValidatedRun, isTrial: boolean, { client }: SubmitDeps): Promise<void> {
  const { object, uploads, templates } = run;
  const previews = templates.map(beforeUpload);
  const carrying = isTrial || templates.length > 0 ? asTrial(object.spec, previews) : object.spec;
  const spec = { ...carrying, ...(uploads && { inputs: { ...carrying.inputs, ...uploads.preview() } }) };
  // Stored definitions can be larger than a run.
  if (!isTrial && jsonBytes(spec) > maxSpecBytes) return;
  try {
    await dryRunClient(client)
      .of(workflowRuns)
      .create({ ...object, spec });
  } catch (error) {
    if (!isRejection(error)) throw error;
    if (!error.message.includes('unknown field "spec.trial"'))
      throw new ManifestError(problemsOf(run, trialDefinitions(spec), error));
    if (isTrial)
      throw new CliError("this cluster does not support trials", { advice: "Upgrade kruntimes in the cluster." });
  }
}

/** Reports the errors in a carried definition at their positions in its file. */
function problemsOf(run: ValidatedRun, carried: readonly TrialDefinition[], error: StatusError): Problem[] {
  const problems = (error.status.details?.causes ?? []).flatMap(({ field = "", message = "" }) => {
    const definition = carried.find(({ path }) => `${field}.`.startsWith(`${path}.`));
    const manifest = run.templates.find(
      ({ resource, object }) => resource.kind === definition?.kind && object.metadata.name === definition.name,
    );
    if (definition === undefined || manifest === undefined) return [];
    return causeProblem(manifest, `spec${field.slice(definition.path.length)}`, message);
  });
  return problems.length > 0 ? problems : rejectionProblems(run.manifest, error);
}
