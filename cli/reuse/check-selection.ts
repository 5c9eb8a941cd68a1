/** Validates `--job`, `--rerun` and `--keep` before anything is uploaded or stored. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isForbidden } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { printable } from "#sdk/text.ts";
import { compileNewRun } from "#sdk/workflows/compile-run.ts";
import { selectionErrors } from "#workflows/reuse/selection.ts";
import { CliError } from "../errors.ts";

const flagOfField: Readonly<Record<string, string>> = {
  "spec.onlyJobs": "--job",
  "spec.reuse": "--reuse",
  "spec.reuse.rerun": "--rerun",
  "spec.reuse.keep": "--keep",
};

/** @param run a run whose definitions the cluster has validated */
export async function checkSelection(
  run: WorkflowRun,
  context: Pick<ClientContext, "client" | "clock">,
): Promise<void> {
  // A user needs no permission to read the Workflows and Actions that a run uses. The controller checks again.
  const compiled = await compileNewRun(run, context).catch((error: unknown) =>
    isForbidden(error) ? undefined : Promise.reject(error),
  );
  const [error] = compiled ? selectionErrors(compiled.plan, run.spec) : [];
  if (error === undefined) return;

  const { path, message, advice } = error;
  throw new CliError(printable(`${flagOfField[path] ?? path}: ${message}`), { ...(advice && { advice }) });
}
