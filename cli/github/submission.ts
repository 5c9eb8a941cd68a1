/** Moves the event and the commit from the Workflows to their runs, because a cluster keeps a Workflow for later runs. */
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { overrideValue } from "#workflows/github/plan/run-values.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { entries, member } from "../manifests/members.ts";
import type { Execution, Plan } from "../manifests/plan.ts";

export function withEventsInRuns({ definitions, executions }: Plan): Plan {
  // A kruntimes job passes no event, so the GitHub workflow that it calls must keep the submitted commit.
  const calledByNative = [...definitions, ...executions]
    .filter(({ object }) => member(object.spec, "github") === undefined)
    .flatMap(({ object }) => entries(member(object.spec, "jobs")).map(([, job]) => member(job, "uses")));
  const moved = definitions.filter(
    ({ defaultContext, object }) => defaultContext !== undefined && !calledByNative.includes(object.metadata.name),
  );
  return {
    definitions: definitions.map((manifest) =>
      moved.includes(manifest) ? { ...manifest, object: { ...manifest.object, spec: storedSpec(manifest) } } : manifest,
    ),
    executions: executions.map((execution): Execution => {
      if (execution.kind === "Run") return execution;
      const { metadata, spec } = execution.object;
      const workflow = moved.find(
        ({ object }) =>
          object.metadata.name === member(spec, "workflowRef", "name") &&
          object.metadata.namespace === metadata.namespace,
      );
      // A manifest that specifies an event keeps it.
      if (workflow === undefined || spec.github !== undefined) return execution;
      return { ...execution, object: { ...execution.object, spec: runSpec(spec, workflow) } };
    }),
  };
}

function storedSpec({ object, defaultContext }: Manifest): WorkflowSpec {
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

/** The run also gets the inputs that differ from the stored defaults, so that searches and a Retry see its real values. */
function runSpec(spec: WorkflowRunSpec, workflow: Manifest): WorkflowRunSpec {
  const { github, inputs = {} } = workflow.object.spec as WorkflowSpec;
  const stored = storedSpec(workflow).inputs;
  const own = Object.entries(inputs).flatMap(([name, { default: value }]) =>
    value === stored?.[name]?.default ? [] : [[name, value]],
  );
  return {
    ...spec,
    github: { context: github?.settings?.context ?? {} },
    inputs: { ...Object.fromEntries(own), ...spec.inputs },
  };
}
