/** Applies `--reuse` to the run that files define. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflows } from "#api/resources.ts";
import { isTrial } from "#api/workflows/trials.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { CliError } from "../errors.ts";
import { member } from "../manifests/members.ts";
import { type Execution, type Plan, templatesOfPlan } from "../manifests/plan.ts";
import { findEarlierRun, withReuse, workflowOfAlias } from "./earlier-run.ts";
import type { ReuseFlags } from "./flags.ts";
import { requireJobsOf } from "./job-flags.ts";

interface Request extends ReuseFlags {
  readonly reuse: string;
  readonly workflow?: readonly string[];
}

/** Returns a plan with one run, and the run that it reuses. @throws CliError */
export async function reusingPlan(
  plan: Plan,
  request: Request,
  commandCluster: ClusterContext,
): Promise<{ readonly plan: Plan; readonly earlier: WorkflowRun }> {
  const candidates = plan.executions.filter((execution) => execution.kind === "WorkflowRun");
  const [first] = candidates;
  if (first === undefined || (request.workflow?.length ?? 0) > 1) throw notOneRun(candidates.length);

  const { namespace = commandCluster.namespace } = first.object.metadata;
  const cluster = { ...commandCluster, namespace };
  const known = candidates.length === 1 ? workflowOf(first) : workflowOfAlias(request.reuse);
  const hasTrial = candidates.some(({ object }) => object.spec?.trial !== undefined);
  const earlier = await findEarlierRun(request.reuse, { workflow: known, isTrial: hasTrial }, cluster);

  const matching = candidates.filter((each) => workflowOf(each) === earlier.spec.workflowRef?.name);
  const [execution, ...others] = candidates.length === 1 ? candidates : matching;
  if (execution === undefined || others.length > 0) throw notOneRun(candidates.length);

  const { object } = execution;
  const name = workflowOf(execution);
  const workflow =
    name &&
    (templatesOfPlan(plan, namespace).workflow(name) ??
      (await cluster.client.of(workflows).get({ name, namespace })).spec);
  requireJobsOf(request, workflow ?? object.spec);

  const spec = { ...(isTrial(earlier) && { trial: {} }), ...object.spec };
  const reusing = { ...object, spec: await withReuse(spec, earlier, workflow, request, cluster) };
  return { plan: { ...plan, executions: [{ ...execution, object: reusing }] }, earlier };
}

function workflowOf({ object }: Execution): string | undefined {
  const name = member(object, "spec", "workflowRef", "name");
  return typeof name === "string" ? name : undefined;
}

const notOneRun = (count: number): CliError =>
  new CliError(`--reuse requires a single run, but the files start ${count} runs`, {
    advice: "Select the Workflow of the earlier run with one --workflow flag.",
  });
