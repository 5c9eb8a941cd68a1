/** Validates `--job`, `--rerun` and `--keep` before anything is uploaded or stored. */
import { loadDialects } from "#add-ons/index.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isForbidden } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { printable } from "#sdk/text.ts";
import { compileNewRun } from "#sdk/workflows/compile-run.ts";
import { leftOutCleanupWarnings } from "#workflows/reuse/left-out-cleanup.ts";
import { selectionErrors } from "#workflows/reuse/selection.ts";
import { CliError } from "../errors.ts";

const flagOfField: Readonly<Record<string, string>> = {
  "spec.onlyJobs": "--job",
  "spec.reuse": "--reuse",
  "spec.reuse.rerun": "--rerun",
  "spec.reuse.keep": "--keep",
};

/**
 * @param run a run whose definitions the cluster has validated
 * @param warn prints one line
 */
export async function checkSelection(
  run: WorkflowRun,
  context: Pick<ClientContext, "client" | "clock">,
  warn: (line: string) => void,
): Promise<void> {
  await loadDialects();

  // A user needs no permission to read the Workflows and Actions that a run uses. The controller checks again.
  const compiled = await compileNewRun(run, context).catch((error: unknown) =>
    isForbidden(error) ? undefined : Promise.reject(error),
  );
  if (compiled === undefined) return;

  const [error] = selectionErrors(compiled.plan, run.spec);
  if (error !== undefined) {
    const { path, message, advice } = error;
    throw new CliError(printable(`${flagOfField[path] ?? path}: ${message}`), { ...(advice && { advice }) });
  }

  for (const warning of leftOutCleanupWarnings(compiled)) warn(printable(warning));
}
