import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Work } from "#util/work.ts";
import { compileGithub } from "../github/plan/compile.ts";
import type { Compiled, CompileOptions, WorkflowPlan } from "../plan.ts";
import type { Uses } from "../templates/uses.ts";

/** Selects the compiler for a workflow in another syntax. Returns undefined for a kruntimes workflow. */
export const compileDialect = (
  spec: WorkflowSpec,
  compileOptions: CompileOptions,
  uses: Uses,
): Work<Compiled<WorkflowPlan>> | undefined =>
  spec.github === undefined ? undefined : compileGithub(spec, spec.github, compileOptions, uses);

/** Whether the runs of a workflow have numbers, which cost a write to the Workflow's status. */
export const hasRunNumbers = (spec: WorkflowSpec): boolean => spec.github !== undefined;

export { withRootContext } from "../github/plan/root-context.ts";
export { withRunNumbers } from "../github/plan/run-numbers.ts";
export { importedFrom } from "../github/repository.ts";
