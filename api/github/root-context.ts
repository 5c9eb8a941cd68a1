import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";

/**
 * A kruntimes job passes no event, so the GitHub workflow that it calls takes the event and the commit from the
 * top-level run. A workflow of another repository keeps its own.
 */
export function withRootContext(spec: WorkflowSpec, root: WorkflowRun): WorkflowSpec {
  const rootContext = root.spec.github?.context;
  if (spec.github === undefined || rootContext === undefined) return spec;

  const { settings } = spec.github;
  const own = settings?.context ?? {};
  if (["server_url", "repository"].some((key) => rootContext[key] !== undefined && rootContext[key] !== own[key]))
    return spec;

  const context = { ...own, ...rootContext };
  if (rootContext.workflow_ref === undefined && typeof own.workflow_ref === "string")
    context.workflow_ref = own.workflow_ref.replace(/@.*/s, () => `@${context.ref}`);
  return { ...spec, github: { ...spec.github, settings: { ...settings, context } } };
}
