/** Moves the event and the commit from the Workflows to their runs, where searches find them and all calls share them. */

import { overrideValue } from "#add-ons/github/plan/run-values.ts";
import { importedFrom } from "#api/github/repository.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflows } from "#api/resources.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { entries, member } from "../manifests/members.ts";
import type { Execution, Plan } from "../manifests/plan.ts";

export function withEventsInRuns({ definitions, executions }: Plan): Plan {
  const kept = new Set<Manifest>();
  const runs = executions.map((execution): Execution => {
    // A manifest that specifies an event keeps it.
    if (execution.kind === "Run" || execution.object.spec.github !== undefined) return execution;

    const { metadata, spec } = execution.object;
    const inNamespace = definitions.filter(({ object }) => object.metadata.namespace === metadata.namespace);
    const [first, ...others] = githubWorkflowsOf(spec, inNamespace);
    if (first === undefined) return execution;
    if (first.object.metadata.name === spec.workflowRef?.name)
      return { ...execution, object: { ...execution.object, spec: runSpec(spec, first) } };

    const { workflow: _, workflow_ref: __, ...context } = contextOf(first);
    // A run has only one commit, so the workflows of other repositories must keep theirs.
    for (const other of others) if (repositoryOf(other) !== repositoryOf(first)) kept.add(other);
    return { ...execution, object: { ...execution.object, spec: { ...spec, github: { context } } } };
  });
  const isMoved = (manifest: Manifest) => manifest.defaultContext !== undefined && !kept.has(manifest);
  return {
    definitions: definitions.map((manifest) =>
      isMoved(manifest) ? { ...manifest, object: { ...manifest.object, spec: withoutEvent(manifest) } } : manifest,
    ),
    executions: runs,
  };
}

const repositoryOf = ({ object }: Manifest): string | undefined => importedFrom(object.spec as WorkflowSpec);

const contextOf = ({ object }: Manifest) => (object.spec as WorkflowSpec).github?.settings?.context ?? {};

/** Returns the submitted GitHub workflows that a run executes, directly or through calls. */
function githubWorkflowsOf(spec: WorkflowRunSpec, definitions: readonly Manifest[]): Manifest[] {
  const calledBy = (caller: unknown) => entries(member(caller, "jobs")).map(([, job]) => member(job, "uses"));
  const names = new Set<unknown>([spec.workflowRef?.name, ...calledBy(spec)]);
  const found: Manifest[] = [];
  for (const name of names) {
    const workflow = definitions.find(
      ({ resource, object }) => resource.kind === workflows.kind && object.metadata.name === name,
    );
    if (workflow?.defaultContext !== undefined) found.push(workflow);

    for (const called of calledBy(workflow?.object.spec)) names.add(called);
  }

  return found;
}

function withoutEvent({ object, defaultContext }: Manifest): WorkflowSpec {
  const { github = {}, inputs = {}, ...rest } = object.spec as WorkflowSpec;
  const { settings = {}, overrides = {} } = github;
  const context = { workflow: settings.context?.workflow, ...defaultContext };
  const declared = Object.entries(inputs).map(([name, input]) => {
    const path = Object.hasOwn(overrides, name) ? overrides[name] : undefined;
    return [
      name,
      path?.[0] === "github" ? { ...input, default: overrideValue({ github: context }, path) ?? "" } : input,
    ];
  });
  return { ...rest, inputs: Object.fromEntries(declared), github: { ...github, settings: { ...settings, context } } };
}

/**
 * The run also gets the inputs that differ from the carried defaults, so that searches and a Retry see its real values.
 */
function runSpec(spec: WorkflowRunSpec, workflow: Manifest): WorkflowRunSpec {
  const { inputs = {} } = workflow.object.spec as WorkflowSpec;
  const carried = withoutEvent(workflow).inputs;
  const defaults = Object.entries(inputs).flatMap(([name, { default: value }]) =>
    value === carried?.[name]?.default ? [] : [[name, value]],
  );
  return {
    ...spec,
    github: { context: contextOf(workflow) },
    inputs: { ...Object.fromEntries(defaults), ...spec.inputs },
  };
}
