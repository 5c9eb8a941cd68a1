import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Work } from "#util/work.ts";
import type { Compiled, CompileOptions, WorkflowPlan } from "../plan.ts";
import type { Uses } from "../templates/uses.ts";

/** Compiles a workflow in another syntax. Returns undefined if the workflow does not have this syntax. */
export type Dialect = (
  spec: WorkflowSpec,
  compileOptions: CompileOptions,
  uses: Uses,
) => Work<Compiled<WorkflowPlan>> | undefined;

let dialects: readonly Dialect[] = [];

/** Sets the dialects of this process. They are not an argument, because all callers must compile the same plan. */
export function useDialects(available: readonly Dialect[]): void {
  dialects = available;
}

/** Selects the compiler for a workflow in another syntax. Returns undefined for a kruntimes workflow. */
export const compileDialect: Dialect = (spec, compileOptions, uses) => {
  for (const dialect of dialects) {
    const work = dialect(spec, compileOptions, uses);
    if (work !== undefined) return work;
  }

  if (spec.github !== undefined) throw new Error("cannot compile a GitHub workflow, because its add-on is not loaded");
  return undefined;
};
