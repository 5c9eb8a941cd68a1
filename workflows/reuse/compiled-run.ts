/** Compiles the definition with which a top-level run has started. */

import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import type { ControllerRevision } from "#kube/builtin.ts";
import type { Work } from "#util/work.ts";
import { compilingWorkflow } from "../compile/workflow.ts";
import { inputsOfRun } from "../inputs/run-inputs.ts";
import type { CompileOptions, RunValues, Templates, WorkflowPlan } from "../plan.ts";
import { templatesIn } from "../templates/collect-templates.ts";
import { readTemplateSnapshot } from "../templates/snapshot.ts";

/** A workflow as it was written, with the Workflows and Actions that it uses. */
export interface Definition {
  readonly spec: WorkflowSpec;
  readonly templates: Templates;
}

/** A run, with everything that decides what its jobs compute. */
export interface CompiledRun {
  readonly run: WorkflowRun;
  readonly definition: Definition;
  readonly plan: WorkflowPlan;
  readonly inputs: RunValues["inputs"];
}

export const compileOptionsOf = (run: WorkflowRun, { templates }: Definition): CompileOptions => ({
  path: "spec",
  templates,
  rulesVersion: rulesVersionOf(run),
});

/** Returns undefined if the definition or the inputs are invalid. */
export function* compilingRun(run: WorkflowRun, definition: Definition): Work<CompiledRun | undefined> {
  const compiled = yield* compilingWorkflow(definition.spec, compileOptionsOf(run, definition));
  if (!compiled.ok) return undefined;

  const inputs = inputsOfRun(compiled.plan.inputs, run);
  return inputs.ok ? { run, definition, plan: compiled.plan, inputs: inputs.values } : undefined;
}

/** Returns the inline jobs of a run, or the Workflow in its snapshot. Returns undefined if the snapshot is lost. */
export function storedDefinition(run: WorkflowRun, revision: ControllerRevision | undefined): Definition | undefined {
  const read = revision && readTemplateSnapshot(revision, run);
  const snapshot = read?.ok ? read.snapshot : { workflows: [], actions: [] };
  const spec = run.spec.jobs ? { jobs: run.spec.jobs } : snapshot.workflow?.spec;
  return spec && { spec, templates: templatesIn(snapshot) };
}
